"""Requests to the peers that run a shard: one peer after another, those that stalled last."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping, Sequence

import trio

from p2p import network as net
from p2p.messages import AncestryOf, BundleByNonce, Request, Response, StateNodes, StateOf, StatePart, decode_response, encode_request
from primitives.errors import EncodingReason, InvalidEncoding, Reason

REQUEST_TIMEOUT_SECONDS = 6.0
PAUSE_SECONDS = 0.5
"""Before peers are asked again, none of whom had an answer."""


class PeerClient:
    """Asks peers for one node."""

    def __init__(
        self, followers: Callable[[int], Sequence[str]], request: Callable[[net.PeerId, bytes, float], Awaitable[bytes]],
        observe: Callable[[str, Mapping[str, str], float], None], penalize: Callable[[str, Reason], None],
    ) -> None:  # fmt: skip
        """`followers` returns the peers that run a shard, `request` sends bytes to one."""
        self._followers, self._request, self._observe, self._penalize = followers, request, observe, penalize
        self._turn = 0
        self._stalled: set[str] = set()
        """Peers that did not answer in time; asked when no other is left."""

    def of(self, shard: int) -> list[str]:
        """Peers that run a shard, another one first each time; those that stalled come last."""
        peers = self._followers(shard)
        self._turn += 1
        first = self._turn % len(peers) if peers else 0
        return sorted([*peers[first:], *peers[:first]], key=self._stalled.__contains__)

    async def request(self, request: AncestryOf | StateOf | BundleByNonce) -> tuple[str, Response | None]:
        """The first answer that a peer has, and who gave it; None after a pause if none has one."""
        shard = request.source if isinstance(request, BundleByNonce) else request.chain
        for peer in self.of(shard):
            response = await self.exchange(peer, request)
            if response is not None:
                return peer, response
        await trio.sleep(PAUSE_SECONDS)
        return "", None

    async def state_of(self, shard: int, parts: tuple[tuple[int, bytes], ...]) -> tuple[str, bytes]:
        """Nodes of a shard's state, as `shard.sync.nodes.join` makes them, and who gave them; empty if nobody has them."""
        peer, response = await self.request(StateOf(shard, tuple(StatePart(*part) for part in parts)))
        nodes = response.nodes if isinstance(response, StateNodes) else b""
        if response is not None and not nodes:
            self._penalize(peer, EncodingReason.MALFORMED)  # who has nothing says so in another way
        return peer, nodes

    async def exchange(self, peer: str, request: Request) -> Response | None:
        """The answer of one peer; None if it has none."""
        try:
            payload = await self._request(net.PeerId(peer), encode_request(request), REQUEST_TIMEOUT_SECONDS)
            response = decode_response(request, payload)
        except net.RequestFailed as error:
            if error.reason is net.RequestFailure.TIMEOUT:
                self._stalled.add(peer)
            if error.reason is not net.RequestFailure.OVER_RATE:
                self._observe("requests_failed", {"reason": error.reason.value}, 1)
            return None
        except InvalidEncoding as error:
            self._penalize(peer, error.reason)
            return None
        self._stalled.discard(peer)
        return response
