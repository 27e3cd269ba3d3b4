"""Access to shards that peers host: forwarded JSON-RPC calls, and this node's own requests to a peer's executor.

An executor request travels as MessagePack inside a JSON-RPC method that only peers may call (node/rpc/methods/peer_requests.py).
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import takewhile
from typing import Any, Protocol

import msgspec
import trio

from node.backend.values import PooledTransaction
from node.executors.requests.base import Request, Result, result_decoder
from node.executors.requests.calls import Creator, Logs
from node.executors.requests.reads import Block, BlockLogs, Header, LeavingStorage, Load, OutgoingIn, Receipt
from node.rpc.errors import BUSY, RESPONSE_TOO_LARGE, HolderAway, PeerBusy, RpcError, is_overload
from node.rpc.nesting import is_packed_deeper
from primitives.errors import InvalidQuery, QueryReason
from shard.deliveries import short_nonce
from shard.results import Leaving
from shard.views import ReceiptView

ASK = "peer_ask"
SEARCH = "peer_search"
"""Like `ASK`, but a pruned peer that finds nothing responds with an error, so that the next peer is tried."""
SEARCH_PROOF = "peer_searchReceiptProof"
"""Peer-only variant of shard_getReceiptProof. A pruned peer that finds nothing responds with an error, so the next peer is tried."""
POOLED = "peer_pooledTransactions"
PEER_REQUESTS: dict[str, type[Request[Any]]] = {
    kind.__name__: kind for kind in (Header, Block, BlockLogs, Logs, OutgoingIn, Receipt, Load, LeavingStorage, Creator)
}
"""The types of request that a peer may send to a shard's executor, by class name. These names are part of the wire format."""
UNDECODABLE = (msgspec.MsgspecError, UnicodeDecodeError, RecursionError)
"""Exceptions that decoding malformed data from a peer can raise."""
RESULT_LEVELS_MAX = 64
"""Maximum depth of a peer's MessagePack result. A deeper result is treated as malformed."""
_DELIVERY = re.compile(
    rb'"nonce":"0x\w++"((?:,"(?:gas|gasPrice|to|value|input|v|r|s)":"\w++"){8}'
    rb',"sourceShard":"0x([0-9a-f]{1,8})","channelPosition":"0x([0-9a-f]{1,16})")'
)
"""Matches the fields of a delivery as `node.rpc.render` writes them. A peer's JSON is never decoded, because it may be deep and large."""
_REASONS = {reason.code: reason for reason in QueryReason}
_encode = msgspec.msgpack.Encoder().encode
_decode_pooled = msgspec.msgpack.Decoder(tuple[PooledTransaction, ...]).decode


class RemoteShards(Protocol):
    """Forwards JSON-RPC calls to peers that host a shard."""

    @property
    def has_slow_links(self) -> bool:
        """True if a link has recently held up a large message, so a late response may be on its way."""

    async def call(self, shard: int, name: str, calls: Sequence[Sequence[object]], *, is_pruned_here: bool = False) -> list[object]:
        """Call method `name` at a peer that hosts `shard`, once per argument list. Return each result as `msgspec.Raw`, or its `RpcError`.

        With `is_pruned_here`, the requested block is known to exist. If a peer has not reached it, the next peer is asked.
        Raise `Unhosted` if no such peer can be reached, and `PeerBusy` if one that may have the answer cannot give it now.
        """
        ...


@dataclass(frozen=True, slots=True)
class ShortNonces:
    """A `RemoteShards` whose results have short nonces for deliveries, also if the peer lacks that setting."""

    remote: RemoteShards

    @property
    def has_slow_links(self) -> bool:
        return self.remote.has_slow_links

    async def call(self, shard: int, name: str, calls: Sequence[Sequence[object]], *, is_pruned_here: bool = False) -> list[object]:
        outcomes = await self.remote.call(shard, name, calls, is_pruned_here=is_pruned_here)
        for place, outcome in enumerate(outcomes):
            if isinstance(outcome, msgspec.Raw):
                outcomes[place] = msgspec.Raw(_DELIVERY.sub(_shortened, bytes(outcome)))
                await trio.lowlevel.checkpoint()
        return outcomes


def _shortened(found: re.Match[bytes]) -> bytes:
    return b'"nonce":"%#x"%b' % (short_nonce(int(found[2], 16), int(found[3], 16)), found[1])


async def request_remote(
    remote: RemoteShards, shard: int, request: Request[Result], method: str = ASK, *, is_pruned_here: bool = False, is_probe: bool = False
) -> Result:
    """Run a request on a peer's executor.

    Set `is_probe` if the caller goes on with later blocks when these are pruned. The history of absent peers then does not count.
    Raise `InvalidQuery` if the shard rejects it, `PeerBusy` if the caller should retry, and `RpcError` if no valid response arrives.
    """
    requests: list[Request[Any]] = [request]
    if isinstance(request, BlockLogs | OutgoingIn):
        # These return nothing for a block that the peer does not have yet, so check that it has the header.
        requests.append(Header(request.block_hash))
    responses = await remote.call(shard, method, [(type(one).__name__, _encode(one)) for one in requests], is_pruned_here=is_pruned_here)
    if is_probe:
        responses = [response.instead if isinstance(response, HolderAway) else response for response in responses]
    try:
        results = [result_decoder(type(one)).decode(await _bytes(response)) for one, response in zip(requests, responses, strict=True)]
    except RpcError as error:
        if error.code == RESPONSE_TOO_LARGE:
            raise InvalidQuery(QueryReason.OVER_LIMIT, error.message) from error
        if error.data in _REASONS:
            raise InvalidQuery(_REASONS[error.data], error.message) from error
        raise
    except UNDECODABLE as error:
        raise _malformed(shard) from error
    if len(results) > 1 and results[1] is None:
        raise RpcError(BUSY, f"busy: the peer that hosts shard {shard} does not have the block yet, try again")
    result: Result = results[0]
    return result


async def fetch_receipts(remote: RemoteShards, shard: int, hashes: Sequence[bytes]) -> list[ReceiptView | None]:
    """Return the receipts of the first transactions, as many as a peer supplies at once, but at least one. Raise like `request_remote`."""
    responses = await remote.call(shard, ASK, [(Receipt.__name__, _encode(Receipt(each))) for each in hashes])
    supplied = takewhile(lambda response: not isinstance(response, RpcError), responses)
    try:
        found = [result_decoder(Receipt).decode(await _bytes(response)) for response in supplied]
    except UNDECODABLE as error:
        raise _malformed(shard) from error
    return found or [await request_remote(remote, shard, Receipt(hashes[0]))]


async def fetch_pooled(remote: RemoteShards, shard: int, age_ms: int) -> tuple[PooledTransaction, ...]:
    """Return the transactions that entered a peer's pool in the last `age_ms`, oldest first. Raise `RpcError` if no peer responds."""
    (response,) = await remote.call(shard, POOLED, [(age_ms,)])
    try:
        return _decode_pooled(await _bytes(response))
    except UNDECODABLE as error:
        raise _malformed(shard) from error


async def fetch_leaving(remote: RemoteShards, shard: int) -> tuple[Leaving, ...]:
    """Return the contracts that, according to a peer, are about to leave a shard. The result is empty if no peer responds."""
    try:
        return await request_remote(remote, shard, LeavingStorage())
    except (RpcError, InvalidQuery, PeerBusy):
        return ()


async def _bytes(response: object) -> bytes:
    if isinstance(response, RpcError):
        raise PeerBusy(response) if is_overload(response) else response
    assert isinstance(response, msgspec.Raw), "a result is JSON"
    packed = msgspec.json.decode(response, type=bytes)
    if await is_packed_deeper(packed, RESULT_LEVELS_MAX):
        raise msgspec.DecodeError(f"the peer's result is nested more than {RESULT_LEVELS_MAX} levels deep")
    return packed


def _malformed(shard: int) -> RpcError:
    return RpcError(BUSY, f"busy: a peer for shard {shard} sent an invalid response, try again")
