"""The debug_trace* methods, in the formats of geth's tracers (docs/reference/json-rpc.md#debug_tracetransaction)."""

from __future__ import annotations

import msgspec

from node.executors.requests.calls import TraceBlock, TraceCall, TraceTransaction
from node.rpc.context import Context
from node.rpc.declarations import Cost, shard_method
from node.rpc.errors import NotFound, invalid_params, require_block
from node.rpc.params.block_overrides import parse_block_override
from node.rpc.params.forms import parse_bool, parse_hash, parse_number_or_tag, parse_options, parse_quantity
from node.rpc.pending import parse_call_at
from shard.views import BlockSelector, TraceConfig

TRACERS = ("callTracer", "prestateTracer", "erc7562Tracer")
_STEPS_MAX = 2**53
OPCODES_MAX = 256


def parse_config(value: object, where: str) -> TraceConfig:
    """Parse a geth trace configuration. Unknown fields are ignored, as in geth."""
    options = parse_options(value, where)
    tracer = "" if options.get("tracer") is None else options["tracer"]
    if not isinstance(tracer, str) or tracer not in ("", *TRACERS):
        javascript_hint = "; JavaScript tracers are not supported, but bundlers can use erc7562Tracer" if "{" in str(tracer) else ""
        raise invalid_params(f"invalid {where}, field tracer: want one of {', '.join(TRACERS)}, or omit it to log opcodes{javascript_hint}")
    inner = parse_options(options.get("tracerConfig"), f"{where}, field tracerConfig")
    limit = options.get("limit") or 0
    if not isinstance(limit, int) or isinstance(limit, bool) or not 0 <= limit < _STEPS_MAX:
        raise invalid_params(f"invalid {where}, field limit: want the maximum number of opcodes to log, as an integer")

    def flag(source: dict[str, object], name: str) -> bool:
        return parse_bool(source.get(name), f"{where}, field {name}")

    return TraceConfig(
        tracer=str(tracer),
        only_top_call=flag(inner, "onlyTopCall"),
        with_log=flag(inner, "withLog"),
        diff_mode=flag(inner, "diffMode"),
        disable_code=flag(inner, "disableCode"),
        disable_storage=flag(inner if tracer else options, "disableStorage"),
        disable_stack=flag(options, "disableStack"),
        enable_memory=flag(options, "enableMemory"),
        enable_return_data=flag(options, "enableReturnData"),
        limit=limit,
        ignored_opcodes=_opcodes(inner.get("ignoredOpcodes"), f"{where}, field ignoredOpcodes"),
    )


def _opcodes(value: object, where: str) -> tuple[int, ...] | None:
    if value is None:
        return None
    if not isinstance(value, list) or len(value) > OPCODES_MAX:
        raise invalid_params(f"invalid {where}: want an array of at most {OPCODES_MAX} opcodes")
    return tuple(parse_quantity(code, where, 8) for code in value)


@shard_method("debug_traceTransaction(hash, config?) -> object", cost=Cost.QUEUED)
async def trace_transaction(context: Context, arguments: list[object]) -> object:
    """Trace of a transaction or a delivered message."""
    transaction_hash = parse_hash(arguments[0], "argument 0")
    config = parse_config(arguments[1], "argument 1")
    trace = await context.execute(TraceTransaction(transaction_hash, config))
    if trace is None:
        raise NotFound("transaction not found")
    return msgspec.Raw(trace)


@shard_method("debug_traceCall(call, block?, config?) -> object", cost=Cost.QUEUED)
async def trace_call(context: Context, arguments: list[object]) -> object:
    """Trace of a simulated call."""
    config = parse_config(arguments[2], "argument 2")
    options = parse_options(arguments[2], "argument 2")
    block = parse_block_override(options.get("blockOverrides"), "argument 2, field blockOverrides")
    selector, request, next_block = await parse_call_at(context, arguments[0], arguments[1], options.get("stateOverrides"), block)
    return msgspec.Raw(await context.execute(TraceCall(selector, request, config, next_block)))


async def _block(context: Context, selector: BlockSelector, config: object) -> object:
    return msgspec.Raw(require_block(await context.execute(TraceBlock(selector, parse_config(config, "argument 1")))))


@shard_method("debug_traceBlockByNumber(numberOrTag, config?) -> array", cost=Cost.QUEUED)
async def trace_block_by_number(context: Context, arguments: list[object]) -> object:
    """Traces of all transactions of a block."""
    return await _block(context, parse_number_or_tag(arguments[0], "argument 0"), arguments[1])


@shard_method("debug_traceBlockByHash(hash, config?) -> array", cost=Cost.QUEUED)
async def trace_block_by_hash(context: Context, arguments: list[object]) -> object:
    """Traces of all transactions of a block."""
    return await _block(context, parse_hash(arguments[0], "argument 0"), arguments[1])
