"""Records what the shards' blocks contain. Only crosslinked blocks count, so a block that a committee change voids leaves no trace."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import NamedTuple

from consensus.beacon.state import BeaconState


class Mined(NamedTuple):
    """The execution of one row's transaction, or of its delivery."""

    row: int
    gas: int
    fee_wei: int
    has_succeeded: bool


@dataclass(slots=True)
class Block:
    """A confirmed block of a shard. Its times are those of the first node."""

    shard: int
    number: int
    hash: bytes
    parent: bytes
    confirmed_ms: int
    transactions: list[Mined]
    deliveries: list[Mined]
    messages_sent: int
    gas_used: int
    beacon_gas: int
    """The part of `gas_used` that delivered the beacon chain's payments to validators."""
    size_bytes: int
    base_fee_wei: int
    next_base_fee_wei: int
    pooled: int
    """Number of other transactions in that node's pool."""
    finalized_ms: int | None = None


@dataclass(slots=True)
class Witness:
    """The times at which one node's copy of a shard reached each block, by its hash. A client of that node sees these times."""

    confirmed_ms: dict[bytes, int] = field(default_factory=dict)
    finalized_ms: dict[bytes, int] = field(default_factory=dict)


class Ledger:
    """All blocks that any node has confirmed, and the chains that the beacon chain has chosen from them."""

    def __init__(self, shards: int) -> None:
        self.rows: dict[bytes, int] = {}
        """The row of each signed transaction, by its hash."""
        self.confirmed: dict[bytes, Block] = {}
        self.chains: list[list[Block]] = [[] for _ in range(shards)]
        """Each shard's crosslinked blocks, from block 1."""
        self.mined: dict[int, tuple[Block, Mined]] = {}
        """The transactions of those blocks, by row."""
        self.credited: dict[int, tuple[Block, Mined]] = {}
        """The deliveries of those blocks, by row."""
        self.mined_by_shard = [0] * shards
        self.ended = 0
        """Number of rows that have reached their receiver, or have failed."""

    def follow(self, state: BeaconState) -> None:
        """Extend the chains to the crosslinks of a final beacon state."""
        for chain, crosslink in zip(self.chains, state.shards, strict=True):
            added = []
            block = self.confirmed.get(crosslink.hash)
            while block is not None and block.number > len(chain):
                added.append(block)
                block = self.confirmed.get(block.parent)
            for block in reversed(added):
                self._add(block)

    def _add(self, block: Block) -> None:
        self.chains[block.shard].append(block)
        self.mined.update((mined.row, (block, mined)) for mined in block.transactions)
        self.credited.update((mined.row, (block, mined)) for mined in block.deliveries)
        self.mined_by_shard[block.shard] += len(block.transactions)
        self.ended += len(block.transactions) - block.messages_sent + len(block.deliveries)
