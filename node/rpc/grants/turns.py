"""Lets other calls run while a faucet request waits. In sequence, each grant of a batch or a WebSocket would need its own block."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import AbstractAsyncContextManager, contextmanager
from contextvars import ContextVar
from functools import cache

from node.backend.call_gate import CallGate

_END_TURN: ContextVar[Callable[[], None]] = ContextVar("end_turn", default=lambda: None)


@contextmanager
def turn(start_next: Callable[[], None]) -> Iterator[None]:
    """Call `start_next` once: when a faucet request in the block begins to wait, or else at the block's end."""
    once = cache(start_next)
    token = _END_TURN.set(once)
    try:
        yield
    finally:
        _END_TURN.reset(token)
        once()


def idle(gate: CallGate) -> AbstractAsyncContextManager[None]:
    """End the request's turn. Return a context for its wait, during which the chains may be reset."""
    _END_TURN.get()()
    return gate.released()
