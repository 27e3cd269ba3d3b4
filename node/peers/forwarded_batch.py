"""Chooses the peers for one forwarded JSON-RPC batch, and merges their results."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Container, Sequence
from dataclasses import dataclass, field

from node.peers import lagging
from node.rpc.errors import BATCH_PAUSED, BUSY, TIMEOUT, RpcError

PEERS_TRIED_MAX = 3
"""Maximum number of peers that have failed to serve a batch, or are serving it."""
HISTORIES_TRIED_MAX = 8
"""If a peer has pruned the data for a forwarded JSON-RPC call, the node retries the call on at most this many other peers."""
WRITES = frozenset({"eth_sendRawTransaction", "eth_sendRawTransactionSync"})
"""The forwarded methods that have a side effect. They never run at two peers at once."""

Outcome = list[object] | RpcError | None
"""A peer's results, an error after which no further peer is asked, or None to try the next peer."""


@dataclass(slots=True)
class Preferences:
    """The peers to ask first for one shard."""

    last: str | None = None
    """The peer that last served a forwarded call. It is preferred, so that consecutive calls see consistent state."""
    longest_history: str | None = None
    """The last peer that served a call which had failed elsewhere on pruned data. It is asked first when that happens again."""


@dataclass(eq=False, kw_only=True)
class ForwardedBatch:
    """Calls of one method, as a `node.driver.failover.Query`."""

    name: str
    calls: Sequence[Sequence[object]]
    peers: list[str]
    """The peers that have not been tried, best first."""
    preferences: Preferences
    reached: int
    """A height that the shard is known to have."""
    is_pruned_here: bool
    is_full: Callable[[str], bool]
    send_to: Callable[[str], Awaitable[Outcome]]
    results: list[object] = field(default_factory=list)
    error: RpcError | None = None
    full_peers: int = 0
    """Number of peers that were skipped, because they had no room."""
    unserved: int = 0
    """Number of requests that have failed or are in flight."""

    def next_peer(self) -> str | None:
        while self._may_ask():
            peer = self.peers.pop(0)
            if not self.is_full(peer):
                return peer
            self.full_peers += 1
        return None

    def spare_peer(self, busy: Container[str]) -> str | None:
        free = [peer for peer in self.peers if peer not in busy and not self.is_full(peer)]
        if self.name in WRITES or not free or not self._may_ask():
            return None
        self.peers.remove(free[0])
        return free[0]

    def _may_ask(self) -> bool:
        return bool(self.peers) and self.error is None and self.full_peers + self.unserved < PEERS_TRIED_MAX

    def send(self, peer: str) -> Awaitable[Outcome]:
        self.unserved += 1
        return self.send_to(peer)

    def accept(self, peer: str, result: Outcome, *, is_last: bool) -> bool:
        if isinstance(result, RpcError):
            self.error = result
            return False
        if result is None or (not is_last and (is_paused(result[0]) or any(map(_is_overload, result)))):
            return False
        self.unserved -= 1
        self._merge(peer, result)
        if any(map(lagging.is_incomplete, self.results)):
            return False
        self.error = None
        return True

    def _merge(self, peer: str, found: list[object]) -> None:
        results = self.results
        head = lagging.parse_head(found.pop(0)) if lagging.is_search(self.name, self.calls) else 0
        for i, arguments in enumerate(self.calls):
            if self.is_pruned_here or (results and lagging.proves_existence(results[i])):
                found[i] = lagging.judge(self.name, arguments, found[i], head, self.reached)
        if not results:
            self.preferences.last = peer
            self.results = found
            # A peer with a longer history may have the missing results. Try the one that had them last time first.
            self.peers = sorted(self.peers, key=lambda other: other != self.preferences.longest_history)[:HISTORIES_TRIED_MAX]
            return
        if any(lagging.is_incomplete(old) and not lagging.is_incomplete(new) for old, new in zip(results, found, strict=True)):
            self.preferences.longest_history = peer
        self.results = [lagging.better(old, new) for old, new in zip(results, found, strict=True)]


def is_paused(result: object) -> bool:
    """Return whether a peer has left a call for the next request, because it had to rebuild old states."""
    return isinstance(result, RpcError) and result.code == TIMEOUT and result.message == BATCH_PAUSED


def _is_overload(result: object) -> bool:
    return isinstance(result, RpcError) and result.code in (BUSY, TIMEOUT) and not is_paused(result)
