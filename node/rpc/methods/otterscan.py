"""The ots_* methods and erigon_getHeaderByNumber, which the Otterscan explorer needs (API level 8)."""

from __future__ import annotations

from collections.abc import Sequence

import msgspec

from node.backend.turns import take_turn
from node.executors.requests.calls import Creator, Search, SentBy, TraceTransaction
from node.executors.requests.reads import BlockReceipts, Header, Outline, ReceiptsAt
from node.rpc.context import Context
from node.rpc.declarations import Cost, shard_method
from node.rpc.errors import invalid_params
from node.rpc.limits import HEAVY_CALL_COST, ITEMS_PER_TURN, OTS_PAGE_MAX
from node.rpc.params.forms import data, parse_address, parse_block, parse_hash, parse_number_or_tag, parse_quantity
from node.rpc.pending import read_code
from node.rpc.render import Json, render_header, render_outline, render_receipt, render_transaction
from primitives.headers import ShardHeader
from shard.views import BlockOutline, BlockSelector, ReceiptView, TraceConfig, TransactionView, small

API_LEVEL = 8
SELECTOR_CHARACTERS = 2 + 8
"""Number of hex characters of calldata shown in a block's transaction list: `0x` and the four-byte selector."""
_HEIGHT_BITS = 63


def _number(value: object, where: str) -> int:
    """Parse a JSON number, which Otterscan sends, or a hex quantity."""
    if isinstance(value, int) and not isinstance(value, bool):
        if not 0 <= value < 2**_HEIGHT_BITS:
            raise invalid_params(f"invalid {where}: {value} is out of range, want 0 to 2^{_HEIGHT_BITS} - 1")
        return value
    return parse_quantity(value, where, _HEIGHT_BITS)


def _selector(value: object, where: str) -> BlockSelector:
    return parse_number_or_tag(value, where) if isinstance(value, str) else _number(value, where)


def _page_size(value: object, where: str) -> int:
    size = _number(value, where)
    if not 1 <= size <= OTS_PAGE_MAX:
        raise invalid_params(f"invalid {where}: the page size is {size}, want 1 to {OTS_PAGE_MAX}")
    return size


@shard_method("ots_getApiLevel() -> number")
async def api_level(context: Context, arguments: list[object]) -> object:
    """Always 8."""
    return API_LEVEL


@shard_method("ots_hasCode(address, block?) -> boolean")
async def has_code(context: Context, arguments: list[object]) -> object:
    """Whether an account has code."""
    address = parse_address(arguments[0], "argument 0")
    at = arguments[1]
    selector = _number(at, "argument 1") if isinstance(at, int) else parse_block(at, "argument 1")
    return bool(await read_code(context, address, selector, at))


async def _traced(context: Context, value: object, tracer: str) -> object:
    trace = await context.execute(TraceTransaction(parse_hash(value, "argument 0"), TraceConfig(tracer=tracer)))
    return None if trace is None else msgspec.Raw(trace)


@shard_method("ots_getTransactionError(hash) -> string|null", cost=Cost.QUEUED)
async def transaction_error(context: Context, arguments: list[object]) -> object:
    """Raw output of a failed transaction, `0x` if it succeeded."""
    return await _traced(context, arguments[0], "error")


@shard_method("ots_traceTransaction(hash) -> array|null", cost=Cost.QUEUED)
async def trace_transaction(context: Context, arguments: list[object]) -> object:
    """Call frames of a transaction, with their depth."""
    return await _traced(context, arguments[0], "flat")


@shard_method("ots_getInternalOperations(hash) -> array|null", cost=Cost.QUEUED)
async def internal_operations(context: Context, arguments: list[object]) -> object:
    """Transfers, contract creations and self-destructs in a transaction."""
    return await _traced(context, arguments[0], "internal")


def _summary(outline: BlockOutline) -> Json:
    """Render a block with the number of its transactions, and an empty list of them."""
    block = render_outline(msgspec.structs.replace(outline, transaction_hashes=()))
    return block | {"transactionCount": len(outline.transaction_hashes), "logsBloom": None}


async def _details(context: Context, selector: BlockSelector) -> object:
    shard = context.shard()
    outline = await shard.request(Outline(selector))
    receipts = None if outline is None else await shard.request(BlockReceipts(outline.hash))
    if outline is None or receipts is None:
        return None
    block = _summary(outline)
    del block["transactions"]
    fees = sum(receipt.gas_used * small(receipt.effective_gas_price) for receipt in receipts)
    issuance = {"blockReward": "0x0", "uncleReward": "0x0", "issuance": "0x0"}
    return {"block": block, "issuance": issuance, "totalFees": hex(fees)}


@shard_method("ots_getBlockDetails(numberOrTag) -> object|null", cost=Cost.HEAVY)
async def block_details(context: Context, arguments: list[object]) -> object:
    """Block with its transaction count and total fees instead of its transactions."""
    return await _details(context, _selector(arguments[0], "argument 0"))


@shard_method("ots_getBlockDetailsByHash(hash) -> object|null", cost=Cost.HEAVY)
async def block_details_by_hash(context: Context, arguments: list[object]) -> object:
    """Block with its transaction count and total fees instead of its transactions."""
    return await _details(context, parse_hash(arguments[0], "argument 0"))


def _listed(context: Context, view: TransactionView) -> Json:
    body = render_transaction(view, context.deliveries)
    return body | {"input": str(body["input"])[:SELECTOR_CHARACTERS]}


@shard_method("ots_getBlockTransactions(numberOrTag, page, size) -> object|null", cost=Cost.HEAVY)
async def block_transactions(context: Context, arguments: list[object]) -> object:
    """One page of a block's transactions. Pages count from the end of the block, starting at 0."""
    selector = _selector(arguments[0], "argument 0")
    page = _number(arguments[1], "argument 1")
    size = _page_size(arguments[2], "argument 2")
    shard = context.shard()
    outline = await shard.request(Outline(selector))
    if outline is None:
        return None
    end = max(0, len(outline.transaction_hashes) - page * size)
    receipts = await shard.request(ReceiptsAt(outline.hash, max(0, end - size), end))
    if receipts is None:
        return None
    block = _summary(outline)
    block["transactions"] = [_listed(context, receipt.transaction) for receipt in receipts]
    rendered = [await render_receipt(receipt) | {"logs": None, "logsBloom": None} for receipt in receipts]
    return {"fullblock": block, "receipts": rendered}


async def _found(context: Context, receipts: Sequence[ReceiptView], *, is_first: bool, is_last: bool) -> Json:
    transactions = []
    rendered = []
    # A page never splits a block, so it can have thousands of transactions.
    for count, receipt in enumerate(receipts, 1):
        transactions.append(render_transaction(receipt.transaction, context.deliveries))
        rendered.append(await render_receipt(receipt) | {"timestamp": receipt.transaction.timestamp})
        if count % ITEMS_PER_TURN == 0:
            await take_turn(calls=HEAVY_CALL_COST)
    return {"txs": transactions, "receipts": rendered, "firstPage": is_first, "lastPage": is_last}


@shard_method("ots_searchTransactionsBefore(address, number, size) -> object", cost=Cost.QUEUED)
async def search_before(context: Context, arguments: list[object]) -> object:
    """An account's transactions before block `number`, newest first. If `number` is 0, the search starts at the latest block."""
    address = parse_address(arguments[0], "argument 0")
    height = _number(arguments[1], "argument 1")
    size = _page_size(arguments[2], "argument 2")
    shard = context.shard()
    above = height or shard.heads().latest.number + 1
    page = await context.execute(Search(address, above, size, before=True))
    return await _found(context, page.receipts, is_first=height == 0, is_last=page.is_last)


@shard_method("ots_searchTransactionsAfter(address, number, size) -> object", cost=Cost.QUEUED)
async def search_after(context: Context, arguments: list[object]) -> object:
    """An account's transactions after block `number`, newest first. If `number` is 0, the search starts at genesis."""
    address = parse_address(arguments[0], "argument 0")
    height = _number(arguments[1], "argument 1")
    size = _page_size(arguments[2], "argument 2")
    page = await context.execute(Search(address, height, size, before=False))
    return await _found(context, page.receipts[::-1], is_first=page.is_last, is_last=height == 0)


@shard_method("ots_getTransactionBySenderAndNonce(address, nonce) -> string|null", cost=Cost.QUEUED)
async def by_sender_and_nonce(context: Context, arguments: list[object]) -> object:
    """Hash of a sender's transaction with this nonce."""
    address = parse_address(arguments[0], "argument 0")
    nonce = _number(arguments[1], "argument 1")
    found = await context.execute(SentBy(address, nonce))
    return None if found is None else data(found)


@shard_method("ots_getContractCreator(address) -> object|null", cost=Cost.QUEUED)
async def contract_creator(context: Context, arguments: list[object]) -> object:
    """Transaction and account that created a contract; null for a genesis contract."""
    address = parse_address(arguments[0], "argument 0")
    found = await context.execute(Creator(address))
    return None if found is None else {"hash": data(found[0]), "creator": data(found[1])}


@shard_method("erigon_getHeaderByNumber(numberOrTag) -> object|null")
async def header_by_number(context: Context, arguments: list[object]) -> object:
    """Block header."""
    found = await context.shard().request(Header(_selector(arguments[0], "argument 0")))
    if found is None:
        return None
    header = ShardHeader.decode(found)
    return render_header(header.chain_hash(), header)
