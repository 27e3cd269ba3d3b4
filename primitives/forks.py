"""The Ethereum hard forks that a shard's EVM can follow. The timestamp of a block selects its fork."""

from __future__ import annotations

from dataclasses import dataclass
from typing import NamedTuple

TRANSACTION_GAS_CAP = 2**24
"""Highest gas limit of a transaction under EIP-7825."""
_GAS_MAX = 2**64 - 1
"""Highest gas limit that a transaction can encode."""


class Fork(NamedTuple):
    """The features of the EVM that differ between Ethereum's hard forks."""

    name: str
    precompiles: frozenset[bytes]
    """Addresses of the precompiled contracts. They are warm in every transaction (EIP-2929)."""
    has_clz: bool
    """True if opcode 0x1e counts leading zeros (EIP-7939). If False, that opcode is undefined."""


def _addresses(*numbers: int) -> frozenset[bytes]:
    return frozenset(number.to_bytes(20, "big") for number in numbers)


PRAGUE = Fork("prague", _addresses(*range(0x01, 0x12)), has_clz=False)
OSAKA = Fork("osaka", PRAGUE.precompiles | _addresses(0x100), has_clz=True)


@dataclass(frozen=True, slots=True)
class ChainConfig:
    """The chain id and the fork schedule of one chain."""

    chain_id: int
    osaka_time: int | None
    """Unix time in seconds from which blocks follow Osaka. None means that the chain stays on Prague."""
    has_gas_cap: bool = False
    """True if the per-transaction gas cap of EIP-7825 is enforced once the Osaka fork is active."""

    def fork_at(self, timestamp: int) -> Fork:
        """Return the fork of a block with the given Unix time in seconds."""
        return OSAKA if self.osaka_time is not None and timestamp >= self.osaka_time else PRAGUE

    def transaction_gas_max(self, timestamp: int) -> int:
        """Return the maximum gas limit of one transaction at the Unix time `timestamp`. This ignores the block gas limit."""
        return TRANSACTION_GAS_CAP if self.has_gas_cap and self.fork_at(timestamp) is not PRAGUE else _GAS_MAX
