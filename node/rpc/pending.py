"""Calls and state reads at the block tag `pending` (docs/reference/json-rpc.md#the-next-block)."""

from __future__ import annotations

from node.executors.requests.calls import PendingBlock, PendingCode
from node.executors.requests.reads import Block, Code, Header, Outline
from node.rpc.context import Context
from node.rpc.errors import require_block
from node.rpc.params.calls import parse_call, parse_call_object, parse_numbers
from node.rpc.params.forms import parse_block, parse_number_or_tag
from primitives.headers import ShardHeader
from shard.views import BlockOutline, BlockOverride, BlockSelector, BlockView, CallRequest, NextBlock, small


def is_pending(argument: object) -> bool:
    """Return whether a block parameter is the tag `pending`, alone or in an EIP-1898 object."""
    return argument == "pending" or (isinstance(argument, dict) and argument.get("blockNumber") == "pending")


def next_block(context: Context, sender: bytes | None = None, nonce: int | None = None) -> NextBlock:
    """Preview the shard's next block from the pool. Leave out the transactions of `sender` that have `nonce` or a higher one."""
    block = context.shard().next_block(sender, nonce)
    if block.is_partial:
        context.observe.limit_hit("pending_transactions_max")
    return block


def next_block_to_read(context: Context, argument: object) -> NextBlock | None:
    """Return a preview of the next block if the client asked for `pending` and the pool has executable transactions.

    Otherwise return None, which tells the caller to read a stored block.
    """
    block = next_block(context) if is_pending(argument) else None
    return block if block is not None and block.transactions else None


async def parse_call_at(
    context: Context, call: object, at: object, overrides: object, block: BlockOverride | None
) -> tuple[BlockSelector, CallRequest, NextBlock | None]:
    """Parse the arguments of a method such as `eth_call`. `at` is the block parameter; `overrides` and `block` override state and header.

    Return (block selector, call, preview of the next block). The preview is None unless the call runs on the `pending` block.
    """
    heads = context.shard().heads()
    request = parse_call(call, "argument 0", context.chain_id, heads.next_base_fee if is_pending(at) else heads.base_fee, overrides, block)
    selector = parse_block(at, "argument 1")
    if not is_pending(at):
        if selector != "latest" and small(request.gas_price) and (header := await context.shard().request(Header(selector))) is not None:
            # The price of a call with EIP-1559 fees depends on the base fee of its own block.
            request = parse_call(call, "argument 0", context.chain_id, ShardHeader.decode(header).base_fee_per_gas, overrides, block)
        return selector, request, None
    nonce = parse_numbers(parse_call_object(call, "argument 0"), "argument 0").get("nonce")
    return selector, request, next_block(context, request.sender, nonce)


async def read_code(context: Context, address: bytes, selector: BlockSelector, argument: object) -> bytes:
    """Return an account's code at the requested block, which may be `pending`."""
    if (block := next_block_to_read(context, argument)) is not None:
        return await context.execute(PendingCode(block, address))
    return require_block(await context.shard().request(Code(selector, address)))


async def read_block(context: Context, argument: object) -> BlockView | None:
    """Return a block by number or tag. `pending` means the next block on a development chain, and otherwise the latest."""
    if argument == "pending" and context.backend.genesis.parameters.developer_controls:
        with context.execution():
            return await context.shard().request(PendingBlock(next_block(context)))
    return await context.shard().request(Block(parse_number_or_tag(argument, "argument 0")))


async def read_outline(context: Context, argument: object) -> BlockOutline | None:
    """Return the block that `read_block` would, with only the hashes of its transactions."""
    if argument == "pending":
        view = await read_block(context, argument)
        return None if view is None else view.outline()
    return await context.shard().request(Outline(parse_number_or_tag(argument, "argument 0")))
