"""Starting and discarding the shard block under construction, and removing rejected transactions from the pool."""

from __future__ import annotations

from collections.abc import Sequence

import msgspec

from node.core.building.budget import ExecutionBudget
from node.core.building.pending_block import PendingBlock
from node.core.context import Context
from node.core.effects import Observe
from primitives.types import Address
from shard.pool import DropReason, Pool
from shard.results import BlockResult, BuildContext, BuiltBlock, FillProgress
from shard.views import small

RETRYABLE_REJECTIONS = frozenset({"nonce_too_low", "nonce_too_high", "fee_below_base"})
"""Reasons for rejecting a transaction that may not apply to a later block, such as a nonce gap. The transaction stays in the pool."""


class Builder:
    """Block builder of one shard. At most one block is pending at a time."""

    def __init__(self, context: Context, shard: int, pool: Pool) -> None:
        self._context, self._shard, self._pool = context, shard, pool
        self.pending_block: PendingBlock | None = None
        self.budget = ExecutionBudget(context.parameters.execution_budget_ms // 2)

    def start(
        self, parent: BlockResult, above_head: Sequence[BlockResult], context: BuildContext, only: Address | None = None
    ) -> PendingBlock:
        """Start building a block on `parent`, replacing any pending block. If `only` is given, include only that sender's transactions.

        `above_head` lists the new block's unfinalized ancestors. Their transactions are still in the pool and must be skipped. The block's
        CPU time is limited, except on a dev node.
        """
        nonces = {Address(sender): nonce for result in above_head for sender, (nonce, _) in result.senders.items()}
        draw = self._pool.draw(int.from_bytes(parent.next_base_fee, "big"), nonces, only)
        if not self._context.is_dev_node:
            context = msgspec.structs.replace(context, work_ms_max=self.budget.next([result.hash for result in above_head]))
        self.pending_block = PendingBlock(self._shard, parent.hash, context, draw)
        return self.pending_block

    def expire(self, epoch: int, view: int) -> None:
        """Discard the pending block if its view has passed."""
        context = None if self.pending_block is None else self.pending_block.context
        if context is not None and (context.epoch != epoch or context.view < view):
            self.close()

    def close(self) -> None:
        """Discard the pending block, and stop selecting pool transactions for it."""
        self.pending_block = None
        self._pool.end_draw()

    def drop_outdated(self, final: BlockResult) -> None:
        """Remove from the pool the transactions that a final block includes, or has made invalid by using their nonce or their funds."""
        accounts = {Address(address): (nonce, small(balance)) for address, (nonce, balance) in final.senders.items()}
        self._pool.on_block(accounts, self._context.now.monotonic_ms, final.transaction_hashes)
        if evicted := self._pool.dropped.take_evictions():
            self._context.emit(Observe("limit_hits", {"limit": "dropped_records_max"}, evicted))

    def drop(self, transaction_hash: bytes) -> None:
        """Remove a transaction from the pool, and discard the pending block, which may contain it."""
        if self._pool.discard(transaction_hash, DropReason.DROPPED, self._context.now.monotonic_ms):
            self.close()

    def drop_rejected(self, result: FillProgress | BuiltBlock) -> None:
        """Remove from the pool the transactions that the executor found permanently invalid or too slow."""
        now_ms = self._context.now.monotonic_ms
        for rejected in result.rejected:
            if rejected.code not in RETRYABLE_REJECTIONS:
                self._pool.discard(rejected.hash, DropReason.INVALID, now_ms, rejected.message)
        for transaction_hash in result.too_slow:
            pooled = self._pool.get(transaction_hash)
            self._pool.reject_too_slow(transaction_hash, now_ms)
            self._context.observe(
                "transaction_dropped", chain=str(self._shard), hash="0x" + transaction_hash.hex(),
                sender="" if pooled is None else "0x" + pooled.sender.hex(), reason=DropReason.TOO_SLOW.value, limit="build_budget_ms",
            )  # fmt: skip
