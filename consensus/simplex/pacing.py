"""View deadlines, back-off of the assumed network delay (delta), and silent leaders (docs/reference/protocol/consensus.md#pacing)."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import NamedTuple

from primitives.parameters import Parameters

DELTA_MAX_MS = 16_000
"""Cap on the back-off of delta. Views must grow until slow machines can execute a block within one, and a cap of 4 s was too low."""
SETBACKS_PER_DOUBLING = 3
LATE_SETBACKS = 2
"""Back-off steps added by a view that was notarized but never finalized. Under a third of the leaders cannot keep delta high this way."""
BOUNDARY_WAIT_DELTAS = 2
PROPOSAL_TIMER_DELTAS = 2
ADVANCE_TIMER_DELTAS = 3
RESEND_DELTAS = 4


def delta_ms(parameters: Parameters, setbacks: int) -> int:
    """Return the assumed network delay in ms: the base value, doubled for every `SETBACKS_PER_DOUBLING` setbacks."""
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
    """Time from when the view's block was due until the view ended."""


class Backoff:
    """Adapts the assumed network delay (delta) to how recent views ended.

    A nullified view is one setback. A view that was notarized but never finalized is two, because some validators timed out before its
    votes arrived. A finalization within delta removes one setback, so delta stays near what the network needs.
    """

    def __init__(self, parameters: Parameters) -> None:
        self._parameters = parameters
        self._settled = 0
        """Number of setbacks accumulated up to the newest finalization."""
        self._ended: list[EndedView] = []
        """Views that have ended since the newest finalization."""
        self._max = SETBACKS_PER_DOUBLING * ((DELTA_MAX_MS - 1) // parameters.delta_ms).bit_length()
        """Number of setbacks at which delta reaches its cap. Counting more would only delay recovery."""

    def leave(self, ended: EndedView) -> None:
        """Record that a view has ended."""
        self._ended.append(ended)
        del self._ended[: -self._max - 1]

    def finalize(self, view: int) -> None:
        """Record a view's finalization, and remove one setback if the view took no longer than delta."""
        lasted_ms = next((ended.lasted_ms for ended in self._ended if ended.view == view), 0)
        setbacks = self._sum(ended for ended in self._ended if ended.view < view)
        self._ended = [ended for ended in self._ended if ended.view > view]
        self._settled = max(0, setbacks - (lasted_ms <= delta_ms(self._parameters, setbacks)))

    def _sum(self, views: Iterable[EndedView]) -> int:
        return min(self._max, self._settled + sum(1 if ended.nullified else LATE_SETBACKS for ended in views))

    @property
    def delta_ms(self) -> int:
        """Delta for the current view. A notarized previous view is no setback yet, because its finalization may still arrive."""
        pending = bool(self._ended) and not self._ended[-1].nullified
        return delta_ms(self._parameters, self._sum(self._ended[:-1] if pending else self._ended))


@dataclass(frozen=True, slots=True)
class Schedule:
    """The deadlines of one view, in local ms."""

    due: int
    """Time at which the leader should propose."""
    wake: int
    """Time at which a validator that has work but no proposal sends the leader a wake message."""
    proposal_timer: int
    advance_timer: int
    delta: int


def compute_schedule(
    parameters: Parameters, delta: int, entered_ms: int, parent_seen_ms: int, work_seen_ms: int | None, above_boundary: bool,
    requested_ms: int | None = None, interval_ms: int | None = None,
) -> Schedule:  # fmt: skip
    """Compute the deadlines of a view.

    `delta` includes back-off. `parent_seen_ms` is when the parent's notarization was first seen. `work_seen_ms` is when this node first saw
    work, if any, so that `due` is never set in the past. `requested_ms` is when a developer requested an immediate block, if at all.
    `interval_ms` overrides both `block_time_ms` and `idle_block_time_ms`.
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
        """Record a certificate of `view`, signed by the members at these positions."""
        self._certified.add(view)
        for position in positions:
            self.vote(view, position)

    def vote(self, view: int, position: int) -> None:
        """Record a verified vote in `view` by the member at `position`."""
        self._last_seen[position] = max(self._last_seen.get(position, 0), view)

    def span(self, view: int) -> range:
        """Return the views in which a leader must have been silent for `view` to be skipped. Empty if a certificate for one is missing."""
        views = range(view - self._skip_views, view)
        return views if self._certified.issuperset(views) else range(0)

    def seen_since(self, view: int, position: int) -> bool:
        """Return whether the member voted in `view` or later."""
        return self._last_seen.get(position, 0) >= view

    def enter(self, view: int) -> None:
        """Drop the views that are too old to matter from `view` on."""
        self._certified = {v for v in self._certified if v >= view - self._skip_views}
