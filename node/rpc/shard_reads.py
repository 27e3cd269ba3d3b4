"""Reads of any shard, whether it runs here or at a peer."""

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
    """What a shard's executor answers. Only the types in `node.rpc.remote_shards.QUESTIONS` can be asked.

    Raises:
        RpcError: nobody answers, or the question is refused.
    """
    here = context.backend.shard(shard)
    try:
        if here is not None:
            return await here.request(request)
        if context.remote is None:
            raise RpcError(SERVER, f"shard {shard} does not run here, and this node has no peers to ask")
        return await request_remote(context.remote, shard, request)
    except InvalidQuery as error:
        raise query_error(error) from error


async def view(context: Context, shard: int, to: bytes, call: bytes) -> bytes | None:
    """What a function of a contract returns. None: it reverts.

    Raises:
        RpcError: nobody answers.
    """
    here = context.backend.shard(shard)
    if here is not None:
        outcome = await here.request(Call("latest", CallRequest(bytes(20), to, VIEW_GAS, b"", b"", call)))
        return outcome.output if outcome.success else None
    if context.remote is None:
        raise RpcError(SERVER, f"shard {shard} does not run here, and this node has no peers to ask")
    (response,) = await context.remote.call(shard, "eth_call", [({"to": data(to), "data": data(call)}, "latest")])
    if isinstance(response, RpcError):
        if response.code == REVERTED:
            return None
        raise response
    assert isinstance(response, msgspec.Raw), "a result is JSON"
    return bytes.fromhex(msgspec.json.decode(response, type=str)[2:])
