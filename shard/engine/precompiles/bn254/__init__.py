"""The precompiled contracts of the curve alt_bn128 (BN254), on GMP integers.

`field`, `curve` and `pairing` hold the arithmetic. `contracts` decodes the inputs and sets the gas prices.
"""

from shard.engine.precompiles.bn254.contracts import ADD, MULTIPLY, PAIRING

__all__ = ["ADD", "MULTIPLY", "PAIRING"]
