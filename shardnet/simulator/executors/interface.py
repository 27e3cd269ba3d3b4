"""The protocols that a simulated node needs from a shard's executor and its disk."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Protocol

from primitives.blocks import ShardReference
from primitives.receipts import Bundle, CrossShardReceipt
from primitives.settings.retention import Retention
from shard.executor.building.body import Candidates, Checked
from shard.results import BlockResult, BuildContext, BuiltBlock, FillProgress, FinalizedBlock, HeadInfo, JoinStep, PruneStep
from shard.sync.nodes import Part


class Executor(Protocol):
    """The methods of `shard.executor.executor.ShardExecutor` that a node calls, plus queries for the simulator's checks."""

    def head(self) -> HeadInfo: ...
    def result(self, block_hash: bytes) -> BlockResult | None: ...
    def fill(
        self, parent_hash: bytes, context: BuildContext, candidates: Candidates, budget_ms: float, checked: Checked = ()
    ) -> FillProgress: ...
    def build(
        self, parent_hash: bytes, context: BuildContext, candidates: Candidates, budget_ms: float, checked: Checked = ()
    ) -> BuiltBlock: ...
    def execute(
        self, block: bytes, reference: ShardReference, coinbase: bytes, available: Mapping[int, tuple[CrossShardReceipt, ...]] | None
    ) -> BlockResult: ...
    def finalize(self, block_hash: bytes) -> tuple[FinalizedBlock, ...]: ...
    def truncate(self, block_hash: bytes) -> tuple[FinalizedBlock, ...]: ...
    def set_finalized(self, height: int) -> None: ...
    def body(self, block_hash: bytes) -> bytes | None: ...
    def blocks(self, first_height: int, count: int) -> tuple[bytes, ...]: ...
    def user_transactions(self, block_hash: bytes) -> tuple[tuple[bytes, bytes], ...]: ...
    def outgoing(self, destination: int, first_nonce: int, count: int) -> Bundle | None: ...
    def prune_outgoing(self, destination: int, below_nonce: int) -> None: ...
    def ancestry(self, block_hash: bytes, count: int) -> tuple[tuple[bytes, ...], bytes]: ...

    def prune(self, retention: Retention, fetched: int | None) -> PruneStep:
        """Run one pruning step. `fetched` is the height of the oldest state that a peer is downloading, which must be kept."""

    def begins(self) -> int:
        """Return the height from which all blocks up to the head are stored. This is 0 if the node has the whole chain."""

    def state_parts(self, wanted: Sequence[Part]) -> bytes:
        """Return the response to a peer's state sync request, or empty bytes. See `shard.sync.serving.read_parts`."""

    def rebuild_for_peers(self, state_root: bytes) -> None:
        """Make an old state of a compact database available to `state_parts`."""

    def begin_join(self, above: bytes, headers: Sequence[bytes], summary: bytes, is_direct: bool) -> None:
        """Start downloading a final block's state from peers. `shard.sync.joining.ShardJoin.begin` explains the arguments."""

    def join(self, asked: Sequence[Part], nodes: bytes, requests: int) -> JoinStep: ...
    def end_join(self) -> HeadInfo | None: ...

    def keep_outgoing(self, bundle: Bundle) -> None:
        """Store the shard's undelivered outgoing receipts, which a peer has sent during state sync."""

    def incomplete_state(self) -> int | None:
        """Return the lowest block height at which part of the stored state is missing, or None if nothing is missing."""

    def canonical(self, height: int) -> bytes | None:
        """Return the hash of the canonical block at `height`, or None."""

    def account(self, address: bytes, block_hash: bytes | None = None) -> tuple[int, int]:
        """Return an account's (nonce, balance in wei) after a block. The default block is the canonical head."""

    def holds_state(self, block_hash: bytes) -> bool:
        """Return whether this executor stores the state for the block's state root."""

    def total_wei(self, block_hash: bytes) -> int | None:
        """Return the total wei of all accounts after a block, or None if it was not executed here."""


class Disk(Protocol):
    """The simulated storage of an executor, which survives a crash."""

    @property
    def unsynced(self) -> int:
        """Number of write batches that a crash may lose."""

    def crash(self, kept: int) -> None:
        """Simulate a crash in which only the first `kept` unsynced batches reached the disk."""

    def open(self) -> Executor:
        """Return a new executor over this disk's contents."""
