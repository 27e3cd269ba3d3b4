"""The eth_* methods for blocks and logs. An unknown block gives null."""

from __future__ import annotations

from node.executors.requests.calls import Logs
from node.executors.requests.reads import Block, Outline
from node.rpc.context import Context
from node.rpc.declarations import Cost, shard_method
from node.rpc.limits import INDEX_BITS
from node.rpc.params.forms import parse_bool, parse_filter, parse_hash, parse_number_or_tag, parse_quantity
from node.rpc.pending import read_block, read_outline
from node.rpc.render import Json, render_block, render_header, render_logs, render_outline
from primitives.evm.opcodes import Op
from primitives.headers import ShardHeader
from shard.views import BlockOutline, BlockView


async def _whole(context: Context, view: BlockView | None) -> object:
    return None if view is None else _with_slot(context, view, await render_block(view, context.deliveries))


def _with_hashes(context: Context, outline: BlockOutline | None, full: object) -> object:
    """Render a block for a call whose argument `full` is not true. Raise `RpcError` unless it is false or absent."""
    parse_bool(full, "argument 1")
    return None if outline is None else _with_slot(context, outline, render_outline(outline))


def _with_slot(context: Context, block: BlockView | BlockOutline, fields: Json) -> Json:
    """Add the result of SLOTNUM to the `fields` of a block that follows Amsterdam. A fork of this chain recognizes Amsterdam by it.

    The field is not Ethereum's `slotNumber`, because clients would include that in the header when they compute its hash.
    """
    chain = context.chain_config
    header = ShardHeader.decode(block.header)
    if Op.SLOTNUM not in chain.fork_at(header.timestamp, header.version).instructions:
        return fields
    return fields | {"evmSlotNumber": hex(chain.slot_number(header.number))}


@shard_method("eth_getBlockByNumber(numberOrTag, full?) -> object|null")
async def get_block_by_number(context: Context, arguments: list[object]) -> object:
    """Block with transaction hashes, or with transactions if `full`."""
    if arguments[1] is True:
        return await _whole(context, await read_block(context, arguments[0]))
    return _with_hashes(context, await read_outline(context, arguments[0]), arguments[1])


@shard_method("eth_getBlockByHash(hash, full?) -> object|null")
async def get_block_by_hash(context: Context, arguments: list[object]) -> object:
    """Block with transaction hashes, or with transactions if `full`."""
    if arguments[1] is True:
        return await _whole(context, await context.shard().request(Block(parse_hash(arguments[0], "argument 0"))))
    return _with_hashes(context, await _by_hash(context, arguments[0]), arguments[1])


@shard_method("eth_getHeaderByNumber(numberOrTag) -> object|null")
async def get_header_by_number(context: Context, arguments: list[object]) -> object:
    """Header of a block; null for `pending`."""
    return None if arguments[0] == "pending" else _header(await read_outline(context, arguments[0]))


@shard_method("eth_getHeaderByHash(hash) -> object|null")
async def get_header_by_hash(context: Context, arguments: list[object]) -> object:
    """Header of a block."""
    return _header(await _by_hash(context, arguments[0]))


def _header(outline: BlockOutline | None) -> Json | None:
    return None if outline is None else render_header(outline.hash, ShardHeader.decode(outline.header))


async def _by_hash(context: Context, argument: object) -> BlockOutline | None:
    return await context.shard().request(Outline(parse_hash(argument, "argument 0")))


@shard_method("eth_getBlockTransactionCountByNumber(numberOrTag) -> string|null")
async def count_by_number(context: Context, arguments: list[object]) -> object:
    """Number of transactions in a block."""
    outline = await read_outline(context, arguments[0])
    return None if outline is None else hex(len(outline.transaction_hashes))


@shard_method("eth_getBlockTransactionCountByHash(hash) -> string|null")
async def count_by_hash(context: Context, arguments: list[object]) -> object:
    """Number of transactions in a block."""
    outline = await _by_hash(context, arguments[0])
    return None if outline is None else hex(len(outline.transaction_hashes))


@shard_method("eth_getUncleCountByBlockNumber(numberOrTag) -> string|null")
async def uncle_count_by_number(context: Context, arguments: list[object]) -> object:
    """0, because there are no uncles."""
    return None if await read_outline(context, arguments[0]) is None else hex(0)


@shard_method("eth_getUncleCountByBlockHash(hash) -> string|null")
async def uncle_count_by_hash(context: Context, arguments: list[object]) -> object:
    """0, because there are no uncles."""
    return None if await _by_hash(context, arguments[0]) is None else hex(0)


@shard_method("eth_getUncleByBlockNumberAndIndex(numberOrTag, index) -> null")
async def uncle_by_number(context: Context, arguments: list[object]) -> object:
    """Always null."""
    parse_number_or_tag(arguments[0], "argument 0")
    parse_quantity(arguments[1], "argument 1", INDEX_BITS)
    return None


@shard_method("eth_getUncleByBlockHashAndIndex(hash, index) -> null")
async def uncle_by_hash(context: Context, arguments: list[object]) -> object:
    """Always null."""
    parse_hash(arguments[0], "argument 0")
    parse_quantity(arguments[1], "argument 1", INDEX_BITS)
    return None


@shard_method("eth_getLogs(filter) -> array", cost=Cost.QUEUED)
async def get_logs(context: Context, arguments: list[object]) -> object:
    """Logs that match a filter, oldest first."""
    return await render_logs(await context.shard().request(Logs(parse_filter(arguments[0], "argument 0"))))
