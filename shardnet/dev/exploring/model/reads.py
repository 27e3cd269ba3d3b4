"""Decides which reads of steps and checks the model can serve, and which parts of a shard's past they add to its key."""

from __future__ import annotations

from typing import Any

from node.executors.requests import calls, reads
from node.executors.requests.base import Request
from shard.views import BlockSelector, LogFilter, small
from shardnet.dev.exploring.errors import Unsupported
from shardnet.dev.exploring.model.engine import require_real_word
from shardnet.dev.exploring.model.shard import ModelShard

_OF_STATE = (reads.Account, reads.Code, reads.Storage, calls.Call, calls.EstimateGas, calls.TraceCall)
_OF_BLOCK = (reads.Header, reads.Block, reads.Outline, reads.BlockReceipts)
_OF_NOTHING = (calls.PendingBlock, reads.TransactionAt)
"""The pending block is empty. Only the tag `earliest` sends the other request, to see whether block 1 is pruned."""


class ReadWatch:
    """Watches one closure's reads of one shard. Create it before the closure runs.

    The blocks that the closure mines itself follow from the shard's key, and the real blocks never change. Only those in between count.
    """

    def __init__(self, shard: ModelShard) -> None:
        self._shard = shard
        self._observed = shard.observed
        self._real_height = shard.origin.height
        self._start_height = shard.version.header.number

    def note(self, request: Request[Any]) -> None:
        """Note what a request depends on. Raise Unsupported if the model cannot serve it."""
        if isinstance(request, reads.Storage):
            require_real_word(request.address, small(request.slot), self._shard.origin.genesis.parameters.shard_count)
        if isinstance(request, _OF_STATE):
            # Edits can follow the last real block, so its state depends on the order too.
            self._observed.has_history |= self._real_height <= self._height(request.selector) < self._start_height
        elif isinstance(request, _OF_BLOCK):
            self.note_block(self._height(request.selector))
        elif isinstance(request, calls.Logs):
            self._note_logs(request.wanted)
        elif not isinstance(request, _OF_NOTHING):
            raise Unsupported("a step or check reads data that only the real chains have")

    def note_block(self, number: int) -> None:
        """Note that the contents of a block were read."""
        if self._real_height < number < self._start_height:
            self._observed.has_history = True
        elif self._real_height < number == self._start_height:
            self._observed.has_head = True

    def note_transaction(self, number: int | None) -> None:
        """Note that a transaction was looked up by its hash. `number` is its block, or None if it is unknown."""
        # Another order to this state may have had the transaction, or have had it in another block.
        self._observed.has_history |= number is None or self._real_height < number <= self._start_height

    def _note_logs(self, wanted: LogFilter) -> None:
        for selector in (wanted.first, wanted.last, wanted.block_hash or 0):
            self._height(selector)
        self._observed.emitters.update(wanted.addresses)
        self._observed.has_history |= not wanted.addresses

    def _height(self, selector: BlockSelector) -> int:
        if selector in ("latest", "pending"):
            return self._shard.version.header.number
        if selector in ("safe", "finalized"):
            raise Unsupported(f'a step or check uses the block tag "{selector!s}", which needs the beacon chain')
        if isinstance(selector, bytes):
            raise Unsupported("a step or check names a block by its hash")
        return selector if isinstance(selector, int) else 0
