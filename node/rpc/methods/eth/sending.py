"""The eth_* methods that submit signed transactions."""

from __future__ import annotations

import trio

from node.rpc.context import Context
from node.rpc.declarations import Cost, shard_method
from node.rpc.errors import NOT_MINED, SERVER, RpcError
from node.rpc.limits import SYNC_SEND_MS_DEFAULT, SYNC_SEND_MS_MAX
from node.rpc.methods.dev import hardhat
from node.rpc.methods.dev.control_helpers import parse_optional
from node.rpc.params.forms import data, parse_data
from node.rpc.render import render_receipt


async def send_raw_transactions(context: Context, calls: list[list[object]]) -> list[object]:
    """Handle several eth_sendRawTransaction calls, submitting their transactions to the pool together."""
    results: list[object] = []
    raws: list[bytes] = []
    for arguments in calls:
        try:
            raws.append(parse_data(arguments[0], "argument 0"))
            results.append(None)
        except RpcError as error:
            results.append(error)
    outcomes = iter(await context.shard().submit_many(raws))
    for place, result in enumerate(results):
        if result is None:
            outcome = next(outcomes)
            results[place] = outcome if isinstance(outcome, Exception) else data(outcome)
    return results


@shard_method("eth_sendRawTransaction(data) -> string", many=send_raw_transactions)
async def send_raw_transaction(context: Context, arguments: list[object]) -> object:
    """Adds a signed transaction to the pool and returns its hash."""
    return await hardhat.hash_or_failure(context, await context.shard().submit(parse_data(arguments[0], "argument 0")))


@shard_method("eth_sendRawTransactionSync(data, timeout?) -> object", cost=Cost.SLOW, reads_history=False)
async def send_raw_transaction_sync(context: Context, arguments: list[object]) -> object:
    """Sends a signed transaction and returns its receipt (EIP-7966). `timeout` is in ms, at most 20,000."""
    raw = parse_data(arguments[0], "argument 0")
    timeout_ms = parse_timeout(arguments[1])
    return await wait_for_receipt(context, await context.shard().submit(raw), timeout_ms)


def parse_timeout(argument: object) -> int:
    """Return the milliseconds for which eth_sendRawTransactionSync waits."""
    return min(parse_optional(argument, "argument 1", 0) or SYNC_SEND_MS_DEFAULT, SYNC_SEND_MS_MAX)


async def wait_for_receipt(context: Context, sent: bytes, timeout_ms: int = SYNC_SEND_MS_DEFAULT) -> object:
    """Return the rendered receipt of a transaction once it is mined. Raise RpcError if it is dropped or the time is up."""
    shard = context.shard()
    deadline = trio.current_time() + timeout_ms / 1000
    while True:
        moved = context.hub.next_head(context.chain)
        if (receipt := await shard.receipt(sent)) is not None:
            return await render_receipt(receipt)
        if (dropped := shard.dropped_transaction(sent)) is not None:
            raise dropped_error(sent, dropped.explain())
        async with context.call_gate.released():
            with trio.move_on_at(deadline) as scope:
                await moved.wait()
        if scope.cancelled_caught:
            raise not_mined_error(context, sent, timeout_ms)


def dropped_error(sent: bytes, reason: str) -> RpcError:
    """Return the error for an awaited transaction that has left the pool."""
    return RpcError(SERVER, f"the transaction was dropped because {reason}", data(sent))


def not_mined_error(context: Context, sent: bytes, timeout_ms: int) -> RpcError:
    """Count a wait for a transaction that has timed out, and return its error."""
    context.observe.limit_hit("sync_send_ms_max")
    return RpcError(NOT_MINED, f"the transaction is still in the pool after {timeout_ms} ms: poll for its receipt", data(sent))
