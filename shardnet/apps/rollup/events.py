"""Follows one kind of event of a contract, and notices when blocks that it has read are undone."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from shardnet.client.blocks import Block, block_at
from shardnet.client.logs import read_logs, start_block
from shardnet.client.rpc import PRUNED_CODE, CallRefused, ShardClient


class EventCursor:
    """Reads a contract's events in order, from its creation on. Events in blocks that the node lacks are left out."""

    def __init__(self, rpc: ShardClient, address: str, topic: bytes) -> None:
        self._rpc, self._address, self._topics = rpc, address, ["0x" + topic.hex()]
        self._read: Block | None = None
        """The newest block whose events were all read."""

    def rewind_if_undone(self, last: Block) -> bool:
        """Go back to the start unless the chain, which has the block `last`, still has the blocks read. Return True if at the start."""
        if self._read is not None and self._read != last:
            try:
                if block_at(self._rpc, self._read.number) != self._read:
                    self._read = None
            except CallRefused as error:
                if error.code != PRUNED_CODE:
                    raise
                self._read = None
        return self._read is None

    def read(self, last: Block) -> Iterator[dict[str, Any]]:
        """Yield the events up to block `last` that no completed call has yielded yet."""
        first = start_block(self._rpc, self._address) if self._read is None else self._read.number + 1
        yield from read_logs(self._rpc, self._address, self._topics, first, last.number, skips_missing=True)
        if self._read is None or last.number > self._read.number:
            self._read = last
