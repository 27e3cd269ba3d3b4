"""Tries peers in turn, and asks another one too while a request is overdue (docs/contributing/decisions/slow-links.md).

A request that makes progress outlasts its timeout. Its peer may be dripping bytes, so another peer gets a *duplicate*. Its time comes from
`p2p.transfers.duplicate_wait`. A peer gets none while it is already serving a duplicate or an overdue request. `node.core.sync.fetch` has
this job for the core's requests.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Container
from dataclasses import dataclass
from functools import partial
from typing import Protocol, TypeVar

from node.driver.runtime import Runtime, Tasks
from p2p.transfers import duplicate_wait

TICK_SECONDS = 0.5
"""A request's age is counted in ticks of this length, so that a stall of this node does not count against the peer."""

Result = TypeVar("Result")


class Query(Protocol[Result]):
    """Something that any of several peers can serve."""

    def next_peer(self) -> str | None:
        """Return the peer to ask while no request is running, or None to give up."""

    def spare_peer(self, busy: Container[str]) -> str | None:
        """Return a peer for a duplicate that is not in `busy`, or None to be called again after a tick."""

    def substitute(self) -> str | None:
        """Return a peer to ask now, if all peers with a running request are known to be silent. This is called after each tick."""

    def send(self, peer: str) -> Awaitable[Result]:
        """Ask a peer, and return its response or failure. This is called as soon as the peer is chosen."""

    def accept(self, peer: str, result: Result, *, is_last: bool) -> bool:
        """Take a peer's result, and return whether the query is complete. `is_last` means that no other request is running."""


@dataclass(slots=True, eq=False)
class _Attempt:
    peer: str
    is_duplicate: bool
    age_seconds: float = 0.0


class Failover:
    """Runs queries whose requests all have the same timeout."""

    def __init__(self, runtime: Runtime, timeout_seconds: float, on_overdue: Callable[[str], None]) -> None:
        """Create the runner. `on_overdue` is called with the peer of each request that outlasts `timeout_seconds`."""
        self._runtime = runtime
        self._timeout_seconds = timeout_seconds
        self._on_overdue = on_overdue
        self._running: dict[object, list[_Attempt]] = {}
        """The requests in flight for each query, oldest first."""

    def overdue_peers(self) -> set[str]:
        """Return the peers that are serving an overdue request."""
        return {attempt.peer for running in self._running.values() for attempt in running if attempt.age_seconds > self._timeout_seconds}

    async def run(self, query: Query[Result]) -> None:
        """Ask peers until the query is complete or has no peer left. Then cancel its remaining requests."""
        running = self._running.setdefault(query, [])
        try:
            async with self._runtime.race() as tasks:
                await self._run(query, running, tasks)
        finally:
            del self._running[query]

    async def _run(self, query: Query[Result], running: list[_Attempt], tasks: Tasks) -> None:
        tick = partial(self._runtime.sleep, TICK_SECONDS)
        if self._runtime.extends_requests:
            tasks.start(tick)
        substitute = None
        while (peer := substitute or self._choose(query, running)) is not None or running:
            if peer is not None:
                running.append(_Attempt(peer, is_duplicate=bool(running)))
                tasks.start(partial(_labelled, running[-1], query.send(peer)))
            ended = await tasks.next_result()
            substitute = query.substitute() if ended is None else None
            if ended is None:
                self._age(running)
                tasks.start(tick)
                continue
            attempt, result = ended
            running.remove(attempt)
            if query.accept(attempt.peer, result, is_last=not running):
                return

    def _choose(self, query: Query[Result], running: list[_Attempt]) -> str | None:
        if not running:
            return query.next_peer()
        if running[-1].age_seconds <= duplicate_wait(self._timeout_seconds, len(running)):
            return None
        duplicating = {attempt.peer for attempts in self._running.values() for attempt in attempts if attempt.is_duplicate}
        return query.spare_peer(duplicating | self.overdue_peers())

    def _age(self, running: list[_Attempt]) -> None:
        for attempt in running:
            if attempt.age_seconds <= self._timeout_seconds < attempt.age_seconds + TICK_SECONDS:
                self._on_overdue(attempt.peer)
            attempt.age_seconds += TICK_SECONDS


async def _labelled(attempt: _Attempt, result: Awaitable[Result]) -> tuple[_Attempt, Result]:
    return attempt, await result
