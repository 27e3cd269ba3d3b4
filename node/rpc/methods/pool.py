"""The txpool_* methods, in geth's format: transactions by sender, then by nonce as a decimal string. Also Hardhat's flat list."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from node.backend.turns import take_turn
from node.backend.values import PooledTransaction, PoolView
from node.rpc.context import Context
from node.rpc.declarations import Cost, dev_method, shard_method
from node.rpc.errors import RESPONSE_TOO_LARGE, RpcError
from node.rpc.limits import HEAVY_CALL_COST, ITEMS_PER_TURN, POOL_LISTED_BYTES_MAX, POOL_LISTED_MAX
from node.rpc.params.forms import data, parse_address
from node.rpc.render import render_pooled
from shard.transactions import read_transaction

Show = Callable[[PooledTransaction], object]
_Waiting = Mapping[int, PooledTransaction]


@shard_method("txpool_status() -> object")
async def status(context: Context, arguments: list[object]) -> object:
    """Number of executable (`pending`) transactions, and of those behind a nonce gap (`queued`)."""
    counts = context.shard().pool_counts()
    return {"pending": hex(counts.pending), "queued": hex(counts.queued)}


def _sentence(pooled: PooledTransaction) -> str:
    transaction = read_transaction(pooled.raw)
    to = "contract creation" if transaction.to is None else data(transaction.to)
    return f"{to}: {transaction.value} wei + {transaction.gas_limit} gas \N{MULTIPLICATION SIGN} {transaction.max_fee_per_gas} wei"


async def _by_sender(senders: Mapping[bytes, _Waiting], show: Show) -> dict[str, dict[str, object]]:
    shown: dict[str, dict[str, object]] = {}
    count = 0
    for sender, waiting in senders.items():
        by_nonce = shown.setdefault(data(sender), {})
        for nonce, pooled in waiting.items():
            by_nonce[str(nonce)] = show(pooled)
            count += 1
            if count % ITEMS_PER_TURN == 0:
                await take_turn(calls=HEAVY_CALL_COST)
    return shown


def _check_size(context: Context, *listed: _Waiting) -> None:
    """Raise `RpcError` if the pool's transactions are too large for one response. Checking first avoids rendering them in vain."""
    if sum(len(pooled.raw) for waiting in listed for pooled in waiting.values()) > POOL_LISTED_BYTES_MAX:
        context.observe.limit_hit("pool_listed_bytes_max")
        raise RpcError(
            RESPONSE_TOO_LARGE,
            f"response too large: the pooled transactions exceed {POOL_LISTED_BYTES_MAX} bytes; use eth_getTransactionByHash",
        )


def _checked_content(context: Context) -> PoolView:
    """Return the whole pool. Raise `RpcError` if it is too large for one response."""
    shard = context.shard()
    counts = shard.pool_counts()
    if counts.pending + counts.queued > POOL_LISTED_MAX:
        context.observe.limit_hit("pool_listed_max")
        raise RpcError(
            RESPONSE_TOO_LARGE,
            f"response too large: the pool has {counts.pending + counts.queued} transactions, over the limit of {POOL_LISTED_MAX}: "
            "use txpool_contentFrom for one account",
        )
    content = shard.pool_content(None)
    _check_size(context, *content.pending.values(), *content.queued.values())
    return content


async def _whole(context: Context, show: Show) -> object:
    content = _checked_content(context)
    return {"pending": await _by_sender(content.pending, show), "queued": await _by_sender(content.queued, show)}


@shard_method("txpool_content() -> object", cost=Cost.HEAVY)
async def content(context: Context, arguments: list[object]) -> object:
    """Transactions in the pool, by sender and nonce."""
    return await _whole(context, render_pooled)


@shard_method("txpool_inspect() -> object", cost=Cost.HEAVY)
async def inspect(context: Context, arguments: list[object]) -> object:
    """One line of text for each transaction in the pool."""
    return await _whole(context, _sentence)


@dev_method("eth_pendingTransactions() -> array", is_control=False, cost=Cost.HEAVY)
async def pending_transactions(context: Context, arguments: list[object]) -> object:
    """All transactions in the pool, as in Hardhat: first the executable ones, then those behind a nonce gap."""
    content = _checked_content(context)
    groups = [await _by_sender(senders, render_pooled) for senders in (content.pending, content.queued)]
    return [each for group in groups for by_nonce in group.values() for each in by_nonce.values()]


@shard_method("txpool_contentFrom(address) -> object", cost=Cost.HEAVY)
async def content_from(context: Context, arguments: list[object]) -> object:
    """Transactions of one sender in the pool, by nonce."""
    address = parse_address(arguments[0], "argument 0")
    content = context.shard().pool_content(address)
    pending = content.pending.get(address, {})
    queued = content.queued.get(address, {})
    _check_size(context, pending, queued)
    groups = {"pending": pending, "queued": queued}
    return {name: (await _by_sender({address: waiting}, render_pooled))[data(address)] for name, waiting in groups.items()}
