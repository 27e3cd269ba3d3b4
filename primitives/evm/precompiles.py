"""The declarations of precompiled contracts. `shard.engine.precompiles` implements them."""

from __future__ import annotations

from typing import NamedTuple


class PrecompileSpec(NamedTuple):
    """A precompiled contract as a fork declares it."""

    address: int
    name: str
    """The name that `eth_config` reports (EIP-7910). It also selects the implementation, unless there is a `variant`."""
    inbound_factor: int
    """Gas multiplier in cross-shard calls.

    Inbound calls are mandatory and have no timeout, so gas must bound their time (docs/contributing/decisions/slow-transactions.md).
    """
    variant: str | None = None
    """The name of the implementation, if a fork has changed the contract's price or behaviour."""


PRAGUE_PRECOMPILES = (
    PrecompileSpec(0x01, "ECREC", inbound_factor=1),
    PrecompileSpec(0x02, "SHA256", inbound_factor=1),
    PrecompileSpec(0x03, "RIPEMD160", inbound_factor=1),
    PrecompileSpec(0x04, "ID", inbound_factor=1),
    PrecompileSpec(0x05, "MODEXP", inbound_factor=1),
    PrecompileSpec(0x06, "BN254_ADD", inbound_factor=1),
    PrecompileSpec(0x07, "BN254_MUL", inbound_factor=3),
    PrecompileSpec(0x08, "BN254_PAIRING", inbound_factor=6),
    PrecompileSpec(0x09, "BLAKE2F", inbound_factor=10),
    PrecompileSpec(0x0A, "KZG_POINT_EVALUATION", inbound_factor=64),
    PrecompileSpec(0x0B, "BLS12_G1ADD", inbound_factor=1),
    PrecompileSpec(0x0C, "BLS12_G1MSM", inbound_factor=4),
    PrecompileSpec(0x0D, "BLS12_G2ADD", inbound_factor=2),
    PrecompileSpec(0x0E, "BLS12_G2MSM", inbound_factor=8),
    PrecompileSpec(0x0F, "BLS12_PAIRING_CHECK", inbound_factor=16),
    PrecompileSpec(0x10, "BLS12_MAP_FP_TO_G1", inbound_factor=1),
    PrecompileSpec(0x11, "BLS12_MAP_FP2_TO_G2", inbound_factor=6),
)
"""The precompiles of the first fork. Later ones belong to their fork's entry in `primitives.forks.FORKS`."""
