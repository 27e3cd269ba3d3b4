"""The limits on cross-shard messages that depend on a block's version (docs/reference/protocol/receipts.md)."""

from __future__ import annotations

from typing import NamedTuple


class BlockLimits(NamedTuple):
    """What a block may send, and what may wait in a channel. Each field overrides the genesis parameter of the same name."""

    receipts_per_block_max: int
    outbox_bytes_per_block_max: int
    channel_backlog_max: int
