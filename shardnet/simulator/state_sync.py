"""A simulated node's download of a shard's state, in the order of `node.driver.state_sync`. Peers serve only what they still store."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

from node.core.core import Core
from node.core.history.bounds import can_join, names_its_committee
from node.core.receipts.channels import InboundChannel
from node.driver.trie_download import EMPTY_RESPONSES_MAX
from p2p.messages import Ancestry, AncestryOf, BundleByNonce
from primitives.errors import InvalidReceipts
from primitives.headers import ShardHeader
from primitives.receipts import Bundle, Summary
from shardnet.simulator.executors import Executor

ROUND_TRIP_MS = (20, 500)
"""Minimum and maximum simulated time between two requests of a download, in ms."""


@dataclass(slots=True, eq=False)
class Source:
    """A peer that hosts the shard."""

    core: Core
    executor: Executor
    respond: Callable[[str, Any], Any]


class StateSync:
    """Brings an executor from genesis to the parent of its shard's newest crosslinked block."""

    def __init__(self, core: Core, name: str, shard: int, executor: Executor, sources: Callable[[int], list[Source]]) -> None:
        """Prepare the download for the node called `name`. `sources` returns the peers that can be reached now."""
        self._core, self._name, self._shard, self._executor, self._sources = core, name, shard, executor, sources

    def steps(self) -> Iterator[bool]:
        """Yield False before each request, and True once the executor has its new head."""
        while True:
            yield False
            summary, empty = self._begin(), 0
            if summary is None:
                continue
            while not self._executor.has_joined_state() and empty <= EMPTY_RESPONSES_MAX:
                yield False
                empty = 0 if self._fetch_state() else empty + 1
            if self._executor.has_joined_state():
                yield from self._fetch_receipts(summary)
                self._executor.end_join()
                yield True
                return

    def _begin(self) -> Summary | None:
        """Start the download at the newest crosslink. Return the `Summary` of its parent, or None if that is not possible now."""
        context, state, shard = self._core.context, self._core.beacon.final_state, self._shard
        if not can_join(context.read, state, shard):
            return None
        root = state.shards[shard].hash
        for source in self._sources(shard):
            response = source.respond(self._name, AncestryOf(shard, root))
            if isinstance(response, Ancestry):
                self._executor.begin_join(root, response.headers, response.summary.encode())
                return response.summary if names_its_committee(context.scan, shard, ShardHeader.decode(response.headers[1])) else None
        return None

    def _fetch_state(self) -> bool:
        """Fetch the next part of the state from the first peer that has it. Return False if none has."""
        for source in self._sources(self._shard):
            source.core.joiners.on_request(self._name, self._shard, source.core.beacon.final_state.shards[self._shard].height)
            if self._executor.fetch_state(source.executor):
                return True
        return False

    def _fetch_receipts(self, summary: Summary) -> Iterator[bool]:
        """Fetch the undelivered receipts. The real node gives up at some point, but this one does not, so that their loss is noticed."""
        beacon, shard = self._core.beacon, self._shard
        for destination in range(len(summary.outgoing)):
            taken = beacon.final_state.recorded_in(shard, destination)
            channel = InboundChannel(shard, destination, self._core.context.parameters.receipt_form, taken, taken)
            channel.advance_target(summary.outgoing[destination], 0)
            while channel.gap() is not None:
                yield False
                channel.advance_base(beacon.final_state.recorded_in(shard, destination))
                self._fetch_bundle(channel)

    def _fetch_bundle(self, channel: InboundChannel) -> None:
        gap = channel.gap()
        if gap is None:
            return
        for source in self._sources(self._shard):
            response = source.respond(self._name, BundleByNonce(self._shard, channel.destination, gap[0], gap[1]))
            try:
                if isinstance(response, Bundle) and channel.offer(response, 0):
                    self._executor.keep_outgoing(response)
                    return
            except InvalidReceipts:
                continue  # a persona has forged them
