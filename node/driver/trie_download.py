"""Downloads a shard's state or a contract's storage into an executor, with several requests in flight."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from functools import partial
from typing import Protocol, TypeVar

from node.driver.runtime import TRIO, Runtime, Tasks
from primitives.errors import InvalidEncoding, Reason, Unavailable

REQUESTS_MAX = 4
"""Maximum number of concurrent requests per download."""
EMPTY_RESPONSES_MAX = 12
"""A download gives up after more than this many empty responses in a row, assuming that no peer has the data."""

Parts = tuple[tuple[int, bytes], ...]
"""The trie nodes and contract code that one request fetches, as (kind of data, hash) pairs."""
Fetch = Callable[[Parts], Awaitable[tuple[str, bytes]]]
"""A function that fetches trie nodes and code by hash. It returns the peer and the encoded data, which is empty if no peer has it."""


class Step(Protocol):
    """The executor's progress report on a trie download, returned each time it imports a peer's response."""

    @property
    def wanted(self) -> tuple[Parts, ...]:
        """The trie nodes and code to fetch next, grouped by request."""

    @property
    def is_done(self) -> bool:
        """True if the download has finished."""


StepT = TypeVar("StepT", bound=Step)


async def fetch_all(
    take: Callable[[Parts, bytes, int], Awaitable[StepT]],
    fetch: Fetch,
    penalize: Callable[[str, Reason], None],
    on_step: Callable[[StepT], None],
    runtime: Runtime = TRIO,
) -> StepT | None:
    """Download a whole trie into an executor. Return the executor's final progress report, or None if no peer has the data.

    Args:
        take: passes a peer's response to the executor. Its arguments are (requested hashes, response, number of free request slots).
        fetch: requests trie nodes or code from a peer.
        penalize: called for a peer whose response is invalid.
        on_step: called with each intermediate progress report.
        runtime: runs the concurrent requests.

    Raises:
        Unavailable: the executor exited and lost its progress.
    """
    lost = ""
    found = None
    try:
        async with runtime.tasks() as tasks:
            found = await _fetch_all(take, fetch, penalize, on_step, tasks)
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
    tasks: Tasks,
) -> StepT | None:
    async def fetch_one(requested: Parts) -> tuple[Parts, str, bytes]:
        return requested, *await fetch(requested)

    under_way = 0
    empty = 0
    step = await take((), b"", REQUESTS_MAX)
    while not step.is_done:
        on_step(step)
        for wanted in step.wanted:
            tasks.start(partial(fetch_one, wanted))
        under_way += len(step.wanted)
        if not under_way:
            step = await take((), b"", REQUESTS_MAX)  # The executor has local work to continue.
            continue
        requested, peer, nodes = await tasks.next_result()
        under_way -= 1
        empty = 0 if nodes else empty + 1
        if empty > EMPTY_RESPONSES_MAX:
            return None
        try:
            step = await take(requested, nodes, REQUESTS_MAX - under_way)
        except InvalidEncoding as error:
            penalize(peer, error.reason)
            step = await take((), b"", REQUESTS_MAX - under_way)
    return step
