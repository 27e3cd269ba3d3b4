"""Sends sync requests to the peers that host a shard, trying each in turn."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping, Sequence

from node.driver.runtime import TRIO, Runtime
from p2p import network as net
from p2p.messages import AncestryOf, BundleByNonce, Request, Response, StateNodes, StateOf, StatePart, decode_response, encode_request
from p2p.transfers import REQUEST_TIMEOUT_SECONDS
from primitives.errors import EncodingReason, InvalidEncoding, Reason

PAUSE_SECONDS = 0.5
"""Delay before retrying after no peer could serve a request."""
SLOW_SECONDS = 1.0
"""Peers that took longer than this to respond are tried after the others."""
SLOW_MEMORY_SECONDS = 30.0
"""Time after which a slow peer gets its usual turn again."""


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
        """The time at which each slow peer's last request ended."""

    def of(self, shard: int) -> list[str]:
        """Return the peers that host a shard, rotating the order on each call. Slow peers come last."""
        peers = self._followers(shard)
        now = self.runtime.now()
        self._slow = {peer: ended for peer, ended in self._slow.items() if now - ended < SLOW_MEMORY_SECONDS}
        self._turn += 1
        first = self._turn % len(peers) if peers else 0
        return sorted([*peers[first:], *peers[:first]], key=self._slow.__contains__)

    async def request(self, request: AncestryOf | StateOf | BundleByNonce) -> tuple[str, Response | None]:
        """Try the peers in turn, and return the first (peer, response). If all fail, sleep briefly and return ("", None)."""
        shard = request.source if isinstance(request, BundleByNonce) else request.chain
        for peer in self.of(shard):
            started = self.runtime.now()
            response = await self.exchange(peer, request)
            if self.runtime.now() - started > SLOW_SECONDS:
                self._slow[peer] = self.runtime.now()
            if response is not None:
                return peer, response
        await self.runtime.sleep(PAUSE_SECONDS)
        return "", None

    async def state_of(self, shard: int, parts: tuple[tuple[int, bytes], ...]) -> tuple[str, bytes]:
        """Fetch a shard's trie nodes and contract code by hash. Return (peer, encoded data). The data is empty if no peer has it."""
        peer, response = await self.request(StateOf(shard, tuple(StatePart(*part) for part in parts)))
        nodes = response.nodes if isinstance(response, StateNodes) else b""
        if response is not None and not nodes:
            self._penalize(peer, EncodingReason.MALFORMED)  # A peer that has nothing must send an empty response instead.
        return peer, nodes

    async def exchange(self, peer: str, request: Request) -> Response | None:
        """Send a request to one peer. Return its response, or None if it failed or the peer lacks the data."""
        try:
            payload = await self._request(net.PeerId(peer), encode_request(request), REQUEST_TIMEOUT_SECONDS)
            response = decode_response(request, payload)
        except net.RequestFailed as error:
            if error.reason is not net.RequestFailure.OVER_RATE:
                self._observe("requests_failed", {"reason": error.reason.value}, 1)
            return None
        except InvalidEncoding as error:
            self._penalize(peer, error.reason)
            return None
        return response
