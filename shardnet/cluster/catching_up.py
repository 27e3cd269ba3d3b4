"""Follows nodes that catch up, so that a command which waits for them times out only without progress.

A growing height alone is no progress, because a node may follow its peers forever and never become ready. So each kind of progress leads
to a goal, and can occur only a finite number of times (docs/contributing/decisions/timeouts.md).
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from primitives.support.texts import printable
from shardnet.cluster.health import fetch_health
from shardnet.cluster.layout import Options
from shardnet.cluster.status import NodeStatus

SAMPLE_SECONDS = 5.0
"""Interval between two requests for a node's health report. Most waits end before the first."""
SAMPLE_TIMEOUT_SECONDS = 30.0
"""Timeout of such a request. A node that catches up is busy, and may respond slowly."""
NOTE_SECONDS = 30.0
"""Minimum time between two messages about the progress."""
SETBACKS_MAX = 3
"""Number of laps that count as progress although they are no shorter than the lap before. A node's first target may be outdated."""
DOWNLOAD_TARGETS_MAX = 16
"""Number of blocks whose state a download may fetch in turn. After that, only a higher percentage is progress."""


@dataclass(slots=True)
class _Pursuit:
    """A height that approaches a moving target in laps. Each lap ends where the target was when the lap began."""

    height: int = -1
    goal: int = -1
    lap_blocks: int | None = None
    setbacks: int = 0

    def advances(self, height: int, target: int) -> bool:
        """Record a sample, and return whether it is progress."""
        if height <= self.height:
            return False
        self.height = height
        if height >= self.goal:
            lap_blocks = max(0, target - height)
            self.setbacks += self.lap_blocks is not None and lap_blocks >= self.lap_blocks
            self.lap_blocks = lap_blocks
            self.goal = target
        return self.setbacks <= SETBACKS_MAX


@dataclass(slots=True)
class _Download:
    """The download of a shard's state, which moves on to a newer block if it takes long."""

    percent: int = -1
    nodes: int = 0
    targets: set[int] = field(default_factory=set)

    def advances(self, height: int, percent: int, nodes: int) -> bool:
        """Record a sample, and return whether it is progress."""
        if len(self.targets) <= DOWNLOAD_TARGETS_MAX and height not in self.targets:
            self.targets.add(height)
            self.nodes = min(self.nodes, nodes)  # The count may have restarted.
        is_progress = percent > self.percent or (nodes > self.nodes and len(self.targets) <= DOWNLOAD_TARGETS_MAX)
        self.percent = max(self.percent, percent)
        self.nodes = max(self.nodes, nodes)
        return is_progress


class Progress:
    """Decides from successive health reports whether nodes get closer to their peers."""

    def __init__(self) -> None:
        self._pursuits: dict[tuple[int, str], _Pursuit] = {}
        self._downloads: dict[tuple[int, int], _Download] = {}

    def advances(self, node: int, health: Mapping[str, Any], beacon_height: int) -> list[str]:
        """Record a report, and describe each task of the node that has advanced. `beacon_height` is the highest of all nodes."""
        found = []
        if (verified := health.get("verified_height")) and self._pursuit(node, "committees").advances(verified, beacon_height):
            found.append(f"has verified the committees up to block {verified}")
        for one in health.get("replaying", ()):
            if self._pursuit(node, one["name"]).advances(one["height"], one["target"]):
                found.append(describe_replay(one))
        for one in health.get("joining", ()):
            if self._downloads.setdefault((node, one["shard"]), _Download()).advances(one["height"], one["percent"], one["nodes"]):
                found.append(f"is downloading the state of shard {one['shard']}: {one['percent']} %")
        return [printable(f"node {node} {task}") for task in found]

    def _pursuit(self, node: int, name: str) -> _Pursuit:
        return self._pursuits.setdefault((node, name), _Pursuit())


class CatchUpWatch:
    """Samples the health of the nodes that a command waits for, and reports their progress to `note`. Times are `time.monotonic`.

    Requests run in threads, at most one per node, so that a slow node delays neither the other nodes nor Ctrl-C.
    """

    def __init__(self, options: Options, note: Callable[[str], None], now: float) -> None:
        self._options = options
        self._note = note
        self._progress = Progress()
        self._requests: dict[int, threading.Thread] = {}
        self._reports: dict[int, dict[str, Any]] = {}
        self._sample_at = now + SAMPLE_SECONDS
        self._note_at = now
        self._unreported: dict[int, list[str]] = {}
        self.advanced_at: float | None = None
        """Time of the last progress of any node."""

    def update(self, late: Iterable[int], statuses: Sequence[NodeStatus | None], now: float) -> None:
        """If a sample is due, evaluate the reports that have arrived from the `late` nodes, and request new ones."""
        if now < self._sample_at:
            return
        self._sample_at = now + SAMPLE_SECONDS
        beacon_height = max((status.chains[-1].finalized.number for status in statuses if status is not None), default=0)
        unreported = {}
        for node in late:
            tasks = self._progress.advances(node, self._take_report(node), beacon_height)
            if tasks:
                self.advanced_at = now
            unreported[node] = tasks or self._unreported.get(node, [])
        self._unreported = unreported
        if now >= self._note_at and any(unreported.values()):
            self._note("still waiting; " + "; ".join(task for tasks in unreported.values() for task in tasks))
            self._note_at = now + NOTE_SECONDS
            self._unreported = {}

    def _take_report(self, node: int) -> dict[str, Any]:
        """Return the node's report, or {} if none has arrived. Request the next one, unless a request is pending."""
        if node in self._requests and self._requests[node].is_alive():
            return {}
        report = self._reports.pop(node, {})
        self._requests[node] = threading.Thread(target=self._fetch, args=(node,), name="health", daemon=True)
        self._requests[node].start()
        return report

    def _fetch(self, node: int) -> None:
        self._reports[node] = fetch_health(self._options, node, SAMPLE_TIMEOUT_SECONDS) or {}


def describe_replay(one: Mapping[str, Any]) -> str:
    """Describe an entry of the `/health` field `replaying`, as the rest of a sentence that starts with the node."""
    seconds = one["seconds_left"]
    left = "not gaining on its peers" if seconds is None else f"about {_rough_time(seconds)} left"
    advice = "" if one["advice"] is None else f"; {one['advice']}"
    return f"is replaying {one['name']}: block {one['height']} of {one['target']}, {left}{advice}"


def _rough_time(seconds: int) -> str:
    if seconds < 120:
        return f"{seconds} s"
    return f"{round(seconds / 60)} min" if seconds < 7200 else f"{seconds / 3600:.1f} h"
