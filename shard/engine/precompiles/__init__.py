"""Ethereum's precompiled contracts as pure functions of bytes, shared by all engines.

`BY_FORK` lists each fork's precompiles. Slow ones work in short steps, and between steps call a `meter` callback that can interrupt them.
"""

from __future__ import annotations

from collections.abc import Mapping
from types import MappingProxyType

from primitives.evm.precompiles import PrecompileSpec
from primitives.forks import FORKS, PRAGUE, Fork
from shard.engine.precompiles import bls12, bn254
from shard.engine.precompiles.blake2 import BLAKE2
from shard.engine.precompiles.contract import InvalidInput, Precompile
from shard.engine.precompiles.hashes import ECRECOVER, IDENTITY, RIPEMD160, SHA256
from shard.engine.precompiles.kzg import POINT_EVALUATION
from shard.engine.precompiles.modexp import MODEXP, OSAKA_MODEXP
from shard.engine.precompiles.p256 import P256_VERIFY

_IMPLEMENTATIONS = {
    "ECREC": ECRECOVER,
    "SHA256": SHA256,
    "RIPEMD160": RIPEMD160,
    "ID": IDENTITY,
    "MODEXP": MODEXP,
    "BN254_ADD": bn254.ADD,
    "BN254_MUL": bn254.MULTIPLY,
    "BN254_PAIRING": bn254.PAIRING,
    "BLAKE2F": BLAKE2,
    "KZG_POINT_EVALUATION": POINT_EVALUATION,
    "BLS12_G1ADD": bls12.G1_ADD,
    "BLS12_G1MSM": bls12.G1_MSM,
    "BLS12_G2ADD": bls12.G2_ADD,
    "BLS12_G2MSM": bls12.G2_MSM,
    "BLS12_PAIRING_CHECK": bls12.PAIRING,
    "BLS12_MAP_FP_TO_G1": bls12.MAP_G1,
    "BLS12_MAP_FP2_TO_G2": bls12.MAP_G2,
    "OSAKA_MODEXP": OSAKA_MODEXP,
    "P256VERIFY": P256_VERIFY,
}


def _implementation(spec: PrecompileSpec) -> Precompile:
    name = spec.variant or spec.name
    assert name in _IMPLEMENTATIONS, f"the precompile {name} has no implementation: add it to _IMPLEMENTATIONS in {__name__}"
    return _IMPLEMENTATIONS[name]


BY_FORK: Mapping[Fork, Mapping[int, Precompile]] = MappingProxyType(
    {fork: MappingProxyType({spec.address: _implementation(spec) for spec in fork.precompiles.values()}) for fork in FORKS}
)
"""The precompiled contracts of each fork, keyed by their address as an integer."""
PRECOMPILES = BY_FORK[PRAGUE]
"""Prague's precompiled contracts."""

__all__ = ["BY_FORK", "PRECOMPILES", "InvalidInput", "Precompile"]
