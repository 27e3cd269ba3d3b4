"""Chooses the peers for one forwarded JSON-RPC batch, and merges their results.

A peer that is absent is ignored. A peer that is only busy is noted, because its answer may be the one that counts.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Container, Sequence
from dataclasses import dataclass, field

from node.peers.forwarding import lagging
from node.peers.forwarding.exchange import Miss, Response
from node.peers.forwarding.kinds import Kind
from node.peers.forwarding.line import Line
from node.rpc.errors import BUSY, RpcError, is_overload, is_paused
from node.rpc.methods.registry import SLOW

PEERS_TRIED_MAX = 3
"""Maximum number of peers that have not responded to a batch in time, or are serving it. Load is spread over as many."""
HISTORIES_TRIED_MAX = 8
"""If a peer has pruned the data for a forwarded JSON-RPC call, the node retries the call on at most this many other peers."""


@dataclass(slots=True)
class Preferences:
    """The peers to ask first for one shard."""

    last: str | None = None
    """The peer that last served a forwarded call, other than in place of a peer without room."""
    longest_history: str | None = None
    """The last peer that served a call which had failed elsewhere on pruned data. It is asked first when that happens again."""


@dataclass(eq=False, kw_only=True)
class ForwardedBatch:
    """Calls of one method, as a `node.driver.failover.Query`."""

    name: str
    calls: Sequence[Sequence[object]]
    kind: Kind
    preferences: Preferences
    reached: int
    """A height that the shard is known to have."""
    is_pruned_here: bool
    is_served_here: bool
    """Whether this node has run the calls itself, so that peers are asked only for older history."""
    line_to: Callable[[str], Line]
    send_to: Callable[[str], Awaitable[Response | Miss]]
    peers: list[str] = field(default_factory=list)
    """The peers that have not been tried, best first."""
    misses: dict[str, Miss] = field(default_factory=dict)
    """The last reason why each peer has given no results."""
    results: list[object] = field(default_factory=list)
    server: str | None = None
    """The peer that has given the first results."""
    height: int = 0
    """The highest block that the results may show."""
    may_have_run: bool = False
    """Whether the calls may have run before those that gave the results."""
    busy_error: RpcError | None = None
    """The last reason that a peer has given for being busy, such as a full disk."""
    is_rebuilt: bool = False
    is_diverted: bool = False
    """Whether the preferred peer has had no room."""
    _running: list[str] = field(default_factory=list)
    """The peers whose requests are in flight."""

    @property
    def is_complete(self) -> bool:
        return bool(self.results) and not any(map(lagging.is_incomplete, self.results))

    @property
    def has_timed_out(self) -> bool:
        """Whether a slow call has timed out. It would occupy the next peer just as long, so none is asked."""
        return self.name in SLOW and Miss.SILENT in self.misses.values()

    def next_peer(self) -> str | None:
        if not self._may_ask():
            return None
        peer = self.peers[0]
        if not self.line_to(peer).has_room(self.kind):
            self.is_diverted = self.is_diverted or not self.kind.stays
            if not self.kind.stays and not self.results:
                peer = self._least_busy(self.peers[:PEERS_TRIED_MAX])
        self.peers.remove(peer)
        return peer

    def substitute(self) -> str | None:
        if self.kind.is_write or not self._awaits_only_silent_peers() or not self._has_tries_left():
            return None
        untried = self._responsive(self.peers)
        # The forwarder repeats a batch at such peers only once all requests have ended, which a silent peer delays until its timeout.
        deferred = self._responsive([peer for peer, miss in self.misses.items() if miss in (Miss.BUSY, Miss.BEHIND)])
        if untried:
            peer = untried[0] if self.kind.stays else self._least_busy(untried[:PEERS_TRIED_MAX])
            self.peers.remove(peer)
            return peer
        return deferred[0] if deferred else None

    def _responsive(self, peers: list[str]) -> list[str]:
        return [peer for peer in peers if not self.line_to(peer).is_silent]

    def _awaits_only_silent_peers(self) -> bool:
        return not self._responsive(self._running)

    def _least_busy(self, candidates: list[str]) -> str:
        peers = self._responsive(candidates) or candidates
        free = [peer for peer in peers if self.line_to(peer).has_room(self.kind)]
        return free[0] if free else min(peers, key=lambda peer: self.line_to(peer).callers)

    def spare_peer(self, busy: Container[str]) -> str | None:
        free = [peer for peer in self.peers if peer not in busy and self.line_to(peer).has_room(self.kind)]
        if self.kind.is_write or not free or not self._may_ask():
            return None
        self.peers.remove(free[0])
        return free[0]

    def _may_ask(self) -> bool:
        return bool(self.peers) and self._has_tries_left()

    def _has_tries_left(self) -> bool:
        timeouts = sum(miss is Miss.SILENT for miss in self.misses.values())
        return not self.has_timed_out and timeouts + len(self._running) < PEERS_TRIED_MAX

    def send(self, peer: str) -> Awaitable[Response | Miss]:
        self._running.append(peer)
        return self.send_to(peer)

    def accept(self, peer: str, result: Response | Miss, *, is_last: bool) -> bool:
        self._running.remove(peer)
        has_rival = not is_last and not self._awaits_only_silent_peers()
        if isinstance(result, Response) and (busy_error := _busy_error(result.results)) is not None:
            self.busy_error = busy_error
            self.may_have_run = True
            result = Miss.BUSY
        if isinstance(result, Response) and has_rival and _is_overloaded(result.results):
            result = Miss.BUSY
        if isinstance(result, Miss):
            self.misses[peer] = result
            self.may_have_run = self.may_have_run or result not in (Miss.BUSY, Miss.BEHIND)
            return False
        self.misses.pop(peer, None)
        self.may_have_run = self.may_have_run or result.is_repeated
        self.is_rebuilt = self.is_rebuilt or result.is_rebuilt
        self._merge(peer, result)
        return self.is_complete

    def _merge(self, peer: str, response: Response) -> None:
        results = self.results
        found = list(response.results)
        for i, arguments in enumerate(self.calls):
            if self.is_pruned_here or (results and lagging.proves_existence(results[i])):
                found[i] = lagging.judge(self.name, arguments, found[i], response.height_before, self.reached)
            elif results or self.is_served_here:
                found[i] = lagging.judge_unknown(found[i], response.height_before, self.reached)
        if not results:
            if not self.is_diverted:
                self.preferences.last = peer
            self.server = peer
            self.height = response.height_after
            self.results = found
            # A peer with a longer history may have the missing results. Try the one that had them last time first.
            self.peers = sorted(self.peers, key=lambda other: other != self.preferences.longest_history)[:HISTORIES_TRIED_MAX]
            return
        if any(lagging.is_incomplete(old) and not lagging.is_incomplete(new) for old, new in zip(results, found, strict=True)):
            self.preferences.longest_history = peer
            self.height = max(self.height, response.height_after)
        self.results = [lagging.better(old, new) for old, new in zip(results, found, strict=True)]


def _busy_error(results: list[object]) -> RpcError | None:
    """Return the first error if a peer was too busy for every call."""
    errors = [result for result in results if isinstance(result, RpcError) and result.code == BUSY]
    return errors[0] if len(errors) == len(results) else None


def _is_overloaded(results: list[object]) -> bool:
    """Return whether a peer lacked the time for some calls. It may leave all but the first for the next request, after a rebuild."""
    return is_paused(results[0]) or any(is_overload(result) and not is_paused(result) for result in results)
