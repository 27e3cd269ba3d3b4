"""Peers that run the shards which this node does not: calls that are passed on to them, and questions of this node itself.

A question is a request to the shard's executor. It travels as MessagePack within JSON-RPC, in a method that only peers may call
(node/rpc/methods/peer_requests.py).
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Protocol

import msgspec

from node.backend.values import PooledTransaction
from node.executors.requests.base import Request, Result, result_decoder
from node.executors.requests.calls import Creator, Logs
from node.executors.requests.reads import Block, BlockLogs, Header, LeavingStorage, Load, OutgoingIn, Receipt
from node.rpc.errors import BUSY, RESPONSE_TOO_LARGE, RpcError
from node.rpc.nesting import is_packed_deeper
from primitives.errors import InvalidQuery, QueryReason
from shard.results import Leaving

ASK = "peer_ask"
POOLED = "peer_pooledTransactions"
PEER_REQUESTS: dict[str, type[Request[Any]]] = {
    kind.__name__: kind for kind in (Header, Block, BlockLogs, Logs, OutgoingIn, Receipt, Load, LeavingStorage, Creator)
}
"""Requests that peers may ask."""
UNDECODABLE = (msgspec.MsgspecError, UnicodeDecodeError, RecursionError)
"""Errors that a decoder raises for the bytes of a peer."""
RESULT_LEVELS_MAX = 64
"""Nesting of a peer's MessagePack. A deeper result is no answer."""
_REASONS = {reason.code: reason for reason in QueryReason}
_encode = msgspec.msgpack.Encoder().encode
_decode_pooled = msgspec.msgpack.Decoder(tuple[PooledTransaction, ...]).decode


class RemoteShards(Protocol):
    """Nodes that host what this one does not."""

    async def call(self, shard: int, name: str, calls: Sequence[Sequence[object]]) -> list[object]:
        """A method of a shard with the arguments of one call or more, at a peer that hosts the shard.

        Returns:
            For each call, in order, its result as JSON (`msgspec.Raw`) or the RpcError it failed with.

        Raises:
            Unhosted: no peer hosts the shard, or none of those that do has answered.
            RpcError: too much is being asked already.
        """
        ...


async def request_remote(remote: RemoteShards, shard: int, request: Request[Result]) -> Result:
    """Asks a peer's executor.

    Raises:
        InvalidQuery: the shard refuses the question.
        RpcError: there is no answer.
    """
    requests: list[Request[Any]] = [request]
    if isinstance(request, BlockLogs | OutgoingIn):
        # which say nothing of a block that the peer does not have yet
        requests.append(Header(request.block_hash))
    responses = await remote.call(shard, ASK, [(type(one).__name__, _encode(one)) for one in requests])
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
        raise RpcError(BUSY, f"busy: the peer that was asked for shard {shard} does not have the block yet, try again")
    result: Result = results[0]
    return result


async def fetch_pooled(remote: RemoteShards, shard: int, age_ms: int) -> tuple[PooledTransaction, ...]:
    """Transactions that a peer's pool took within the last `age_ms`, the oldest first.

    Raises:
        RpcError: there is no answer.
    """
    (response,) = await remote.call(shard, POOLED, [(age_ms,)])
    try:
        return _decode_pooled(await _bytes(response))
    except UNDECODABLE as error:
        raise _malformed(shard) from error


async def fetch_leaving(remote: RemoteShards, shard: int) -> tuple[Leaving, ...]:
    """What a peer says of contracts that are about to leave a shard. Empty if nobody answers."""
    try:
        return await request_remote(remote, shard, LeavingStorage())
    except (RpcError, InvalidQuery):
        return ()


async def _bytes(response: object) -> bytes:
    if isinstance(response, RpcError):
        raise response
    assert isinstance(response, msgspec.Raw), "a result is JSON"
    packed = msgspec.json.decode(response, type=bytes)
    if await is_packed_deeper(packed, RESULT_LEVELS_MAX):
        raise msgspec.DecodeError("nested too deeply")
    return packed


def _malformed(shard: int) -> RpcError:
    return RpcError(BUSY, f"busy: a peer that was asked for shard {shard} sent no valid answer, try again")
