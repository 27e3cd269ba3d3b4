"""Additional development methods that anvil and Hardhat clients call, for rollbacks, the clock, the pool and logging."""

from __future__ import annotations

from node.rpc.context import Context
from node.rpc.declarations import dev_method
from node.rpc.errors import invalid_params
from node.rpc.methods.dev import mining
from node.rpc.methods.dev.control_helpers import controls_of, parse_number, parse_optional
from node.rpc.methods.eth import blocks
from node.rpc.params.forms import parse_address, parse_bool

MILLISECONDS_FROM = 10**12
"""anvil_setTime reads an argument of at least this value as milliseconds. In seconds, it would be after the year 9999."""
DETAILED_BLOCKS_MAX = 1000
"""Maximum number of blocks that evm_mine_detailed mines and returns."""


@dev_method("anvil_rollback(depth?) -> null")
async def roll_back(context: Context, arguments: list[object]) -> object:
    """Undoes the shard's last `depth` blocks (default 1). Only in `shardnet dev`."""
    depth = parse_optional(arguments[0], "argument 0", 1)
    controls = controls_of(context)
    if depth:
        await controls.roll_back(context.chain, depth)
    return None


@dev_method("evm_mine_detailed(timestamp?) -> array", aliases="anvil_mine_detailed")
async def mine_detailed(context: Context, arguments: list[object]) -> object:
    """As `evm_mine`, but returns the blocks with their transactions."""
    count = parse_optional(arguments[0].get("blocks") if isinstance(arguments[0], dict) else None, "argument 0, field blocks", 1)
    if count > DETAILED_BLOCKS_MAX:
        raise invalid_params(f"invalid argument 0: the block count exceeds the limit of {DETAILED_BLOCKS_MAX}; to mine more, use evm_mine")
    last = await mining.mine_at(context, arguments[0])
    async with context.call_gate.passed():
        return [await blocks.get_block_by_number(context, [hex(number), True]) for number in range(last - count + 1, last + 1)]


@dev_method("anvil_setTime(timestamp) -> integer", aliases="evm_setTime")
async def set_time(context: Context, arguments: list[object]) -> object:
    """Sets the clock to a Unix time, given in seconds or milliseconds, and returns how many seconds it moved forward."""
    given = parse_number(arguments[0], "argument 0")
    return await controls_of(context).set_time(context.chain, given // 1000 if given >= MILLISECONDS_FROM else given)


@dev_method("anvil_setBlockTimestampInterval(seconds) -> null")
async def set_timestamp_interval(context: Context, arguments: list[object]) -> object:
    """Makes each block's timestamp exactly `seconds` later than its parent's. Only in `shardnet dev`."""
    await controls_of(context).set_timestamp_interval(parse_number(arguments[0], "argument 0"))
    return None


@dev_method("hardhat_setBlockTimestampInterval(interval) -> boolean")
async def set_timestamp_interval_ms(context: Context, arguments: list[object]) -> object:
    """Like `anvil_setBlockTimestampInterval`, but takes the interval in milliseconds, and rounds it down to whole seconds."""
    seconds = parse_number(arguments[0], "argument 0") // 1000
    await controls_of(context).set_timestamp_interval(seconds)
    return True


@dev_method("anvil_removeBlockTimestampInterval() -> boolean", aliases="hardhat_removeBlockTimestampInterval")
async def remove_timestamp_interval(context: Context, arguments: list[object]) -> object:
    """Makes block timestamps follow the clock again. Returns `false` if no fixed interval was set."""
    return await controls_of(context).set_timestamp_interval(None)


@dev_method("anvil_addBalance(address, amount) -> null")
async def add_balance(context: Context, arguments: list[object]) -> object:
    """Adds an amount in wei to the balance of an account."""
    address = parse_address(arguments[0], "argument 0")
    wei = parse_number(arguments[1], "argument 1", 256)
    await controls_of(context).add_balance(context.chain, address, wei)
    return None


@dev_method("anvil_dropAllTransactions() -> null", aliases="hardhat_dropAllTransactions")
async def drop_all(context: Context, arguments: list[object]) -> object:
    """Empties the shard's pool."""
    await controls_of(context).drop_transactions(context.chain, None)
    return None


@dev_method("anvil_removePoolTransactions(address) -> null")
async def drop_of_sender(context: Context, arguments: list[object]) -> object:
    """Removes an account's transactions from the pool."""
    await controls_of(context).drop_transactions(context.chain, parse_address(arguments[0], "argument 0"))
    return None


@dev_method("anvil_setLoggingEnabled(enabled) -> null", is_control=False)
async def set_logging(context: Context, arguments: list[object]) -> object:
    """Pauses or resumes the console output of `shardnet dev`."""
    controls_of(context).set_logging(parse_bool(arguments[0], "argument 0"))
    return None


@dev_method("hardhat_setLoggingEnabled(enabled) -> boolean", is_control=False)
async def set_logging_for_hardhat(context: Context, arguments: list[object]) -> object:
    """Pauses or resumes the console output of `shardnet dev`."""
    await set_logging(context, arguments)
    return True


@dev_method("anvil_setMinGasPrice(amount) -> null", is_control=False, aliases="hardhat_setMinGasPrice")
async def set_min_gas_price(context: Context, arguments: list[object]) -> object:
    """Always fails, because blocks have a base fee. anvil and Hardhat also fail in that case."""
    controls_of(context)
    raise invalid_params("anvil_setMinGasPrice is not supported when EIP-1559 is active: use anvil_setNextBlockBaseFeePerGas")


@dev_method("anvil_enableTraces() -> null", is_control=False)
async def enable_traces(context: Context, arguments: list[object]) -> object:
    """Does nothing, because traces are always available."""
    controls_of(context)
    return None


@dev_method("hardhat_addCompilationResult(version, input, output) -> boolean", is_control=False)
async def add_compilation_result(context: Context, arguments: list[object]) -> object:
    """Does nothing, because `shardnet dev` reads the project's compiled artifacts itself."""
    controls_of(context)
    return True
