"""The peers that host shards: their order of preference, and the state that is kept for each."""

from __future__ import annotations

from collections.abc import Awaitable, Container, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field, replace
from functools import partial

import trio

from node.core.core import Core
from node.core.sync.ranges import is_far
from node.driver.failover import Failover
from node.peers.forwarding.batch import ForwardedBatch, Preferences
from node.peers.forwarding.exchange import RESPONSE_TIMEOUT_SECONDS, Exchanges, Miss, PeerNetwork, Response
from node.peers.forwarding.host import Host
from node.peers.forwarding.large import fetch_large, is_too_large
from node.peers.forwarding.line import Line
from node.peers.forwarding.liveness import Liveness
from node.rpc.forwarding.large_results import LARGE_RESULTS_MAX
from node.rpc.forwarding.shown import Shown
from p2p.network import PeerId
from primitives.errors import InvalidEncoding


@dataclass(slots=True)
class _Peer:
    line: Line
    hosts: dict[int, Host] = field(default_factory=dict)
    fetching_large: trio.Lock = field(default_factory=trio.Lock)
    """One peer that drips its pages must not hold all slots for large results."""


class Hosts:
    """Finds the peers for a shard, and sends a batch to one of them."""

    def __init__(self, network: PeerNetwork, core: Core, exchanges: Exchanges, shown: Sequence[Shown]) -> None:
        self._network = network
        self._core = core
        self._exchanges = exchanges
        self._shown = shown
        self._peers: dict[str, _Peer] = {}
        self._fetching_large = trio.Semaphore(LARGE_RESULTS_MAX)

    def crosslinked(self, chain: int) -> int:
        """Return a chain's height according to the final beacon state."""
        state = self._core.beacon.final_state
        return state.shards[chain].height if chain < len(state.shards) else state.height

    def ranked(self, shard: int, preferences: Preferences, failover: Failover) -> list[str]:
        """Return the peers that host a shard, best first. The last one used is preferred, unless it lags, is silent or is overdue."""
        connected = set(self._network.peers())
        self._drop_disconnected(connected)
        fetcher = self._core.context.fetcher
        recorded = self.crosslinked(shard)
        overdue = failover.overdue_peers()

        def rank(peer: str) -> tuple[bool, ...]:
            height = fetcher.height_of(peer, shard)
            is_behind = height is not None and is_far(recorded, height)
            is_silent = peer in self._peers and self._peers[peer].line.is_silent
            return is_behind, is_silent, peer in overdue, peer != preferences.last, height is None

        return sorted((peer for peer in fetcher.followers(shard) if peer in connected), key=rank)

    def is_awaited(self, peer: str, shard: int, miss: Miss) -> bool:
        """Return whether a peer that has given no results is merely busy, so that no call may be answered as if it were absent."""
        if miss is Miss.ABSENT or peer not in self._network.peers():
            return False
        # A peer that has not announced the shard may not speak the protocol at all.
        return miss in (Miss.BUSY, Miss.BEHIND) or self._core.context.fetcher.height_of(peer, shard) is not None

    def _drop_disconnected(self, connected: Container[str]) -> None:
        self._peers = {peer: state for peer, state in self._peers.items() if peer in connected or state.line.callers}

    def _state_of(self, peer: str) -> _Peer:
        if peer not in self._peers:
            self._drop_disconnected(set(self._network.peers()))
            liveness = Liveness(partial(self._exchanges.probe, PeerId(peer)), self._exchanges.count_silence)
            self._peers[peer] = _Peer(Line(partial(self._exchanges.run, PeerId(peer)), liveness))
        return self._peers[peer]

    def line_to(self, peer: str) -> Line:
        return self._state_of(peer).line

    def ask(self, peer: str, shard: int, batch: ForwardedBatch, calls: list[bytes], height_min: int | None) -> Awaitable[Response | Miss]:
        """Return the request of a batch to a peer. A `height_min` of None means that only older history is wanted.

        The peer counts as chosen from now on, before another call can choose it.
        """
        state = self._state_of(peer)
        if shard not in state.hosts:
            state.hosts[shard] = Host(peer, shard, state.line, self._shown[shard])
        host = state.hosts[shard]
        chosen = ExitStack()
        chosen.enter_context(state.line.chosen(batch.kind))

        async def request() -> Response | Miss:
            with chosen:
                outcome = await (host.send(batch.kind, calls) if height_min is None else host.ask(batch.kind, calls, height_min))
                if isinstance(outcome, Response) and batch.kind.is_paged and is_too_large(outcome.results[0]):
                    return await self._with_large_result(peer, host, batch, outcome, height_min or 0)
                return outcome

        return request()

    async def _with_large_result(
        self, peer: str, host: Host, batch: ForwardedBatch, response: Response, height_min: int
    ) -> Response | Miss:
        """Fetch the first result of a response in pages. The forwarder sends the other calls again."""
        with trio.move_on_after(RESPONSE_TIMEOUT_SECONDS) as waiting:
            async with self._state_of(peer).fetching_large, self._fetching_large:
                waiting.deadline = float("inf")
                try:
                    large = await fetch_large(host, batch.name, batch.calls[0], response.results[0], height_min)
                except InvalidEncoding as error:
                    return self._exchanges.reject(peer, error)
                if isinstance(large, Miss):
                    return large
                results = large.results + response.results[1:]
                return replace(response, results=results, height_after=max(response.height_after, large.height_after))
        return Miss.BUSY
