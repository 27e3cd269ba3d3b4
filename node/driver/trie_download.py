"""Brings a state, or the storage of one contract, to an executor: several requests at a time, until it has all."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import Protocol, TypeVar

import trio

from primitives.errors import InvalidEncoding, Reason, Unavailable

REQUESTS_MAX = 4
"""At the same time."""
EMPTY_RESPONSES_MAX = 12
"""One after another. Then nobody has it."""

Parts = tuple[tuple[int, bytes], ...]
"""`shard.sync.nodes.Part`s of one request."""
Fetch = Callable[[Parts], Awaitable[tuple[str, bytes]]]
"""Returns the peer that answered, and the nodes; empty where nobody has them."""


class Step(Protocol):
    """What the executor says after each answer."""

    @property
    def wanted(self) -> tuple[Parts, ...]:
        """What to ask for next, by request."""

    @property
    def is_done(self) -> bool:
        """Whether there is nothing more to do."""


StepT = TypeVar("StepT", bound=Step)


async def fetch_all(
    take: Callable[[Parts, bytes, int], Awaitable[StepT]],
    fetch: Fetch,
    penalize: Callable[[str, Reason], None],
    on_step: Callable[[StepT], None],
) -> StepT | None:
    """Asks until the executor has all, and returns its last step. None: nobody has the rest.

    Args:
        take: gives the executor an answer, and says how many more requests may be sent.
        fetch: asks for parts.
        penalize: is told of a peer whose answer is none.
        note: is given each step but the last.

    Raises:
        Unavailable: the executor was lost, and no longer knows what it was at.
    """
    lost, found = "", None
    try:
        found = await _fetch_all(take, fetch, penalize, on_step)
    except* Unavailable as group:
        lost = str(group.exceptions[0])
    if lost:
        raise Unavailable(lost)
    return found


async def _fetch_all(
    take: Callable[[Parts, bytes, int], Awaitable[StepT]],
    fetch: Fetch,
    penalize: Callable[[str, Reason], None],
    on_step: Callable[[StepT], None],
) -> StepT | None:
    send, receive = trio.open_memory_channel[tuple[Parts, str, bytes]](REQUESTS_MAX)

    async def fetch_one(requested: Parts) -> None:
        peer, nodes = await fetch(requested)
        await send.send((requested, peer, nodes))

    under_way = empty = 0
    async with trio.open_nursery() as nursery:
        step = await take((), b"", REQUESTS_MAX)
        while not step.is_done:
            on_step(step)
            for requested in step.wanted:
                nursery.start_soon(fetch_one, requested)
            under_way += len(step.wanted)
            if not under_way:
                step = await take((), b"", REQUESTS_MAX)  # it has work of its own
                continue
            requested, peer, nodes = await receive.receive()
            under_way -= 1
            empty = 0 if nodes else empty + 1
            if empty > EMPTY_RESPONSES_MAX:
                nursery.cancel_scope.cancel()
                return None
            try:
                step = await take(requested, nodes, REQUESTS_MAX - under_way)
            except InvalidEncoding as error:
                penalize(peer, error.reason)
                step = await take((), b"", REQUESTS_MAX - under_way)
        nursery.cancel_scope.cancel()
    return step
