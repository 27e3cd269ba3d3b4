"""Forwards JSON-RPC calls for shards not hosted here to peers, over libp2p (docs/reference/protocol/beacon.md#sync-and-restart).

A peer's results are trusted, but its response must be well-formed JSON-RPC. If it is not, the call is retried with the next peer.
A read whose response is still arriving after the timeout goes to another peer too (`node.driver.failover`).
"""

from __future__ import annotations

import math
from collections import Counter, defaultdict
from collections.abc import Awaitable, Callable, Sequence
from itertools import takewhile
from typing import Annotated, Protocol

import msgspec
import trio

from node.admission.queue import SOURCE
from node.core.core import Core
from node.core.sync.ranges import is_far
from node.driver.failover import Failover
from node.driver.runtime import TRIO
from node.executors.rebuild_time import BatchDeadline, count_rebuild_since, rebuild_seconds
from node.peers import lagging
from node.peers.forwarded_batch import PEERS_TRIED_MAX, ForwardedBatch, Outcome, Preferences, is_paused
from node.rpc.dispatch import error_response
from node.rpc.errors import BUSY, RESPONSE_TOO_LARGE, SERVER, TIMEOUT, InnerOutOfGas, RpcError, Unhosted, batch_too_slow
from node.rpc.limits import BATCH_TIMEOUT_SECONDS
from node.rpc.methods.registry import SLOW
from node.rpc.nesting import is_deeper
from node.rpc.transport.app import RpcRouter
from p2p.messages import RPC_BODY_BYTES_MAX, RPC_RESPONSE_BYTES_MAX, RpcAnswer, RpcCall, decode_response, encode_request
from p2p.network import Observe, PeerId, RequestFailed, RequestFailure
from primitives.errors import EncodingReason, InvalidEncoding, Reason
from primitives.hashing import keccak256

CALLS_PER_REQUEST_MAX = 100
"""Maximum number of JSON-RPC calls in one forwarded request."""
FORWARDED_MAX = 512
"""Maximum number of JSON-RPC requests for peers that are in flight, or wait until a peer has room."""
EXTENDED_MAX = FORWARDED_MAX // 2
"""Progress extends a request's timeout only if at most this many were running at its start. So dripping peers cannot hold all slots."""
FORWARDED_PER_PEER_MAX = 8
"""Maximum number of JSON-RPC requests in flight to one peer. They may use half of its p2p request slots; block fetches need the rest."""
SLOW_PER_PEER_MAX = 6
"""Maximum number of slow JSON-RPC calls in flight to one peer. The other slots stay free for transactions, reads and fee queries."""
SERVED_MAX = 64
"""Maximum number of JSON-RPC requests from peers that this node serves at once."""
SERVED_PER_PEER_MAX = 8
RESPONSE_TIMEOUT_SECONDS = 10.0
"""Timeout for a peer's response to a forwarded JSON-RPC batch. Progress extends it (`p2p.transfers.Deadline`).

It is longer than the peer's own time limit for a batch plus the five seconds that the last `eth_call` may take.
"""
MESSAGE_CHARACTERS_MAX = 4096
"""Maximum length of a JSON-RPC error message from a peer. Longer messages are truncated."""
REBUILT_SUFFIX = b"\n"
"""Ends a peer's response if a call has rebuilt an old state. It is white space, because 0.7.0 refuses unknown fields."""
RESPONSE_NESTING_MAX = 2048
"""Maximum JSON nesting depth of a peer's response. The decoder recurses, so this prevents a stack overflow."""


class PeerNetwork(Protocol):
    """The network operations that forwarding needs. `p2p.adapter.host.Network` implements them."""

    def peers(self) -> list[PeerId]: ...

    async def request(self, peer: PeerId, payload: bytes, timeout_s: float) -> bytes:
        """Send a request to a peer and return its response. Raise RequestFailed on failure."""
        ...


class _Error(msgspec.Struct):
    code: Annotated[int, msgspec.Meta(ge=-(2**31), lt=2**31)]
    message: str
    data: str | None = None
    is_inner_out_of_gas: bool = msgspec.field(default=False, name="innerOutOfGas")
    advice: str | None = None


class _Response(msgspec.Struct, forbid_unknown_fields=True):
    jsonrpc: str
    id: int
    result: msgspec.Raw = msgspec.Raw(b"")
    error: _Error | None = None


class _Refusal(msgspec.Struct, forbid_unknown_fields=True):
    """A single JSON-RPC error that a peer returns for a whole batch. None of the batch's calls ran."""

    jsonrpc: str
    id: None
    error: _Error


_RESPONSES = msgspec.json.Decoder(list[_Response])
_REFUSAL = msgspec.json.Decoder(_Refusal)


class Forwarder:
    """Forwards JSON-RPC calls to a peer that hosts the shard, and fails over to other peers."""

    def __init__(self, network: PeerNetwork, core: Core, observe: Observe, penalize: Callable[[str, Reason], None]) -> None:
        self._network = network
        self._core = core
        self._observe = observe
        self._penalize = penalize
        self._in_flight = 0
        self._per_peer: Counter[PeerId] = Counter()
        self._slow_per_peer: Counter[PeerId] = Counter()
        self._waiting: defaultdict[tuple[int, bool], trio.lowlevel.ParkingLot] = defaultdict(trio.lowlevel.ParkingLot)
        """The requests that wait until a peer has room, by shard and by whether they are slow."""
        self._rebuilt_responses: Counter[int] = Counter()
        """For each shard, the number of responses for which a peer has rebuilt an old state."""
        self._preferences: defaultdict[int, Preferences] = defaultdict(Preferences)
        self._failover = Failover(
            TRIO, RESPONSE_TIMEOUT_SECONDS, lambda peer: observe("limit_hits", {"limit": "rpc_response_timeout_seconds"}, 1)
        )

    @property
    def has_slow_links(self) -> bool:
        return self._core.context.has_slow_links

    async def call(self, shard: int, name: str, calls: Sequence[Sequence[object]], *, is_pruned_here: bool = False) -> list[object]:
        results: list[object] = []
        deadline = BatchDeadline(BATCH_TIMEOUT_SECONDS)
        while len(results) < len(calls):
            began = trio.current_time()
            rebuilt = self._rebuilt_responses[shard]
            body, count = _first_batch(shard, name, calls[len(results) :])
            if deadline.has_passed:
                self._observe("limit_hits", {"limit": "batch_seconds_max"}, 1)
                results += [batch_too_slow()] * (len(calls) - len(results))
                break
            if self._in_flight >= FORWARDED_MAX:
                self._observe("limit_hits", {"limit": "rpc_forwarded_max"}, 1)
                raise RpcError(BUSY, f"busy: {FORWARDED_MAX} forwarded requests are in flight, try again")
            self._in_flight += 1
            try:
                await self._await_room(shard, name)
                found, is_repeated = await self._forward(shard, name, body, calls[len(results) : len(results) + count], is_pruned_here)
            finally:
                self._in_flight -= 1
            if is_repeated and name == "eth_sendRawTransaction":
                found = [_accepted(arguments, result) for arguments, result in zip(calls[len(results) :], found, strict=False)]
            if self._rebuilt_responses[shard] > rebuilt:
                count_rebuild_since(began)
                found = list(takewhile(lambda result: not is_paused(result), found)) or found
            results += found
        return results

    def _is_full(self, peer: PeerId, name: str) -> bool:
        return self._per_peer[peer] >= FORWARDED_PER_PEER_MAX or (_is_slow(name) and self._slow_per_peer[peer] >= SLOW_PER_PEER_MAX)

    async def _await_room(self, shard: int, name: str) -> None:
        """Wait until a peer that hosts `shard` can take another request, for at most `RESPONSE_TIMEOUT_SECONDS`."""
        with trio.move_on_after(RESPONSE_TIMEOUT_SECONDS):
            while (peers := self._hosts(shard)[:PEERS_TRIED_MAX]) and all(self._is_full(peer, name) for peer in peers):
                await self._waiting[shard, _is_slow(name)].park()

    async def _forward(
        self, shard: int, name: str, body: bytes, calls: Sequence[Sequence[object]], is_pruned_here: bool
    ) -> tuple[list[object], bool]:
        """Send `body`, which encodes `calls`, to peers in turn until one responds. Return (results, whether a failure forced a resend)."""
        peers = self._hosts(shard)
        if not peers:
            raise Unhosted(f"shard {shard} is not hosted by this node or its peers: use a node that hosts it, or retry once one connects")
        hosted = self._core.shards.get(shard)
        count = len(calls) + lagging.is_search(name, calls)
        batch = ForwardedBatch(
            name=name,
            calls=calls,
            peers=list(peers),
            preferences=self._preferences[shard],
            reached=max(self._recorded_height(shard), 0 if hosted is None else hosted.tree.head.info.height),
            is_pruned_here=is_pruned_here,
            is_full=lambda peer: self._is_full(PeerId(peer), name),
            send_to=lambda peer: self._forward_to(PeerId(peer), shard, name, body, count),
        )
        await self._failover.run(batch)
        if batch.full_peers:
            self._observe("limit_hits", {"limit": "rpc_forwarded_per_peer_max"}, batch.full_peers)
        if batch.error is not None:
            raise batch.error
        if batch.results:
            return batch.results, batch.unserved > 0
        if batch.full_peers:
            raise RpcError(BUSY, f"busy: the peers that host shard {shard} are rate limiting this node, try again")
        raise Unhosted(f"shard {shard} is not hosted by this node, and no peer that hosts it has responded: try again")

    def _forward_to(self, peer: PeerId, shard: int, name: str, body: bytes, count: int) -> Awaitable[Outcome]:
        """Take one of a peer's slots now, before another call can. Return the request, which frees the slot when it ends."""
        counters = (self._per_peer, self._slow_per_peer) if _is_slow(name) else (self._per_peer,)
        for counter in counters:
            counter[peer] += 1
        seconds_max = math.inf if self._per_peer.total() <= EXTENDED_MAX else RESPONSE_TIMEOUT_SECONDS

        async def request() -> Outcome:
            try:
                with trio.fail_after(seconds_max):
                    return await self._exchange(peer, shard, body, count)
            except trio.TooSlowError:
                self._observe("rpc_forwarded", {"result": RequestFailure.TIMEOUT.value}, 1)
                self._observe("limit_hits", {"limit": "rpc_extended_max"}, 1)
            except TimeoutError:
                pass
            finally:
                self._release(peer, counters)
            message = f"the peer for shard {shard} did not respond within {RESPONSE_TIMEOUT_SECONDS:g} s"
            return RpcError(TIMEOUT, message) if name in SLOW else None

        return request()

    def _release(self, peer: PeerId, counters: Sequence[Counter[PeerId]]) -> None:
        for counter in counters:
            counter[peer] -= 1
            if not counter[peer]:
                del counter[peer]
        for waiting in self._waiting.values():
            waiting.unpark()

    def _recorded_height(self, chain: int) -> int:
        """Return a chain's height according to the final beacon state."""
        state = self._core.beacon.final_state
        return state.shards[chain].height if chain < len(state.shards) else state.height

    def _hosts(self, shard: int) -> list[PeerId]:
        """Return the peers that host a shard, best first. The last one used is preferred, unless it lags or has an overdue request."""
        connected = set(self._network.peers())
        fetcher = self._core.context.fetcher
        recorded = self._recorded_height(shard)
        overdue = self._failover.overdue_peers()
        last = self._preferences[shard].last

        def rank(peer: PeerId) -> tuple[bool, bool, bool, bool]:
            height = fetcher.height_of(peer, shard)
            return height is not None and is_far(recorded, height), peer in overdue, peer != last, height is None

        return sorted((PeerId(peer) for peer in fetcher.followers(shard) if peer in connected), key=rank)

    async def _exchange(self, peer: PeerId, shard: int, body: bytes, count: int) -> list[object] | None:
        """Send a batch to one peer. Return its results, or None to try the next peer. Raise TimeoutError if it does not respond in time."""
        request = RpcCall(shard, body)
        try:
            answer = decode_response(request, await self._network.request(peer, encode_request(request), RESPONSE_TIMEOUT_SECONDS))
            if not isinstance(answer, RpcAnswer):
                self._observe("rpc_forwarded", {"result": "refused"}, 1)
                return None
            results = await decode_responses(answer.body, count)
        except RequestFailed as error:
            self._observe("rpc_forwarded", {"result": error.reason.value}, 1)
            if error.reason is RequestFailure.TIMEOUT:
                raise TimeoutError from error
            return None
        except InvalidEncoding as error:
            self._observe("rpc_forwarded", {"result": "malformed"}, 1)
            self._penalize(peer, error.reason)
            return None
        self._observe("rpc_forwarded", {"result": "ok"}, 1)
        self._rebuilt_responses[shard] += answer.body.endswith(REBUILT_SUFFIX)
        return results


def _is_slow(name: str) -> bool:
    return name in SLOW and name != "eth_feeHistory"


def _accepted(arguments: Sequence[object], result: object) -> object:
    """Convert a resent transaction's "already known" error to its hash, because the first send succeeded. Other results pass unchanged."""
    raw = arguments[0]
    if not isinstance(result, RpcError) or result.message != "already known" or not isinstance(raw, str):
        return result
    return "0x" + keccak256(bytes.fromhex(raw.removeprefix("0x"))).hex()


def _first_batch(shard: int, name: str, calls: Sequence[Sequence[object]]) -> tuple[bytes, int]:
    """Encode as many of the first calls as fit into one JSON-RPC batch. Return it and their number. Call ids start at 0."""
    prefix = [lagging.HEAD_CALL] if lagging.is_search(name, calls) else []
    room = RPC_BODY_BYTES_MAX - 64 - sum(map(len, prefix))
    group = list(prefix)
    size = 0
    for arguments in calls:
        call = b'"jsonrpc":"2.0","method":%b,"params":%b}' % (msgspec.json.encode(name), msgspec.json.encode(arguments))
        if len(call) > room:
            raise RpcError(
                SERVER,
                f"the call is too large to forward to a peer (limit {RPC_BODY_BYTES_MAX} bytes): use a node that hosts shard {shard}",
            )
        if size + len(call) > room or len(group) >= CALLS_PER_REQUEST_MAX:
            break
        group.append(b'{"id":%d,%b' % (len(group), call))
        size += len(group[-1]) + 1
    return b"[" + b",".join(group) + b"]", len(group) - len(prefix)


async def decode_responses(body: bytes, count: int) -> list[object]:
    """Decode a peer's response to a JSON-RPC batch of `count` calls. Return each result or error. Raise InvalidEncoding if malformed."""
    if await is_deeper(body, RESPONSE_NESTING_MAX):
        raise InvalidEncoding(EncodingReason.TOO_LARGE, f"the peer's JSON-RPC response nests deeper than {RESPONSE_NESTING_MAX} levels")
    try:
        if body[:1] == b"{":
            return [_error(_REFUSAL.decode(body).error)] * count
        responses = _RESPONSES.decode(body)
        # The decoder checked only the structure of the results, which are passed on verbatim. Check their encoding too.
        str(body, "utf-8")
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as error:
        raise InvalidEncoding(EncodingReason.MALFORMED, f"the peer's response is not valid JSON-RPC: {error}") from error
    if [answer.id for answer in responses] != list(range(count)):
        raise InvalidEncoding(EncodingReason.MALFORMED, "the ids in the peer's JSON-RPC responses do not match the forwarded requests")
    results: list[object] = []
    for answer in responses:
        if answer.jsonrpc != "2.0" or (answer.error is None) != bool(answer.result):
            response_problem = "has both a result and an error, or neither" if answer.jsonrpc == "2.0" else "is not JSON-RPC 2.0"
            raise InvalidEncoding(EncodingReason.MALFORMED, f"the peer's response {response_problem}")
        results.append(answer.result if answer.error is None else _error(answer.error))
    return results


def _error(told: _Error) -> RpcError:
    advice = told.advice and told.advice[:MESSAGE_CHARACTERS_MAX]
    return (InnerOutOfGas if told.is_inner_out_of_gas else RpcError)(told.code, told.message[:MESSAGE_CHARACTERS_MAX], told.data, advice)


class PeerRpc:
    """Serves the JSON-RPC calls that peers forward to this node, with concurrency limits."""

    def __init__(self, app: RpcRouter, observe: Observe) -> None:
        self._app = app
        self._observe = observe
        self._serving: Counter[str] = Counter()

    async def answer(self, peer: str, chain: int, body: bytes) -> bytes:
        """Serve a forwarded batch and return the encoded response. Return empty bytes if the shard is not hosted or a limit is reached."""
        if self._serving[peer] >= SERVED_PER_PEER_MAX or self._serving.total() >= SERVED_MAX:
            limit = "rpc_served_per_peer_max" if self._serving[peer] >= SERVED_PER_PEER_MAX else "rpc_served_max"
            self._observe("limit_hits", {"limit": limit}, 1)
            return b""
        self._serving[peer] += 1
        SOURCE.set(peer)
        before = rebuild_seconds()
        try:
            answer = await self._app.handle_peer_request(chain, body)
        finally:
            self._serving[peer] -= 1
            if not self._serving[peer]:
                del self._serving[peer]
        if answer and rebuild_seconds() > before:
            answer += REBUILT_SUFFIX
        if answer is not None and len(answer) > RPC_RESPONSE_BYTES_MAX:
            # The results fit, but not together with the errors for the calls that found no room.
            self._observe("limit_hits", {"limit": "response_bytes_max"}, 1)
            message = f"response too large: over {RPC_RESPONSE_BYTES_MAX} bytes; send fewer calls in one batch"
            answer = error_response(RpcError(RESPONSE_TOO_LARGE, message))
        return b"" if answer is None else RpcAnswer(answer).encode()
