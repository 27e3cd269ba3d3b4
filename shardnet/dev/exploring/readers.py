"""Finds the contracts whose results may depend on the time, the block number, the base fee, or the way in which messages share blocks."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from enum import Enum, auto
from typing import NamedTuple

from primitives.dev_accounts import JOB_RUNNER
from primitives.evm.opcodes import Op
from primitives.support.texts import printable
from shard.contracts import OUTBOX
from shard.engine.native.host import BlockRead
from shard.engine.reference.computation import InboundComputation, MeteredInboundComputation
from shardnet.client.abis import Abis
from shardnet.client.format import with_checksum

READERS_MAX = 64
"""Maximum number of contracts that are remembered for each dependence."""
NAMED_MAX = 3
"""Maximum number of contracts that one sentence names."""
_DELIVERIES = (InboundComputation, MeteredInboundComputation)


class Dependence(Enum):
    """Something that `explore` does not vary, and a contract has read."""

    TIME = auto()
    NUMBER = auto()
    BASE_FEE = auto()
    OWN_BLOCK = auto()
    """A delivery or job has read the time or number of its block, which it could share with others on a real network."""


class Site(NamedTuple):
    """A contract on one shard."""

    shard: int
    address: bytes
    code: bytes

    def describe(self, abis: Abis) -> str:
        known = abis.identify(self.address, self.code)
        name = printable(known.name) if known else "the contract" if self.code else "the account"
        return f"{name} at {with_checksum('0x' + self.address.hex())} on shard {self.shard}"


class BlockReaders:
    """Collects the contracts that read values of their blocks."""

    def __init__(self, heights: Mapping[int, int]) -> None:
        """`heights` has each shard's height at the start of an order."""
        self._heights = heights
        self._busy_shards: set[int] = set()
        """The shards that have got several blocks in one order."""
        self._sites: dict[Dependence, dict[Site, None]] = {dependence: {} for dependence in Dependence}

    @property
    def has_cautions(self) -> bool:
        """Whether `cautions` may find any."""
        return bool(self._sites[Dependence.OWN_BLOCK])

    @property
    def has_time_readers(self) -> bool:
        """Whether any contract has read the time."""
        return bool(self._sites[Dependence.TIME])

    def note_block(self, shard: int, number: int) -> None:
        if number > self._heights[shard] + 1:
            self._busy_shards.add(shard)

    def note_read(self, shard: int, read: BlockRead) -> None:
        """Record a contract's read of its block. Outbox does not count, because every message depends on it."""
        if read.address == OUTBOX or read.opcode == Op.BALANCE:
            return
        for dependence in _dependences(read):
            if len(self._sites[dependence]) < READERS_MAX:
                self._sites[dependence][Site(shard, read.address, read.state.accounts.get_code(read.address))] = None

    def describe(self, dependence: Dependence, abis: Abis) -> str:
        """Return the names of the applications with a dependence, or an empty text. This may read files."""
        sites = [site for site in list(self._sites[dependence]) if site.code not in abis.adapters]
        if dependence is Dependence.OWN_BLOCK:
            sites = [site for site in sites if site.shard in self._busy_shards]
        names = [site.describe(abis) for site in sorted(sites)[:NAMED_MAX]]
        return ", ".join(names) + (f", and {len(sites) - NAMED_MAX} more" if len(sites) > NAMED_MAX else "")

    def cautions(self, abis: Abis) -> list[str]:
        """Return a sentence if it could matter that each delivery has its own block."""
        if not (names := self.describe(Dependence.OWN_BLOCK, abis)):
            return []
        return [
            "Each message ran in a block of its own, but on a real network several can share one. "
            f"Messages read the block's time or number in {names}: check that two of them may see the same time and number."
        ]


def _dependences(read: BlockRead) -> Iterable[Dependence]:
    if read.opcode == Op.TIMESTAMP:
        yield Dependence.TIME
    if read.opcode in (Op.NUMBER, Op.SLOTNUM):
        yield Dependence.NUMBER
    if read.opcode in (Op.BASEFEE, Op.GASPRICE):
        yield Dependence.BASE_FEE
    elif read.origin == JOB_RUNNER or read.state.computation_class in _DELIVERIES:
        yield Dependence.OWN_BLOCK
