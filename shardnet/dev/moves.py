"""Copies the storage of contracts that have moved to another shard (docs/reference/protocol/receipts.md#contract-moves)."""

from __future__ import annotations

from collections.abc import Mapping

from node.backend.feed import Feed
from node.backend.values import FeedEvent, HeadMoved
from node.core.core import Core
from node.driver.peer_client import PeerClient
from node.driver.storage_sync import StorageSync
from node.executors.executor import Executor
from primitives.receipts import ChannelTotals
from shard.results import Leaving
from shardnet.dev.driver import Observer


async def _ask_nobody(shard: int) -> tuple[Leaving, ...]:
    return ()


async def _request_nobody(peer: str, payload: bytes, timeout_seconds: float) -> bytes:
    raise AssertionError("there are no peers")


async def copy_moved_storage(core: Core, executors: Mapping[int, Executor], feed: Feed, observe: Observer) -> None:
    """Run the node's `StorageSync` until cancelled. A contract arrives with a message, so only a block that delivers one wakes it."""
    peers = PeerClient(lambda shard: (), _request_nobody, observe, lambda peer, reason: None)
    sync = StorageSync(core, executors, peers, observe, lambda peer, reason: None, _ask_nobody)
    delivered: dict[int, tuple[ChannelTotals, ...]] = {}

    def on_event(event: FeedEvent) -> None:
        if isinstance(event, HeadMoved) and event.chain in core.shards:
            outcome = core.shards[event.chain].tree.head.outcome
            assert outcome is not None, "a final block is executed"
            if delivered.get(event.chain) != outcome.summary.incoming:
                delivered[event.chain] = outcome.summary.incoming
                sync.after_turn()

    feed.listen(on_event)
    await sync.run()
