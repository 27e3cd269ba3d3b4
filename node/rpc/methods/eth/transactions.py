"""The eth_* methods that look up transactions and receipts by hash, position or nonce. An unknown item gives null."""

from __future__ import annotations

from node.executors.requests.calls import SentBy
from node.executors.requests.reads import BlockReceipts, TransactionAt
from node.rpc.context import Context
from node.rpc.declarations import Cost, shard_method
from node.rpc.limits import INDEX_BITS
from node.rpc.methods.dev.control_helpers import parse_number
from node.rpc.params.forms import data, parse_address, parse_block, parse_hash, parse_number_or_tag, parse_quantity
from node.rpc.pending import read_block
from node.rpc.render import render_pooled, render_receipt, render_receipts, render_transaction
from shard.views import BlockSelector, TransactionView


@shard_method("eth_getRawTransactionByHash(hash) -> string|null")
@shard_method("debug_getRawTransaction(hash) -> string|null")
async def raw_transaction(context: Context, arguments: list[object]) -> object:
    """Signed bytes of a transaction, whether it is mined or still in the pool."""
    transaction_hash = parse_hash(arguments[0], "argument 0")
    shard = context.shard()
    # A rollback may return it to the pool during the lookup in the blocks.
    pooled = shard.pooled_transaction
    found = await pooled(transaction_hash) or await shard.transaction(transaction_hash) or await pooled(transaction_hash)
    return None if found is None else data(found.raw)


@shard_method("eth_getTransactionByHash(hash) -> object|null")
async def get_transaction_by_hash(context: Context, arguments: list[object]) -> object:
    """Transaction with the given hash. Its block fields are null while it is still in the pool."""
    transaction_hash = parse_hash(arguments[0], "argument 0")
    shard = context.shard()
    view = await shard.transaction(transaction_hash)
    if view is None:
        pooled = await shard.pooled_transaction(transaction_hash)
        if pooled is not None:
            return render_pooled(pooled)
        # It may have moved from the pool into a block between the two lookups.
        view = await shard.transaction(transaction_hash)
    return None if view is None else render_transaction(view, context.deliveries)


@shard_method("eth_getTransactionBySenderAndNonce(address, nonce) -> object|null", cost=Cost.QUEUED)
async def by_sender_and_nonce(context: Context, arguments: list[object]) -> object:
    """Transaction of a sender with this nonce, whether it is mined or still in the pool."""
    sender = parse_address(arguments[0], "argument 0")
    nonce = parse_number(arguments[1], "argument 1")
    # The pool is read first, because a transaction may move into a block during the search.
    pool = context.shard().pool_content(sender)
    pooled = pool.pending.get(sender, {}).get(nonce) or pool.queued.get(sender, {}).get(nonce)
    mined = await context.execute(SentBy(sender, nonce))
    view = None if mined is None else await context.shard().transaction(mined)
    if view is not None:
        return render_transaction(view, context.deliveries)
    return None if pooled is None else render_pooled(pooled)


async def _at(context: Context, selector: BlockSelector, index: object) -> TransactionView | None:
    return await context.shard().request(TransactionAt(selector, parse_quantity(index, "argument 1", INDEX_BITS)))


async def _at_number(context: Context, block: object, index: object) -> TransactionView | None:
    if block != "pending":
        return await _at(context, parse_number_or_tag(block, "argument 0"), index)
    position = parse_quantity(index, "argument 1", INDEX_BITS)
    view = await read_block(context, block)
    return view.transactions[position] if view is not None and position < len(view.transactions) else None


@shard_method("eth_getTransactionByBlockNumberAndIndex(numberOrTag, index) -> object|null")
async def by_number_and_index(context: Context, arguments: list[object]) -> object:
    """Transaction at a position in a block."""
    view = await _at_number(context, arguments[0], arguments[1])
    return None if view is None else render_transaction(view, context.deliveries)


@shard_method("eth_getTransactionByBlockHashAndIndex(hash, index) -> object|null")
async def by_hash_and_index(context: Context, arguments: list[object]) -> object:
    """Transaction at a position in a block."""
    view = await _at(context, parse_hash(arguments[0], "argument 0"), arguments[1])
    return None if view is None else render_transaction(view, context.deliveries)


@shard_method("eth_getRawTransactionByBlockNumberAndIndex(numberOrTag, index) -> string|null")
async def raw_by_number_and_index(context: Context, arguments: list[object]) -> object:
    """Signed bytes of the transaction at a position."""
    view = await _at_number(context, arguments[0], arguments[1])
    return None if view is None else data(view.raw)


@shard_method("eth_getRawTransactionByBlockHashAndIndex(hash, index) -> string|null")
async def raw_by_hash_and_index(context: Context, arguments: list[object]) -> object:
    """Signed bytes of the transaction at a position."""
    view = await _at(context, parse_hash(arguments[0], "argument 0"), arguments[1])
    return None if view is None else data(view.raw)


@shard_method("eth_getTransactionReceipt(hash) -> object|null")
async def get_transaction_receipt(context: Context, arguments: list[object]) -> object:
    """Receipt of a transaction."""
    view = await context.shard().receipt(parse_hash(arguments[0], "argument 0"))
    return None if view is None else await render_receipt(view)


@shard_method("eth_getBlockReceipts(block) -> array|null")
async def get_block_receipts(context: Context, arguments: list[object]) -> object:
    """Receipts of all transactions of a block, in order."""
    views = await context.shard().request(BlockReceipts(parse_block(arguments[0], "argument 0")))
    return None if views is None else await render_receipts(views)
