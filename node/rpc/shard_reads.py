"""Reads from any shard, whether this node or a peer hosts it."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from typing import Literal

import msgspec
import trio

from node.executors.requests.base import ClientCall, ClientRead, Result
from node.executors.requests.calls import Call, Logs
from node.executors.requests.reads import Code
from node.rpc.context import Context
from node.rpc.errors import REVERTED, SERVER, RpcError, history_start, query_error
from node.rpc.params.forms import data
from node.rpc.remote_shards import request_remote
from primitives.errors import InvalidQuery, QueryReason, Unavailable
from shard.executor.queries.reads import INDEXED_BLOCKS_MAX
from shard.views import OLDEST, CallRequest, LogFilter, LogView

VIEW_GAS = 1_000_000
LOG_ATTEMPTS_MAX = 4
"""Maximum number of queries in one search for stored logs. The beginning of the history may rise between two of them."""
RECENT_BLOCKS = INDEXED_BLOCKS_MAX * 9 // 10
"""Number of blocks per query if the history is too long for one."""
OLDER_QUERIES_MAX = 256
"""Maximum number of queries for the blocks before the recent ones. They cover more than three years of an idle shard."""


async def read(context: Context, shard: int, request: ClientRead[Result] | ClientCall[Result]) -> Result:
    """Run a read request on a shard's executor. Forward it to a peer if this node lacks the shard or the needed history.

    Raise `RpcError` if the request is rejected or no node responds. Peers accept only the types in `node.rpc.remote_shards.PEER_REQUESTS`.
    """
    try:
        return await _request(context, shard, request, asks_peers=True)
    except InvalidQuery as error:
        raise query_error(error) from error


async def on_each_shard(context: Context, look: Callable[[int], Awaitable[Result]]) -> dict[int, Result]:
    """Call `look` for all shards at once, and return the results in their order. Raise `Unavailable` if a shard is busy."""
    found: dict[int, Result] = {}
    busy: list[Unavailable] = []

    async def run(shard: int) -> None:
        try:
            found[shard] = await look(shard)
        except Unavailable as error:
            busy.append(error)

    async with trio.open_nursery() as nursery:
        for shard, _ in context.hosted():
            nursery.start_soon(run, shard)
    if busy:
        raise busy[0]
    return {shard: found[shard] for shard in sorted(found)}


async def stored_logs(
    context: Context,
    shard: int,
    wanted: LogFilter,
    *,
    asks_peers: bool = False,
    is_enough: Callable[[Sequence[LogView]], bool] = lambda _: False,
) -> tuple[LogView, ...]:
    """Return a shard's logs that match a filter, oldest first. Old logs may be missing because of pruning or query limits.

    A history that is too long for one query is searched backwards, until the logs found so far satisfy `is_enough`.
    If `asks_peers` is true, a peer with more history may serve the query. Raise `RpcError` if no node responds.
    """
    found, unsearched = await _recent_logs(context, shard, wanted, asks_peers=asks_peers)
    begins = 0
    for _ in range(OLDER_QUERIES_MAX):
        if unsearched <= begins or is_enough(found):
            return found
        first = max(begins, unsearched - RECENT_BLOCKS)
        query = msgspec.structs.replace(wanted, first=first, last=unsearched - 1)
        try:
            found = await _request(context, shard, Logs(query), asks_peers=asks_peers) + found
            unsearched = first
        except InvalidQuery as error:
            begins = history_start(error) or 0
            if begins <= first:
                return found
        except RpcError:
            return found
    context.observe.limit_hit("older_queries_max")
    return found


async def _recent_logs(context: Context, shard: int, wanted: LogFilter, *, asks_peers: bool) -> tuple[tuple[LogView, ...], int]:
    """Return the newest logs that one query can find, and the number of older blocks that its limits left out."""
    unsearched = 0
    first = 0
    is_from_oldest = False
    for attempt in reversed(range(LOG_ATTEMPTS_MAX)):
        query = msgspec.structs.replace(wanted, first=OLDEST if is_from_oldest else first, last="latest")
        try:
            return await _request(context, shard, Logs(query), asks_peers=asks_peers and not is_from_oldest), unsearched
        except InvalidQuery as error:
            # The next attempt starts at this node's own oldest block, so it needs no peer.
            is_from_oldest = error.reason is QueryReason.HISTORY_BEGINS and context.backend.shard(shard) is not None
            recent = context.backend.beacon_head().crosslinks[shard].block.number - RECENT_BLOCKS
            later = recent if error.reason is QueryReason.OVER_LIMIT else history_start(error)
            if later is None or later <= first or not attempt:
                raise query_error(error) from error
            first = later
            # A peer with the whole history refuses the first query too, if that history is long.
            unsearched = first if error.reason is QueryReason.OVER_LIMIT or (asks_peers and recent > 0) else 0
    raise AssertionError("unreachable: the retry loop ended without a result or an error")


async def _request(context: Context, shard: int, request: ClientRead[Result] | ClientCall[Result], *, asks_peers: bool) -> Result:
    here = context.backend.shard(shard)
    if here is None:
        if context.remote is None:
            raise RpcError(SERVER, f"shard {shard} is not hosted by this node, which has no peers to forward to: use a node that hosts it")
        return await request_remote(context.remote, shard, request, is_probe=True)
    try:
        return await here.request(request)
    except InvalidQuery as error:
        if not asks_peers or context.remote is None or error.reason is not QueryReason.HISTORY_BEGINS:
            raise
        with suppress(RpcError, InvalidQuery):
            return await request_remote(context.remote, shard, request, is_pruned_here=True, is_probe=True)
        raise


async def view(context: Context, shard: int, to: bytes, call: bytes, tag: Literal["latest", "pending"] = "latest") -> bytes | None:
    """Call a contract's view function and return its output, or None if it reverts. Raise `RpcError` if no node responds."""
    here = context.backend.shard(shard)
    if here is not None:
        next_block = here.next_block(None, None) if tag == "pending" else None
        outcome = await here.request(Call("latest", CallRequest(bytes(20), to, VIEW_GAS, b"", b"", call), next_block))
        return outcome.output if outcome.success else None
    if context.remote is None:
        raise RpcError(SERVER, f"shard {shard} is not hosted by this node, which has no peers to forward to: use a node that hosts it")
    (response,) = await context.remote.call(shard, "eth_call", [({"to": data(to), "data": data(call)}, tag)])
    if isinstance(response, RpcError):
        if response.code == REVERTED:
            return None
        raise response
    assert isinstance(response, msgspec.Raw), "a result is JSON"
    return bytes.fromhex(msgspec.json.decode(response, type=str)[2:])


async def read_code(context: Context, shard: int, address: bytes) -> bytes:
    """Return an account's code in a shard's latest block. Raise `RpcError` if no node gives a valid response."""
    here = context.backend.shard(shard)
    if here is not None:
        return await here.request(Code("latest", address)) or b""
    if context.remote is None:
        raise RpcError(SERVER, f"shard {shard} is not hosted by this node, which has no peers to forward to: use a node that hosts it")
    (response,) = await context.remote.call(shard, "eth_getCode", [(data(address), "latest")])
    if isinstance(response, RpcError):
        raise response
    assert isinstance(response, msgspec.Raw), "a result is JSON"
    try:
        return bytes.fromhex(msgspec.json.decode(response, type=str).removeprefix("0x"))
    except (msgspec.DecodeError, ValueError):
        raise RpcError(SERVER, f"a peer sent invalid code for shard {shard}: try again, or use a node that hosts it") from None
