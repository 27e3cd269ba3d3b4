"""The debug_getRaw* methods: encoded headers, blocks, receipts and transactions. An unknown item gives null."""

from __future__ import annotations

import trio

from node.executors.requests.reads import Block, BlockReceipts, Header
from node.rpc.context import Context
from node.rpc.declarations import Cost, shard_method
from node.rpc.limits import ITEMS_PER_TURN
from node.rpc.params.forms import data, parse_block
from node.rpc.render import transaction_type
from shard.engine.encoding import encode_receipt
from shard.transactions.rlp import encode_list, encode_text
from shard.views import BlockView, Log, ReceiptView


@shard_method("debug_getRawHeader(block) -> string|null")
async def raw_header(context: Context, arguments: list[object]) -> object:
    """Block header as RLP."""
    header = await context.shard().request(Header(parse_block(arguments[0], "argument 0")))
    return None if header is None else data(header)


def _block_of(view: BlockView) -> bytes:
    # no uncles, no withdrawals
    transactions = [encode_text(t.raw) if transaction_type(t.raw) else t.raw for t in view.transactions]
    return encode_list(view.header + encode_list(b"".join(transactions)) + encode_list(b"") + encode_list(b""))


@shard_method("debug_getRawBlock(block) -> string|null", cost=Cost.HEAVY)
async def raw_block(context: Context, arguments: list[object]) -> object:
    """Block as RLP."""
    view = await context.shard().request(Block(parse_block(arguments[0], "argument 0")))
    return None if view is None else data(_block_of(view))


def _receipt_of(view: ReceiptView) -> bytes:
    logs = [Log(log.address, log.topics, log.data) for log in view.logs]
    return encode_receipt(transaction_type(view.transaction.raw), view.status, view.cumulative_gas_used, view.logs_bloom, logs)


@shard_method("debug_getRawReceipts(block) -> array|null", cost=Cost.HEAVY)
async def raw_receipts(context: Context, arguments: list[object]) -> object:
    """Receipts as encoded in the receipts trie."""
    views = await context.shard().request(BlockReceipts(parse_block(arguments[0], "argument 0")))
    if views is None:
        return None
    receipts: list[str] = []
    for start in range(0, len(views), ITEMS_PER_TURN):
        receipts.extend(data(_receipt_of(view)) for view in views[start : start + ITEMS_PER_TURN])
        await trio.lowlevel.checkpoint()
    return receipts
