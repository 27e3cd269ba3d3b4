"""Keeps this node's own answers in step with forwarded ones, when it gains or loses a shard (`node.rpc.forwarding.shown`)."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import trio

from node.rpc.context import Context, Method
from node.rpc.errors import BUSY, PeerBusy, RpcError
from node.rpc.forwarding.shown import BUSY_WAIT_SECONDS_MAX, SEND, Shown
from node.rpc.params.forms import parse_data
from primitives.errors import Unavailable

POLL_SECONDS = 0.05
"""Interval at which the local height is checked. The feed reports a block of such a shard when it is gossiped, not when it is stored."""


def in_step(name: str, method: Method) -> Method:
    """Wrap a shard's local method, so that it continues from the answers of peers, and they can continue from its answers."""

    async def one(context: Context, arguments: list[object]) -> object:
        await _take_over(context)
        result = await method.handler(context, arguments)
        _record(context, name, [arguments], [result])
        return result

    async def many(context: Context, calls: list[list[object]]) -> list[object]:
        assert method.many is not None, "this handler exists only for methods that have one"
        await _take_over(context)
        outcomes = await method.many(context, calls)
        _record(context, name, calls, outcomes)
        return outcomes

    return replace(method, handler=one, many=None if method.many is None else many)


async def _take_over(context: Context) -> None:
    shown = context.cache.shown
    if shown is None or not shown.was_forwarded:
        return
    await _reach(context, shown)
    async with shown.taking_over:
        if not shown.was_forwarded:
            return
        count = shown.count
        raws = [each.raw for each in shown.missing()]
        for outcome in await context.shard().submit_many(raws) if raws else ():
            if isinstance(outcome, Unavailable):
                raise outcome
        shown.was_forwarded = shown.count > count or _height(context) < shown.height


async def _reach(context: Context, shown: Shown) -> None:
    with trio.move_on_after(BUSY_WAIT_SECONDS_MAX):
        while _height(context) < shown.height:  # noqa: ASYNC110 - see POLL_SECONDS
            await trio.sleep(POLL_SECONDS)
        return
    context.observe.limit_hit("rpc_busy_wait_seconds_max")
    shown.fall_back(context.backend.beacon_head().crosslinks[context.chain].block.number)
    raise PeerBusy(RpcError(BUSY, f"busy: this node is catching up with shard {context.chain}, try again"))


def _height(context: Context) -> int:
    return context.shard().heads().latest.number


def _record(context: Context, name: str, calls: Sequence[Sequence[object]], outcomes: Sequence[object]) -> None:
    shown = context.cache.shown
    if shown is None or context.backend.always_hosts(context.chain):
        return
    if context.backend.shard(context.chain) is not None:
        shown.height = max(_height(context), shown.height if shown.was_forwarded else 0)
    for arguments, outcome in zip(calls, outcomes, strict=True):
        if name == SEND and not isinstance(outcome, Exception):
            shown.accept(None, parse_data(arguments[0], "argument 0"))
