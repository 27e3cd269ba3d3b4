"""The eth_* methods for polled filters."""

from __future__ import annotations

import msgspec

from node.executors.requests.calls import Logs
from node.rpc.context import CLIENT_USAGE, Context
from node.rpc.declarations import Cost, Forwarding, shard_method
from node.rpc.earliest import EARLIEST, at_earliest
from node.rpc.errors import SERVER, RpcError, invalid_params
from node.rpc.params.forms import data, parse_filter
from node.rpc.render import render_logs
from node.rpc.subscriptions.filters import Filters
from shard.views import LogFilter


def _filters(context: Context) -> Filters:
    return context.hub.filters[context.chain]


async def _add(context: Context, *, criteria: LogFilter | None = None, is_pool: bool = False) -> str:
    usage = CLIENT_USAGE.get()
    return await _filters(context).add(None if usage is None else usage.name, criteria=criteria, is_pool=is_pool)


def _id(argument: object) -> str:
    if not isinstance(argument, str):
        raise invalid_params("invalid argument 0: want the id of a filter")
    return argument


@shard_method("eth_newFilter(filter) -> string", forwarding=Forwarding.NEVER)
async def new_filter(context: Context, arguments: list[object]) -> object:
    """Id of a filter for logs of new blocks."""
    criteria = parse_filter(arguments[0], "argument 0")
    if criteria.block_hash is not None:
        raise invalid_params("invalid argument 0, field blockHash: not supported for filters, use fromBlock and toBlock")
    return await _add(context, criteria=criteria)


@shard_method("eth_newBlockFilter() -> string", forwarding=Forwarding.NEVER)
async def new_block_filter(context: Context, arguments: list[object]) -> object:
    """Id of a filter for hashes of new blocks."""
    return await _add(context)


@shard_method("eth_newPendingTransactionFilter() -> string", forwarding=Forwarding.NEVER)
async def new_pending_transaction_filter(context: Context, arguments: list[object]) -> object:
    """Id of a filter for hashes of transactions that enter the pool."""
    return await _add(context, is_pool=True)


@shard_method("eth_getFilterChanges(id) -> array", forwarding=Forwarding.NEVER)
async def get_filter_changes(context: Context, arguments: list[object]) -> object:
    """Results of a filter since the last call."""
    filters = _filters(context)
    filter_ = filters.get(_id(arguments[0]))
    if filter_.criteria is None:
        return [data(found) for found in await filters.hashes(filter_)]
    changes = await filters.logs(filter_)
    return await render_logs([*changes.removed, *changes.added], len(changes.removed))


@shard_method("eth_getFilterLogs(id) -> array", cost=Cost.HEAVY, forwarding=Forwarding.NEVER)
async def get_filter_logs(context: Context, arguments: list[object]) -> object:
    """All logs in the range of a log filter."""
    filter_ = _filters(context).get(_id(arguments[0]))
    if (criteria := filter_.criteria) is None:
        raise RpcError(SERVER, "filter not found")

    async def read(earliest: int | str) -> object:
        ends = {end: earliest for end in ("first", "last") if getattr(criteria, end) == EARLIEST}
        return await render_logs(await context.hub.streams[context.chain].source.request(Logs(msgspec.structs.replace(criteria, **ends))))

    return await (at_earliest(context, context.chain, read) if EARLIEST in (criteria.first, criteria.last) else read(EARLIEST))


@shard_method("eth_uninstallFilter(id) -> boolean", forwarding=Forwarding.NEVER)
async def uninstall_filter(context: Context, arguments: list[object]) -> object:
    """Removes a filter; `false` if there was none."""
    return _filters(context).remove(_id(arguments[0]))
