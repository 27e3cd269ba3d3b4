"""Repeats a call whose block a rollback has undone.

A handler may choose a height, such as that of `latest`, and then read at that height. A rollback in between removes the block.
A handler that reads several shards can meet one rollback on each, because all committees change at the same beacon block.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable

from node.admission.rollback_gate import READ_ATTEMPTS_MAX, RollbackGate
from node.rpc.context import Context
from node.rpc.errors import BUSY, NotFound, RpcError


def has_rolled_back(context: Context, since: float) -> bool:
    """Return whether a hosted shard was rolling back at any moment from the trio time `since` until now."""
    return any(gate.is_rolling_back or gate.changed_at >= since for gate in _gates(context))


async def repeat_after_rollbacks(context: Context, call: Callable[[], Awaitable[object]]) -> object:
    """Repeat a call that missed its block during a rollback, and return its result. The call must have changed nothing.

    Raises:
        NotFound: the block is also missing in an attempt that met no rollback.
        RpcError: "busy", if a rollback outlasts the wait or rollbacks overtake every attempt.
    """
    for _ in range(READ_ATTEMPTS_MAX - 1):
        # During a rollback, `latest` still names an undone block. So wait before the handler chooses its heights.
        gates = _gates(context)
        for gate in gates:
            await gate.wait()
        changes = [gate.changes for gate in gates]
        try:
            return await call()
        except NotFound:
            if changes != [gate.changes for gate in gates]:
                continue
            if not any(gate.is_rolling_back for gate in gates):
                raise
            break
    context.observe.limit_hit("rollback_repeats_max")
    raise RpcError(BUSY, "busy: a shard is undoing its newest blocks, try again")


def _gates(context: Context) -> list[RollbackGate]:
    return [shard.rollbacks for _, shard in context.hosted() if shard is not None]
