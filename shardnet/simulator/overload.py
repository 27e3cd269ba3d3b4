"""Models an overloaded machine: a frozen node, frozen executors, or a slow node (docs/contributing/long-runs.md#many-seeds)."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from random import Random

FREEZE = "freeze"
EXECUTOR_FREEZE = "executor freeze"
SLOWDOWN = "slowdown"
OVERLOADS = (FREEZE, EXECUTOR_FREEZE, SLOWDOWN)
SLOWDOWN_FACTOR = 10
MESSAGE_MS = 3
"""Processor time of one network message at full speed. Only a slow node pays it, so only a slow node builds up a backlog."""
BACKLOG_MS_MAX = 30_000
"""A slow node drops a message that would wait longer than this."""
DURATION_MS = {FREEZE: (1_000, 15_000), EXECUTOR_FREEZE: (1_000, 15_000), SLOWDOWN: (10_000, 90_000)}
"""Minimum and maximum duration of each kind of overload in a generated network."""
START_MS = (2_000, 90_000)
"""Earliest and latest start of an overload in a generated network."""
OVERLOADS_MAX = 8
"""Maximum number of overloads in a generated network."""


@dataclass(frozen=True, slots=True)
class Overload:
    """One planned overload of a node. `kind` is a name from `OVERLOADS`."""

    kind: str
    node: int
    start_ms: int
    duration_ms: int


def draw_overloads(rng: Random, nodes: int) -> tuple[Overload, ...]:
    """Return between one and `OVERLOADS_MAX` random overloads. They may overlap, and may hit every node at once."""
    kinds = rng.choices(OVERLOADS, k=rng.randint(1, OVERLOADS_MAX))
    return tuple(Overload(kind, rng.randrange(nodes), rng.randint(*START_MS), rng.randint(*DURATION_MS[kind])) for kind in kinds)


class Load:
    """The overloads of one node's machine. They outlast a restart of the node."""

    def __init__(self, now_ms: Callable[[], int]) -> None:
        self._now_ms = now_ms
        self._until_ms = dict.fromkeys(OVERLOADS, 0)
        self._backlog_until_ms = 0
        self.join_ms = 0
        """Additional simulated time that the node needs to start hosting a shard."""

    def begin(self, kind: str, duration_ms: int) -> None:
        """Start an overload, or extend a running one of the same kind."""
        self._until_ms[kind] = max(self._until_ms[kind], self._now_ms() + duration_ms)

    def end_slowdown(self) -> None:
        self._until_ms[SLOWDOWN] = 0

    @property
    def thawed_ms(self) -> int:
        """The time at which the node's last freeze ends, or 0."""
        return self._until_ms[FREEZE]

    def left_ms(self, kind: str) -> int:
        """Return the remaining time of an overload, or 0 if there is none."""
        return max(0, self._until_ms[kind] - self._now_ms())

    def scaled_ms(self, work_ms: int) -> int:
        """Return the present duration of work that takes `work_ms` at full speed."""
        return work_ms * SLOWDOWN_FACTOR if self.left_ms(SLOWDOWN) else work_ms

    def queue_message(self) -> int | None:
        """Queue an incoming message. Return the time in ms until the node has read it, or None if the backlog is full."""
        wait_ms = self.left_ms(FREEZE)
        if not self.left_ms(SLOWDOWN):
            return wait_ms
        wait_ms = max(wait_ms, self._backlog_until_ms - self._now_ms()) + MESSAGE_MS * SLOWDOWN_FACTOR
        if wait_ms > BACKLOG_MS_MAX:
            return None
        self._backlog_until_ms = self._now_ms() + wait_ms
        return wait_ms
