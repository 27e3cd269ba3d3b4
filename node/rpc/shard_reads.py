"""Reads from any shard, whether this node or a peer hosts it."""

from __future__ import annotations

import msgspec

from node.executors.requests.base import ClientCall, ClientRead, Result
from node.executors.requests.calls import Call
from node.rpc.context import Context
from node.rpc.errors import REVERTED, SERVER, RpcError, query_error
from node.rpc.params.forms import data
from node.rpc.remote_shards import request_remote
from primitives.errors import InvalidQuery
from shard.views import CallRequest

VIEW_GAS = 1_000_000


async def read(context: Context, shard: int, request: ClientRead[Result] | ClientCall[Result]) -> Result:
    """Run a request on a shard's executor, locally or at a peer. Raise `RpcError` if it is rejected or no node responds.

    Peers accept only the request types in `node.rpc.remote_shards.PEER_REQUESTS`.
    """
    here = context.backend.shard(shard)
    try:
        if here is not None:
            return await here.request(request)
        if context.remote is None:
            raise RpcError(SERVER, f"shard {shard} is not hosted by this node, which has no peers to forward to: use a node that hosts it")
        return await request_remote(context.remote, shard, request)
    except InvalidQuery as error:
        raise query_error(error) from error


async def view(context: Context, shard: int, to: bytes, call: bytes) -> bytes | None:
    """Call a contract's view function and return its output, or None if it reverts. Raise `RpcError` if no node responds."""
    here = context.backend.shard(shard)
    if here is not None:
        outcome = await here.request(Call("latest", CallRequest(bytes(20), to, VIEW_GAS, b"", b"", call)))
        return outcome.output if outcome.success else None
    if context.remote is None:
        raise RpcError(SERVER, f"shard {shard} is not hosted by this node, which has no peers to forward to: use a node that hosts it")
    (response,) = await context.remote.call(shard, "eth_call", [({"to": data(to), "data": data(call)}, "latest")])
    if isinstance(response, RpcError):
        if response.code == REVERTED:
            return None
        raise response
    assert isinstance(response, msgspec.Raw), "a result is JSON"
    return bytes.fromhex(msgspec.json.decode(response, type=str)[2:])
