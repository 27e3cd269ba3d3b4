"""RPC methods that only peers may call, to query the executor or the pool. The client is node/rpc/remote_shards.py."""

from __future__ import annotations

from typing import Any

import msgspec

from node.executors.requests.base import Request, request_decoder
from node.executors.requests.calls import Logs
from node.executors.requests.reads import Receipt
from node.rpc.context import Context, Method
from node.rpc.errors import PRUNED, RpcError, invalid_params, query_error
from node.rpc.history import has_pruned_history
from node.rpc.nesting import has_more_values
from node.rpc.params.forms import TAGS
from node.rpc.remote_shards import ASK, PEER_REQUESTS, POOLED, SEARCH, UNDECODABLE
from primitives.errors import InvalidQuery, QueryReason

HASH_BYTES = 32
HEIGHT_BITS = 64
VALUES_MAX = 6000
"""Maximum number of MessagePack values in a peer's request. It must fit the largest log filter, which has 5,000 addresses and topics."""
_encode = msgspec.msgpack.Encoder().encode


async def handle_request(context: Context, arguments: list[object]) -> object:
    """peer_ask: Runs a request on the shard's executor and returns the result as MessagePack."""
    request = _decode_request(arguments[0], arguments[1])
    shard = context.shard()
    try:
        if isinstance(request, Receipt):
            return _encode(await shard.receipt(request.transaction_hash))
        return _encode(await shard.request(request))  # type: ignore[arg-type]
    except InvalidQuery as error:
        converted = query_error(error)
        raise RpcError(converted.code, error.message, error.reason.code) from error


async def search(context: Context, arguments: list[object]) -> object:
    """peer_search: Run a peer's executor request. If a pruned node finds nothing, raise `PRUNED` so that the peer asks another node."""
    result = await handle_request(context, arguments)
    if result == _encode(None) and await has_pruned_history(context.shard()):
        raise RpcError(PRUNED, "the requested data was not found, and this node may have pruned it", QueryReason.HISTORY_BEGINS.code)
    return result


def _decode_request(name: object, encoded: object) -> Request[Any]:
    kind = PEER_REQUESTS.get(name) if isinstance(name, str) else None
    if kind is None:
        raise invalid_params(f"invalid argument 0: want one of {', '.join(PEER_REQUESTS)}")
    try:
        packed = msgspec.convert(encoded, bytes)
        if has_more_values(packed, VALUES_MAX):
            raise invalid_params(f"invalid argument 1: the request has over {VALUES_MAX} MessagePack values")
        request: Request[Any] = request_decoder(kind).decode(packed)
    except UNDECODABLE as error:
        raise invalid_params(f"invalid argument 1: cannot decode the {name} request: {error}") from error
    blocks = (request.wanted.first, request.wanted.last) if isinstance(request, Logs) else (getattr(request, "selector", 0),)
    if not all(map(_is_block, blocks)):
        raise invalid_params("invalid argument 1: want a block height, hash or tag")
    return request


def _is_block(selector: object) -> bool:
    if isinstance(selector, int):
        return selector >> HEIGHT_BITS == 0
    if isinstance(selector, bytes):
        return len(selector) == HASH_BYTES
    return selector in TAGS if isinstance(selector, str) else False


async def pooled(context: Context, arguments: list[object]) -> object:
    """peer_pooledTransactions: Return the transactions that entered the pool within the given number of ms, as MessagePack."""
    age_ms = arguments[0]
    if not isinstance(age_ms, int) or age_ms < 0:
        raise invalid_params("invalid argument 0: want the maximum transaction age in milliseconds, as a non-negative integer")
    return _encode(context.hub.streams[context.chain].pooled.within(age_ms / 1000))


METHODS = {ASK: Method(handle_request, 2), SEARCH: Method(search, 2), POOLED: Method(pooled, 1)}
