"""The debug_trace* methods, in the formats of geth's tracers (docs/reference/json-rpc.md#debug_tracetransaction)."""

from __future__ import annotations

import msgspec

from node.executors.requests.calls import TraceBlock, TraceCall, TraceTransaction
from node.rpc.context import Context
from node.rpc.declarations import Cost, shard_method
from node.rpc.dialects import DIALECT, Dialect
from node.rpc.errors import NotFound, invalid_params, require_block
from node.rpc.limits import DEV_TRACE_BYTES_MAX
from node.rpc.methods.dev.hardhat import is_hardhat_before
from node.rpc.params.block_overrides import parse_block_override
from node.rpc.params.forms import check_fields, parse_bool, parse_hash, parse_number_or_tag, parse_options, parse_quantity
from node.rpc.pending import parse_call_at
from shard.views import TRACE_BYTES_MAX, BlockSelector, StepFormat, TraceConfig

TRACERS = ("callTracer", "prestateTracer", "erc7562Tracer", "noopTracer")
_OPTIONS = ("tracer", "tracerConfig", "limit", "disableStack", "disableStorage", "enableMemory", "enableReturnData")
_OPPOSITES = ("disableMemory", "disableReturnData")
"""Former names of geth's options, which Hardhat and anvil still take."""
_TRACER_OPTIONS = ("onlyTopCall", "withLog", "diffMode", "disableCode", "disableStorage", "ignoredOpcodes")
_HARMLESS = ("timeout", "reexec", "debug", "fullStorage", "stepsTracing", "stackTopItemsSize")
"""Options that clients send, and that cannot change a trace. Most tell a node how to work, not what to report."""
_STEPS_MAX = 2**53
OPCODES_MAX = 256
_HARDHAT_LIKE_ANVIL = (3, 1, 11)
"""The first version of Hardhat whose struct logs have anvil's format."""


def _step_format(context: Context) -> StepFormat:
    """Return the format of struct logs that the client expects. A node uses geth's, because a peer may serve the call."""
    if not context.is_dev or DIALECT.get() is Dialect.GETH:
        return "geth"
    return "hardhat2" if is_hardhat_before(_HARDHAT_LIKE_ANVIL) else "anvil"


def _parse_trace_options(value: object, where: str) -> dict[str, object]:
    """Return the options that are not null. Go programs send geth's own struct, whose names start with a capital letter."""
    options = parse_options(value, where)
    for name in list(options):
        if (proper := name[:1].lower() + name[1:]) not in options:
            options[proper] = options.pop(name)
    return options


def parse_config(context: Context, value: object, where: str, further: tuple[str, ...] = ()) -> TraceConfig:
    """Parse a geth trace configuration. Reject unknown fields, except the `further` ones that the caller reads."""
    options = _parse_trace_options(value, where)
    if "txIndex" in options:
        raise invalid_params(f"invalid {where}, field txIndex: not supported, so trace on a block's final state, with stateOverrides")
    check_fields(options, (*_OPTIONS, *_OPPOSITES, *further), where, _HARMLESS)
    tracer = "" if options.get("tracer") is None else options["tracer"]
    if not isinstance(tracer, str) or tracer not in ("", *TRACERS):
        javascript_hint = "; JavaScript tracers are not supported, but bundlers can use erc7562Tracer" if "{" in str(tracer) else ""
        raise invalid_params(f"invalid {where}, field tracer: want one of {', '.join(TRACERS)}, or omit it to log opcodes{javascript_hint}")
    inner = parse_options(options.get("tracerConfig"), f"{where}, field tracerConfig")
    check_fields(inner, _TRACER_OPTIONS if tracer else (), f"{where}, field tracerConfig", _HARMLESS)
    limit = options.get("limit") or 0
    if not isinstance(limit, int) or isinstance(limit, bool) or not 0 <= limit < _STEPS_MAX:
        raise invalid_params(f"invalid {where}, field limit: want the maximum number of opcodes to log, as an integer")

    def flag(source: dict[str, object], name: str) -> bool:
        return parse_bool(source.get(name), f"{where}, field {name}")

    step_format = _step_format(context)

    def is_enabled(field: str, *, default: bool = False) -> bool:
        """Return the option `enable<field>`. If it is missing, read its opposite, `disable<field>`."""
        if options.get(f"enable{field}") is None:
            return default if options.get(f"disable{field}") is None else not flag(options, f"disable{field}")
        return flag(options, f"enable{field}")

    return TraceConfig(
        tracer=str(tracer),
        only_top_call=flag(inner, "onlyTopCall"),
        with_log=flag(inner, "withLog"),
        diff_mode=flag(inner, "diffMode"),
        disable_code=flag(inner, "disableCode"),
        disable_storage=flag(inner if tracer else options, "disableStorage"),
        disable_stack=flag(options, "disableStack"),
        enable_memory=is_enabled("Memory", default=step_format == "hardhat2"),
        enable_return_data=is_enabled("ReturnData"),
        limit=limit,
        ignored_opcodes=_opcodes(inner.get("ignoredOpcodes"), f"{where}, field ignoredOpcodes"),
        step_format=step_format,
        bytes_max=DEV_TRACE_BYTES_MAX if context.is_dev else TRACE_BYTES_MAX,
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
    config = parse_config(context, arguments[1], "argument 1")
    trace = await context.execute(TraceTransaction(transaction_hash, config))
    if trace is None:
        raise NotFound("transaction not found")
    return msgspec.Raw(trace)


@shard_method("debug_traceCall(call, block?, config?) -> object", cost=Cost.QUEUED)
async def trace_call(context: Context, arguments: list[object]) -> object:
    """Trace of a simulated call."""
    config = parse_config(context, arguments[2], "argument 2", ("stateOverrides", "blockOverrides"))
    options = _parse_trace_options(arguments[2], "argument 2")
    block = parse_block_override(options.get("blockOverrides"), "argument 2, field blockOverrides")
    selector, request, next_block = await parse_call_at(context, arguments[0], arguments[1], options.get("stateOverrides"), block)
    return msgspec.Raw(await context.execute(TraceCall(selector, request, config, next_block)))


async def _block(context: Context, selector: BlockSelector, config: object) -> object:
    return msgspec.Raw(require_block(await context.execute(TraceBlock(selector, parse_config(context, config, "argument 1")))))


@shard_method("debug_traceBlockByNumber(numberOrTag, config?) -> array", cost=Cost.QUEUED)
async def trace_block_by_number(context: Context, arguments: list[object]) -> object:
    """Traces of all transactions of a block."""
    return await _block(context, parse_number_or_tag(arguments[0], "argument 0"), arguments[1])


@shard_method("debug_traceBlockByHash(hash, config?) -> array", cost=Cost.QUEUED)
async def trace_block_by_hash(context: Context, arguments: list[object]) -> object:
    """Traces of all transactions of a block."""
    return await _block(context, parse_hash(arguments[0], "argument 0"), arguments[1])
