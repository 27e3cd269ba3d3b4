"""Serves eth_sendRawTransactionSync for a shard that peers may serve. Forwarded whole, each call would hold a request until its block."""

from __future__ import annotations

import msgspec
import trio

from node.rpc.context import Context, Method
from node.rpc.errors import RpcError
from node.rpc.forwarding.shown import SEND
from node.rpc.history import outcome_of
from node.rpc.methods.eth.sending import dropped_error, not_mined_error, parse_timeout
from node.rpc.nesting import decode_result
from node.rpc.params.forms import data, parse_data
from primitives.hashing import keccak256

NAME = "eth_sendRawTransactionSync"
POLL_SECONDS = 0.25
"""Interval at which the receipt is requested, unless a new head is announced earlier."""


class _Dropped(msgspec.Struct):
    message: str


def in_two_steps(method: Method) -> Method:
    """Wrap the local method, so that it sends the transaction and then polls for its receipt, wherever the shard is served."""

    async def one(context: Context, arguments: list[object]) -> object:
        backend = context.backend
        if context.remote is None or (backend.always_hosts(context.chain) and backend.serves(context.chain)):
            return await method.handler(context, arguments)
        sent = keccak256(parse_data(arguments[0], "argument 0"))
        timeout_ms = parse_timeout(arguments[1])
        await context.methods[SEND].handler(context, arguments[:1])
        deadline = trio.current_time() + timeout_ms / 1000
        while True:
            moved = context.hub.next_head(context.chain)
            with trio.move_on_at(deadline + POLL_SECONDS):
                if (receipt := await _receipt(context, sent)) is not None:
                    return receipt
            if trio.current_time() >= deadline:
                raise not_mined_error(context, sent, timeout_ms)
            async with context.call_gate.released():
                with trio.move_on_at(min(deadline, trio.current_time() + POLL_SECONDS)):
                    await moved.wait()

    return Method(one, method.required, method.optional)


async def _receipt(context: Context, sent: bytes) -> object:
    """Return a transaction's receipt, or None while it waits. Raise `RpcError` if it has been dropped."""
    if (receipt := await _look_up(context, "eth_getTransactionReceipt", sent)) is not None:
        return receipt
    if (dropped := await _look_up(context, "shard_getDroppedTransaction", sent)) is None:
        return None
    try:
        fields = decode_result(dropped) if isinstance(dropped, msgspec.Raw) else dropped
        reason = msgspec.convert(fields, _Dropped).message
    except (msgspec.MsgspecError, RpcError):
        return None
    raise dropped_error(sent, reason)


async def _look_up(context: Context, name: str, sent: bytes) -> object:
    """Return a lookup's result, or None if it fails. The transaction is accepted, so the client must not be told to send it again."""
    found = await outcome_of(context.methods[name].handler(context, [data(sent)]))
    return None if isinstance(found, Exception) or found == msgspec.Raw(b"null") else found
