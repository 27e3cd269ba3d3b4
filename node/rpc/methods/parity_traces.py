"""The trace_* methods, in Parity's format as anvil returns it (docs/reference/json-rpc.md#trace_filter)."""

from __future__ import annotations

from typing import Any

import msgspec

from node.executors.requests import calls
from node.executors.requests.base import ClientCall
from node.rpc.context import Context
from node.rpc.declarations import Cost, shard_method
from node.rpc.errors import invalid_params
from node.rpc.limits import LOGS_ADDRESSES_MAX
from node.rpc.params.forms import check_fields, parse_address, parse_block, parse_hash, parse_number_or_tag, parse_object, parse_quantity
from node.rpc.pending import parse_call_at
from shard.views import BlockSelector, TraceConfig, TraceFilter

_COUNT_BITS = 62


def _number(value: object, where: str) -> int:
    """Parse a trace_* argument that is either a JSON number or a hex quantity."""
    return parse_quantity(hex(value) if type(value) is int and value >= 0 else value, where, _COUNT_BITS)


def _block(value: object, where: str) -> BlockSelector:
    return _number(value, where) if isinstance(value, int) else parse_block(value, where)


def _config(value: object, where: str) -> TraceConfig:
    if not isinstance(value, list) or any(kind not in ("trace", "stateDiff") for kind in value):
        raise invalid_params(f'invalid {where}: want a list of trace types ("trace", "stateDiff"); for opcodes, use debug_traceTransaction')
    return TraceConfig("parity", omits_frames="trace" not in value, diff_mode="stateDiff" in value)


def _filter(value: object, where: str) -> TraceFilter:
    fields = parse_object(value, where, "a filter object")
    check_fields(fields, ("fromBlock", "toBlock", "fromAddress", "toAddress", "after", "count", "mode"), where)

    def height(name: str, default: str) -> int | str:
        return default if fields.get(name) is None else parse_number_or_tag(fields[name], f"{where}, field {name}")

    def addresses(name: str) -> tuple[bytes, ...]:
        listed = [] if fields.get(name) is None else fields[name]
        if not isinstance(listed, list) or len(listed) > LOGS_ADDRESSES_MAX:
            raise invalid_params(f"invalid {where}, field {name}: want an array of at most {LOGS_ADDRESSES_MAX} addresses")
        return tuple(parse_address(address, f"{where}, field {name}") for address in listed)

    after, count = (None if fields.get(name) is None else _number(fields[name], f"{where}, field {name}") for name in ("after", "count"))
    if fields.get("mode") not in (None, "union", "intersection"):
        raise invalid_params(f'invalid {where}, field mode: want "union" or "intersection"')
    return TraceFilter(
        first=height("fromBlock", "earliest"),
        last=height("toBlock", "latest"),
        senders=addresses("fromAddress"),
        receivers=addresses("toAddress"),
        is_intersection=fields.get("mode") == "intersection",
        after=after or 0,
        count=count,
    )


async def _traced(context: Context, request: ClientCall[Any]) -> object:
    traces = await context.execute(request)
    return None if traces is None else msgspec.Raw(traces)


@shard_method("trace_transaction(hash) -> array|null", cost=Cost.QUEUED)
async def transaction(context: Context, arguments: list[object]) -> object:
    """Call frames of a transaction or a delivered message, as a flat list."""
    return await _traced(context, calls.TransactionFrames(parse_hash(arguments[0], "argument 0")))


@shard_method("trace_block(block) -> array|null", cost=Cost.QUEUED)
async def block(context: Context, arguments: list[object]) -> object:
    """Call frames of all transactions of a block."""
    return await _traced(context, calls.BlockFrames(_block(arguments[0], "argument 0")))


@shard_method("trace_filter(filter) -> array", cost=Cost.QUEUED)
async def search(context: Context, arguments: list[object]) -> object:
    """Call frames in a range of blocks."""
    return await _traced(context, calls.SearchFrames(_filter(arguments[0], "argument 0")))


@shard_method("trace_call(call, traceTypes, block?) -> object", cost=Cost.QUEUED)
async def call(context: Context, arguments: list[object]) -> object:
    """Output, call frames and state changes of a simulated call."""
    config = _config(arguments[1], "argument 1")
    parse_block(arguments[2], "argument 2")  # `parse_call_at` would name another position in its error.
    selector, request, next_block = await parse_call_at(context, arguments[0], arguments[2], None, None)
    return await _traced(context, calls.TraceCall(selector, request, config, next_block))


@shard_method("trace_replayTransaction(hash, traceTypes) -> object|null", cost=Cost.QUEUED)
async def replay_transaction(context: Context, arguments: list[object]) -> object:
    """Output, call frames and state changes of mined transactions."""
    return await _traced(context, calls.TraceTransaction(parse_hash(arguments[0], "argument 0"), _config(arguments[1], "argument 1")))


@shard_method("trace_replayBlockTransactions(block, traceTypes) -> array|null", cost=Cost.QUEUED)
async def replay_block(context: Context, arguments: list[object]) -> object:
    """Output, call frames and state changes of mined transactions."""
    return await _traced(context, calls.ReplayBlock(_block(arguments[0], "argument 0"), _config(arguments[1], "argument 1")))
