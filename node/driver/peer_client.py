"""Sends sync requests to the peers that host a shard, trying each in turn (`node.driver.failover`)."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Generic, NamedTuple, TypeVar

from node.driver.failover import Failover
from node.driver.runtime import TRIO, Runtime
from p2p import network as net
from p2p.messages import Ancestry, AncestryOf, Request, Response, StateNodes, StateOf, StatePart, decode_response, encode_request
from p2p.transfers import REQUEST_TIMEOUT_SECONDS
from primitives.errors import EncodingReason, InvalidEncoding, Reason
from primitives.hashing import keccak256
from primitives.headers import ShardHeader
from shard.sync.nodes import split

PAUSE_SECONDS = 0.5
"""Delay before retrying after no peer could serve a request."""
SLOW_SECONDS = 1.0
"""Peers that took longer than this to respond are tried after the others."""
SLOW_MEMORY_SECONDS = 30.0
"""Time after which a slow peer gets its usual turn again."""

Data = TypeVar("Data")


class Served(NamedTuple, Generic[Data]):
    """A peer's response."""

    peer: str
    data: Data
    was_overdue: bool


@dataclass(eq=False)
class _Download(Generic[Data]):
    """The `Query` of `PeerClient.first`."""

    peers: Iterator[str]
    hosts: Callable[[], list[str]]
    fetch: Callable[[str], Awaitable[Data | None]]
    is_plausible: Callable[[Data], bool]
    asked: set[str] = field(default_factory=set)
    is_overdue: bool = False
    served: Served[Data] | None = None

    def next_peer(self) -> str | None:
        return next((peer for peer in self.peers if peer not in self.asked), None)

    def spare_peer(self, busy: Container[str]) -> str | None:
        self.is_overdue = True
        return next((peer for peer in self.hosts() if peer not in self.asked and peer not in busy), None)

    def substitute(self) -> str | None:
        return None  # Downloads do not probe their peers.

    def send(self, peer: str) -> Awaitable[Data | None]:
        self.asked.add(peer)
        return self.fetch(peer)

    def accept(self, peer: str, result: Data | None, *, is_last: bool) -> bool:
        if result is not None and (is_last or self.is_plausible(result)):
            self.served = Served(peer, result, self.is_overdue)
        return self.served is not None


class PeerClient:
    """Sends requests to the peers that host a shard, round-robin. Slow peers are tried last."""

    def __init__(
        self,
        followers: Callable[[int], Sequence[str]],
        request: Callable[[net.PeerId, bytes, float], Awaitable[bytes]],
        observe: Callable[[str, Mapping[str, str], float], None],
        penalize: Callable[[str, Reason], None],
        runtime: Runtime = TRIO,
    ) -> None:
        """Create the client from callbacks that list a shard's peers, send requests, record metrics and penalize peers."""
        self._followers = followers
        self._request = request
        self._observe = observe
        self._penalize = penalize
        self.runtime = runtime
        self._turn = 0
        self._slow: dict[str, float] = {}
        """The time at which each slow peer's last request ended, or became overdue."""
        self._failover = Failover(runtime, REQUEST_TIMEOUT_SECONDS, self._on_overdue)

    def _on_overdue(self, peer: str) -> None:
        self._slow[peer] = self.runtime.now()
        self._observe("limit_hits", {"limit": "request_timeout_seconds"}, 1)

    def of(self, shard: int) -> list[str]:
        """Return the peers that host a shard, rotating the order on each call. Slow peers come last."""
        peers = self._followers(shard)
        now = self.runtime.now()
        self._slow = {peer: ended for peer, ended in self._slow.items() if now - ended < SLOW_MEMORY_SECONDS}
        self._turn += 1
        first = self._turn % len(peers) if peers else 0
        return sorted([*peers[first:], *peers[:first]], key=self._slow.__contains__)

    async def first(
        self,
        shard: int,
        peers: Iterable[str],
        fetch: Callable[[str], Awaitable[Data | None]],
        is_plausible: Callable[[Data], bool] = lambda data: True,
    ) -> Served[Data] | None:
        """Call `fetch` for `peers` in turn, and return the first result that is not None. While it is overdue, try other hosts too.

        A result cancels other peers' transfers only if it `is_plausible`. That check is for results that the caller verifies later.
        """
        download = _Download(iter(peers), partial(self.of, shard), fetch, is_plausible)
        await self._failover.run(download)
        return download.served

    async def request(self, request: AncestryOf | StateOf) -> tuple[str, Response | None]:
        """Try the peers in turn, and return the first (peer, response). If all fail, sleep briefly and return ("", None)."""

        async def fetch(peer: str) -> Response | None:
            started = self.runtime.now()
            response = await self.exchange(peer, request)
            if self.runtime.now() - started > SLOW_SECONDS:
                self._slow[peer] = self.runtime.now()
            return response

        served = await self.first(request.chain, self.of(request.chain), fetch, partial(_has_requested_hashes, request))
        if served is not None:
            return served.peer, served.data
        await self.runtime.sleep(PAUSE_SECONDS)
        return "", None

    async def state_of(self, shard: int, parts: tuple[tuple[int, bytes], ...]) -> tuple[str, bytes]:
        """Fetch a shard's trie nodes and contract code by hash. Return (peer, encoded data). The data is empty if no peer has it."""
        peer, response = await self.request(StateOf(shard, tuple(StatePart(*part) for part in parts)))
        nodes = response.nodes if isinstance(response, StateNodes) else b""
        if response is not None and not nodes:
            self._penalize(peer, EncodingReason.MALFORMED)  # A peer that has nothing must send an empty response instead.
        return peer, nodes

    async def exchange(self, peer: str, request: Request, pauses_max: int = 0) -> Response | None:
        """Send a request to one peer. Return its response, or None if it failed or the peer lacks the data.

        While this node's own rate limit holds the request back, wait for up to `pauses_max` times `PAUSE_SECONDS`.
        """
        try:
            payload = await self._request(net.PeerId(peer), encode_request(request), REQUEST_TIMEOUT_SECONDS)
            response = decode_response(request, payload)
        except net.RequestFailed as error:
            if error.reason is not net.RequestFailure.OVER_RATE:
                self._observe("requests_failed", {"reason": error.reason.value}, 1)
            elif pauses_max:
                await self.runtime.sleep(PAUSE_SECONDS)
                return await self.exchange(peer, request, pauses_max - 1)
            return None
        except InvalidEncoding as error:
            self._penalize(peer, error.reason)
            return None
        return response


def _has_requested_hashes(request: AncestryOf | StateOf, response: Response) -> bool:
    """Return whether a response starts with a requested trie node, or is a chain of headers from the requested block."""
    try:
        if isinstance(request, StateOf):
            nodes = split(response.nodes) if isinstance(response, StateNodes) else []
            return bool(nodes) and keccak256(nodes[0]) in {part.hash for part in request.parts}
        headers = [ShardHeader.decode(header) for header in response.headers] if isinstance(response, Ancestry) else []
    except InvalidEncoding:
        return False
    return [header.hash() for header in headers] == [request.root, *(header.parent_hash for header in headers[:-1])]
