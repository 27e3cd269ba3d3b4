"""One forwarded request and its response. The request reads the peer's height before and after its calls."""

from __future__ import annotations

import math
from collections.abc import Callable
from dataclasses import dataclass
from enum import Enum, auto
from typing import Protocol

import trio

from node.peers.forwarding.encoding import REBUILT_SUFFIX, decode_responses, encode_batch, encode_call
from node.peers.forwarding.lagging import parse_head
from node.rpc.errors import BUSY, RpcError
from p2p.messages import RpcAnswer, RpcCall, decode_response, encode_request
from p2p.network import Observe, PeerId, RequestFailed, RequestFailure
from primitives.errors import InvalidEncoding, Reason

RESPONSE_TIMEOUT_SECONDS = 10.0
"""Timeout for a peer's response to a forwarded JSON-RPC batch. Progress extends it (`p2p.transfers.Deadline`).

It is longer than the peer's own time limit for a batch plus the five seconds that the last `eth_call` may take.
"""
EXTENDED_MAX = 256
"""Progress extends a request's timeout only if at most this many were running at its start. So dripping peers cannot hold all slots."""
_HEAD_CALL = encode_call("eth_blockNumber", ())
PROBE = encode_request(RpcCall(0, encode_batch([_HEAD_CALL])))
"""An ordinary forwarded call that needs no executor. A peer without shard 0 declines it, which is a response too."""


class PeerNetwork(Protocol):
    """The network operations that forwarding needs. `p2p.adapter.host.Network` implements them."""

    def peers(self) -> list[PeerId]: ...

    async def request(self, peer: PeerId, payload: bytes, timeout_s: float) -> bytes:
        """Send a request to a peer and return its response. Raise RequestFailed on failure."""
        ...


class Miss(Enum):
    """The reasons why a peer has given no results."""

    ABSENT = auto()
    """The peer does not host the shard, is not connected, or has sent a malformed response."""
    BUSY = auto()
    """The peer has no room. The calls have not run."""
    BEHIND = auto()
    """The peer lacks a block that clients have been shown."""
    LOST = auto()
    """The request was cut off, as it is when it exceeds the peer's rate limit. The calls may have run."""
    SILENT = auto()
    """The request has timed out."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Response:
    """A peer's results for some calls. Each is a `msgspec.Raw` or an `RpcError`."""

    results: list[object]
    height_before: int = 0
    height_after: int = 0
    is_refusal: bool = False
    """Whether the peer has returned one error for the whole request. The heights are then unknown."""
    is_rebuilt: bool = False
    """Whether the peer has rebuilt an old state."""
    is_shared: bool = False
    """Whether the request also had the calls of other callers."""
    is_repeated: bool = False
    """Whether the calls may have run before."""


class Exchanges:
    """Runs forwarded requests, and penalizes peers for malformed responses."""

    def __init__(self, network: PeerNetwork, beacon: int, observe: Observe, penalize: Callable[[str, Reason], None]) -> None:
        self._network = network
        self._beacon = beacon
        self._observe = observe
        self._penalize = penalize
        self._running = 0

    async def run(self, peer: PeerId, chain: int, calls: list[bytes]) -> Response | Miss:
        """Send encoded calls to a peer."""
        self._running += 1
        try:
            with trio.move_on_after(math.inf if self._running <= EXTENDED_MAX else RESPONSE_TIMEOUT_SECONDS):
                return await self._run(peer, chain, calls)
            self._observe("limit_hits", {"limit": "rpc_extended_max"}, 1)
            return self._missed(RequestFailure.TIMEOUT.value, Miss.SILENT)
        except RequestFailed as error:
            misses = {RequestFailure.TIMEOUT: Miss.SILENT, RequestFailure.REFUSED: Miss.LOST}
            return self._missed(error.reason.value, misses.get(error.reason, Miss.ABSENT))
        except InvalidEncoding as error:
            return self.reject(peer, error)
        finally:
            self._running -= 1

    async def _run(self, peer: PeerId, chain: int, calls: list[bytes]) -> Response | Miss:
        sent = calls if chain == self._beacon else [_HEAD_CALL, *calls, _HEAD_CALL]
        request = RpcCall(chain, encode_batch(sent))
        answer = decode_response(request, await self._network.request(peer, encode_request(request), RESPONSE_TIMEOUT_SECONDS))
        if not isinstance(answer, RpcAnswer):
            return self._missed("refused", Miss.ABSENT)
        results = await decode_responses(answer.body, len(sent))
        is_refusal = answer.body.startswith(b"{")
        if is_refusal and isinstance(results[0], RpcError) and results[0].code == BUSY:
            return self._missed("refused", Miss.BUSY)
        self._observe("rpc_forwarded", {"result": "ok"}, 1)
        before = 0 if chain == self._beacon else parse_head(results.pop(0))
        after = 0 if chain == self._beacon else parse_head(results.pop())
        return Response(
            results=results,
            height_before=before,
            height_after=max(before, after),
            is_refusal=is_refusal,
            is_rebuilt=answer.body.endswith(REBUILT_SUFFIX),
        )

    async def probe(self, peer: PeerId) -> bool:
        """Send a request that needs no executor. Return False if it times out: any response or refusal shows that the peer is alive."""
        try:
            await self._network.request(peer, PROBE, RESPONSE_TIMEOUT_SECONDS)
        except RequestFailed as error:
            return error.reason is not RequestFailure.TIMEOUT
        return True

    def count_silence(self) -> None:
        """Count a peer that has missed a probe."""
        self._observe("limit_hits", {"limit": "rpc_probe_timeout_seconds"}, 1)

    def reject(self, peer: str, error: InvalidEncoding) -> Miss:
        """Penalize a peer for a malformed response."""
        self._penalize(peer, error.reason)
        return self._missed("malformed", Miss.ABSENT)

    def _missed(self, label: str, miss: Miss) -> Miss:
        self._observe("rpc_forwarded", {"result": label}, 1)
        return miss
