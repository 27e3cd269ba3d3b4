"""View deadlines, timeout back-off and unresponsive leaders (docs/reference/protocol/consensus.md#pacing)."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from enum import Enum
from typing import NamedTuple

from primitives.parameters import Parameters

DELTA_MAX_MS = 16_000
"""Upper limit in ms on the assumed network delay (delta), which grows after failed views.

View timeouts are multiples of delta. The limit is high so that even a slow machine can execute a block before the view times out.
"""
SETBACKS_PER_DOUBLING = 3
LATE_SETBACKS = 2
"""Number of back-off steps added when a view's block is notarized but not finalized. Each step leads towards longer view timeouts.

A view that is finalized in time removes one step. With a value of 2, timeouts therefore stay long only if a third of all views go wrong, so
a small group of faulty leaders cannot keep them long.
"""
BOUNDARY_WAIT_DELTAS = 2
PROPOSAL_TIMER_DELTAS = 2
ADVANCE_TIMER_DELTAS = 3
RESEND_DELTAS = 4


def delta_ms(parameters: Parameters, setbacks: int) -> int:
    """Return the assumed network delay in ms. It grows exponentially as views keep failing, up to a limit."""
    base: int = parameters.delta_ms
    if setbacks < SETBACKS_PER_DOUBLING:
        return base
    doublings = min(setbacks // SETBACKS_PER_DOUBLING, DELTA_MAX_MS.bit_length())
    return min(base << doublings, max(base, DELTA_MAX_MS))


def advance_timeout_ms(parameters: Parameters, delta: int, extra_ms: int = 0) -> int:
    """Return the time from when a proposal is due until a validator gives up on its view.

    `delta` is the assumed network delay in ms. `extra_ms` is the extra time that a long view allows for executing its block. It counts
    twice, because the leader executes the block first, and the voters after it.
    """
    return ADVANCE_TIMER_DELTAS * delta + parameters.execution_budget_ms + 2 * extra_ms


class EndedView(NamedTuple):
    """A view that has ended, and how it ended."""

    view: int
    nullified: bool
    lasted_ms: int
    """Duration of the view in ms, measured from the time when its proposal was due."""


class Backoff:
    """Lengthens view timeouts after failed views, and shortens them again after successful ones.

    Timeouts grow with a counter of "setbacks". A skipped view adds 1. A view that is notarized but not finalized adds 2.
    A view that is finalized within the assumed network delay (delta) subtracts 1.
    """

    def __init__(self, parameters: Parameters) -> None:
        self._parameters = parameters
        self._settled = 0
        """Value of the back-off counter as of the newest finalized view. The higher the counter, the longer the view timeouts."""
        self._ended: list[EndedView] = []
        """Views that have ended since the newest finalization."""
        self._max = SETBACKS_PER_DOUBLING * ((DELTA_MAX_MS - 1) // parameters.delta_ms).bit_length()
        """Upper limit of the back-off counter. A higher count would not lengthen view timeouts any further."""

    def leave(self, ended: EndedView) -> None:
        self._ended.append(ended)
        del self._ended[: -self._max - 1]

    def finalize(self, view: int) -> None:
        """Record that a view was finalized. If the view was fast enough, reduce the timeout back-off by one step."""
        lasted_ms = next((ended.lasted_ms for ended in self._ended if ended.view == view), 0)
        setbacks = self._sum(ended for ended in self._ended if ended.view < view)
        self._ended = [ended for ended in self._ended if ended.view > view]
        self._settled = max(0, setbacks - (lasted_ms <= delta_ms(self._parameters, setbacks)))

    def _sum(self, views: Iterable[EndedView]) -> int:
        return min(self._max, self._settled + sum(1 if ended.nullified else LATE_SETBACKS for ended in views))

    @property
    def delta_ms(self) -> int:
        """The assumed network delay in ms. It grows with the number of failed views."""
        pending = bool(self._ended) and not self._ended[-1].nullified
        return delta_ms(self._parameters, self._sum(self._ended[:-1] if pending else self._ended))


class Rhythm(Enum):
    """A pace that needs no number."""

    BLOCK_TIME = "block time"
    """A block is due after the network's block time, or after the idle block time if there is no work."""
    ON_REQUEST = "on request"
    """No block is due until one is requested. Until then, the view does not time out."""


@dataclass(frozen=True, slots=True)
class Interval:
    """A pace at which a block is due a fixed time after its parent, even if it is empty."""

    ms: int


Pace = Rhythm | Interval
"""The rule for when a chain's next block is due."""


@dataclass(frozen=True, slots=True)
class Schedule:
    """The deadlines of one view, in local ms."""

    due: int
    """Time at which the leader should propose."""
    wake: int
    """Time at which to remind the leader to propose, if this node has something for a block and has seen no proposal."""
    proposal_timer: int
    advance_timer: int
    delta: int


def compute_schedule(
    parameters: Parameters,
    delta: int,
    entered_ms: int,
    parent_seen_ms: int,
    work_seen_ms: int | None,
    above_boundary: bool,
    requested_ms: int | None = None,
    pace: Pace = Rhythm.BLOCK_TIME,
    extra_ms: int = 0,
) -> Schedule | None:
    """Compute when a view's leader should propose, and when the view times out. `delta` is the assumed network delay. Times are in ms.

    The proposal is due as `pace` says, or at `requested_ms` if that is earlier. Return None if none is due at any time.
    `work_seen_ms` is None while the chain is idle. `extra_ms` extends the timeouts.
    `above_boundary` means that the parent is the committee's last block. The wait is then short, to speed up the committee change.
    """
    if above_boundary:
        moments = [parent_seen_ms + min(parameters.block_time_ms, BOUNDARY_WAIT_DELTAS * delta)]
    else:
        moments = _paced_moments(parameters, pace, parent_seen_ms, work_seen_ms)
        if requested_ms is not None:
            moments.append(requested_ms)
    if not moments:
        return None
    due = max(entered_ms, min(moments))
    return Schedule(
        due=due,
        wake=due + delta // 2,
        proposal_timer=due + PROPOSAL_TIMER_DELTAS * delta + extra_ms,
        advance_timer=due + advance_timeout_ms(parameters, delta, extra_ms),
        delta=delta,
    )


def _paced_moments(parameters: Parameters, pace: Pace, parent_seen_ms: int, work_seen_ms: int | None) -> list[int]:
    """Return the times from which `pace` asks for a block."""
    match pace:
        case Rhythm.BLOCK_TIME:
            idle_ms = parent_seen_ms + parameters.idle_block_time_ms
            return [idle_ms] if work_seen_ms is None else [idle_ms, max(parent_seen_ms + parameters.block_time_ms, work_seen_ms)]
        case Rhythm.ON_REQUEST:
            return []
        case Interval(ms):
            return [parent_seen_ms + ms]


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
        """Return the range of recent views to check for a leader's votes. A leader that voted in none is considered offline.

        Return an empty range if this node missed the certificate of any of these views, because it cannot tell who voted.
        """
        views = range(view - self._skip_views, view)
        return views if self._certified.issuperset(views) else range(0)

    def seen_since(self, view: int, position: int) -> bool:
        """Return whether the committee member at `position` voted in `view` or later."""
        return self._last_seen.get(position, 0) >= view

    def enter(self, view: int) -> None:
        """Record the start of `view`, and drop older views that no longer matter for detecting offline leaders."""
        self._certified = {v for v in self._certified if v >= view - self._skip_views}
