"""When a view's moments are, how delta backs off, and which leaders have fallen silent (PROTOCOL 2, Pacing)."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import NamedTuple

from primitives.parameters import Parameters

DELTA_MAX_MS = 16_000
"""Upper limit of delta, unless it starts above. Views must grow until slow machines can execute a block in one; with 4 s they did not."""
SETBACKS_PER_DOUBLING = 3
LATE_SETBACKS = 2
"""Of a view that was notarized and never finalized. Less than a third of the leaders cannot keep delta up with such views."""
BOUNDARY_WAIT_DELTAS = 2
PROPOSAL_TIMER_DELTAS = 2
ADVANCE_TIMER_DELTAS = 3
RESEND_DELTAS = 4


def delta_ms(parameters: Parameters, setbacks: int) -> int:
    """Delta after back-off, in ms."""
    base: int = parameters.delta_ms
    if setbacks < SETBACKS_PER_DOUBLING:
        return base
    doublings = min(setbacks // SETBACKS_PER_DOUBLING, DELTA_MAX_MS.bit_length())
    return min(base << doublings, max(base, DELTA_MAX_MS))


class EndedView(NamedTuple):
    """A view that is over."""

    view: int
    nullified: bool
    lasted_ms: int
    """From the moment its block was due."""


class Backoff:
    """How long views must be, learned from how the last ones ended.

    A nullified view is a setback. One that was notarized and never finalized counts as two: some validators gave it up before its votes
    came. A finalization within delta takes one setback back, so that delta stays near what the network needs.
    """

    def __init__(self, parameters: Parameters) -> None:
        self._parameters = parameters
        self._settled = 0
        """Setbacks up to the newest finalization."""
        self._ended: list[EndedView] = []
        """Views left since then."""
        self._max = SETBACKS_PER_DOUBLING * ((DELTA_MAX_MS - 1) // parameters.delta_ms).bit_length()
        """Setbacks that bring delta to its maximum; more would only delay its way back."""

    def leave(self, ended: EndedView) -> None:
        """A view is over."""
        self._ended.append(ended)
        del self._ended[: -self._max - 1]

    def finalize(self, view: int) -> None:
        """A finalization of a view is held."""
        lasted_ms = next((ended.lasted_ms for ended in self._ended if ended.view == view), 0)
        setbacks = self._sum(ended for ended in self._ended if ended.view < view)
        self._ended = [ended for ended in self._ended if ended.view > view]
        self._settled = max(0, setbacks - (lasted_ms <= delta_ms(self._parameters, setbacks)))

    def _sum(self, views: Iterable[EndedView]) -> int:
        return min(self._max, self._settled + sum(1 if ended.nullified else LATE_SETBACKS for ended in views))

    @property
    def delta_ms(self) -> int:
        """Delta for the view that runs now. The finalization of the view before may be on its way still."""
        pending = bool(self._ended) and not self._ended[-1].nullified
        return delta_ms(self._parameters, self._sum(self._ended[:-1] if pending else self._ended))


@dataclass(frozen=True, slots=True)
class Schedule:
    """The moments of one view, all in local ms."""

    due: int
    """The leader proposes."""
    wake: int
    """Who sees work and no proposal tells the leader."""
    proposal_timer: int
    advance_timer: int
    delta: int


def compute_schedule(
    parameters: Parameters, delta: int, entered_ms: int, parent_seen_ms: int, work_seen_ms: int | None, above_boundary: bool,
    requested_ms: int | None = None, interval_ms: int | None = None,
) -> Schedule:  # fmt: skip
    """Moments of a view.

    `delta` is after back-off; `parent_seen_ms` is when a notarization of the parent was first held, `work_seen_ms` the moment
    this node first saw work (None: it sees none), so `due` never lies in the past when it is set. `requested_ms` is the moment since
    which a block is wanted without waiting for `block_time_ms` (None: it is not). `interval_ms` stands in for both times between blocks.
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
    """Who was heard in the newest views whose certificate was held here; spans a restart only as far as it is heard again."""

    def __init__(self, skip_views: int) -> None:
        self._skip_views = skip_views
        self._certified: set[int] = set()
        self._last_seen: dict[int, int] = {}

    def certificate(self, view: int, positions: Iterable[int]) -> None:
        """A certificate of `view` by these members is held."""
        self._certified.add(view)
        for position in positions:
            self.vote(view, position)

    def vote(self, view: int, position: int) -> None:
        """A good vote of this member in `view` is held."""
        self._last_seen[position] = max(self._last_seen.get(position, 0), view)

    def span(self, view: int) -> range:
        """The views a leader must have been silent in for `view` to be skipped; empty when not all are certified here."""
        views = range(view - self._skip_views, view)
        return views if self._certified.issuperset(views) else range(0)

    def seen_since(self, view: int, position: int) -> bool:
        """Whether the member was heard in `view` or later."""
        return self._last_seen.get(position, 0) >= view

    def enter(self, view: int) -> None:
        """Forgets what no later view can ask for."""
        self._certified = {v for v in self._certified if v >= view - self._skip_views}
