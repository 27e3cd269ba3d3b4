"""View deadlines, back-off of the assumed network delay (delta), and silent leaders (docs/reference/protocol/consensus.md#pacing)."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import NamedTuple

from primitives.parameters import Parameters

DELTA_MAX_MS = 16_000
"""Upper limit in ms on the assumed network delay (delta), which grows after failed views.

View timeouts are multiples of delta. The limit is high so that even a slow machine can execute a block before the view times out.
"""
SETBACKS_PER_DOUBLING = 3
LATE_SETBACKS = 2
"""Number of back-off steps added for a view that is notarized but not finalized. View timeouts double every few steps.

A timely finalization removes one step, so two good views cancel one bad view. Faulty leaders that provoke such views would therefore
have to lead a third of all views to keep the timeouts long.
"""
BOUNDARY_WAIT_DELTAS = 2
PROPOSAL_TIMER_DELTAS = 2
ADVANCE_TIMER_DELTAS = 3
RESEND_DELTAS = 4


def delta_ms(parameters: Parameters, setbacks: int) -> int:
    """Return the assumed network delay in ms: the configured value, doubled for every `SETBACKS_PER_DOUBLING` back-off steps."""
    base: int = parameters.delta_ms
    if setbacks < SETBACKS_PER_DOUBLING:
        return base
    doublings = min(setbacks // SETBACKS_PER_DOUBLING, DELTA_MAX_MS.bit_length())
    return min(base << doublings, max(base, DELTA_MAX_MS))


class EndedView(NamedTuple):
    """A view that has ended, and how it ended."""

    view: int
    nullified: bool
    lasted_ms: int
    """Duration of the view in ms, measured from the time when its proposal was due."""


class Backoff:
    """Adapts the assumed network delay (delta), from which all view timeouts derive, to how recent views ended.

    Delta grows with the number of back-off steps ("setbacks"). A nullified view adds one. A notarized but unfinalized view adds two,
    because some validators timed out before its votes arrived. A finalization within delta removes one.
    """

    def __init__(self, parameters: Parameters) -> None:
        self._parameters = parameters
        self._settled = 0
        """Number of back-off steps, which lengthen view timeouts, accumulated up to the newest finalized view."""
        self._ended: list[EndedView] = []
        """Views that have ended since the newest finalization."""
        self._max = SETBACKS_PER_DOUBLING * ((DELTA_MAX_MS - 1) // parameters.delta_ms).bit_length()
        """Maximum number of back-off steps. At this number, view timeouts are already as long as they can get."""

    def leave(self, ended: EndedView) -> None:
        self._ended.append(ended)
        del self._ended[: -self._max - 1]

    def finalize(self, view: int) -> None:
        """Record a view's finalization. Undo one back-off step if the view took no longer than the assumed network delay."""
        lasted_ms = next((ended.lasted_ms for ended in self._ended if ended.view == view), 0)
        setbacks = self._sum(ended for ended in self._ended if ended.view < view)
        self._ended = [ended for ended in self._ended if ended.view > view]
        self._settled = max(0, setbacks - (lasted_ms <= delta_ms(self._parameters, setbacks)))

    def _sum(self, views: Iterable[EndedView]) -> int:
        return min(self._max, self._settled + sum(1 if ended.nullified else LATE_SETBACKS for ended in views))

    @property
    def delta_ms(self) -> int:
        """The assumed network delay in ms, with back-off. The last view adds no back-off if it is notarized and may still be finalized."""
        pending = bool(self._ended) and not self._ended[-1].nullified
        return delta_ms(self._parameters, self._sum(self._ended[:-1] if pending else self._ended))


@dataclass(frozen=True, slots=True)
class Schedule:
    """The deadlines of one view, in local ms."""

    due: int
    """Time at which the leader should propose."""
    wake: int
    """Time at which a validator with something to include reminds the leader to propose, if no proposal has arrived."""
    proposal_timer: int
    advance_timer: int
    delta: int


def compute_schedule(
    parameters: Parameters, delta: int, entered_ms: int, parent_seen_ms: int, work_seen_ms: int | None, above_boundary: bool,
    requested_ms: int | None = None, interval_ms: int | None = None,
) -> Schedule:  # fmt: skip
    """Compute the deadlines of a view.

    `delta` is the assumed network delay. `parent_seen_ms` is when this node first saw the parent's notarization, and `work_seen_ms` when it
    first had something to include. `above_boundary` means that the parent is the committee's last block.
    `requested_ms` is when a developer asked for an immediate block. `interval_ms` is a fixed block interval that a developer has set.
    """
    if above_boundary:
        wait = min(parameters.block_time_ms, BOUNDARY_WAIT_DELTAS * delta)
        due = max(entered_ms, parent_seen_ms + wait)
    else:
        ready = max(entered_ms, parent_seen_ms + parameters.block_time_ms)
        due = max(entered_ms, parent_seen_ms + parameters.idle_block_time_ms)
        if work_seen_ms is not None:
            due = min(due, max(ready, work_seen_ms))
        if interval_ms is not None:
            due = max(entered_ms, parent_seen_ms + interval_ms)
        if requested_ms is not None:
            due = min(due, max(entered_ms, requested_ms))
    return Schedule(
        due=due,
        wake=due + delta // 2,
        proposal_timer=due + PROPOSAL_TIMER_DELTAS * delta,
        advance_timer=due + ADVANCE_TIMER_DELTAS * delta + parameters.execution_budget_ms,
        delta=delta,
    )


class Activity:
    """Tracks which committee members voted in recent views, to detect silent leaders. It is not persisted across restarts."""

    def __init__(self, skip_views: int) -> None:
        self._skip_views = skip_views
        self._certified: set[int] = set()
        self._last_seen: dict[int, int] = {}

    def certificate(self, view: int, positions: Iterable[int]) -> None:
        self._certified.add(view)
        for position in positions:
            self.vote(view, position)

    def vote(self, view: int, position: int) -> None:
        self._last_seen[position] = max(self._last_seen.get(position, 0), view)

    def span(self, view: int) -> range:
        """Return the recent views to search for a vote by the leader of `view`. If there is none, the leader is considered offline.

        Return an empty range if this node lacks a certificate for any of these views, because it then cannot tell who voted.
        """
        views = range(view - self._skip_views, view)
        return views if self._certified.issuperset(views) else range(0)

    def seen_since(self, view: int, position: int) -> bool:
        """Return whether the committee member at `position` voted in `view` or later."""
        return self._last_seen.get(position, 0) >= view

    def enter(self, view: int) -> None:
        """Record the start of `view`, and drop older views that no longer matter for detecting offline leaders."""
        self._certified = {v for v in self._certified if v >= view - self._skip_views}
