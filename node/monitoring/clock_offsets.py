"""Detects wrong clocks from the timestamps of proposed beacon blocks (docs/reference/health.md#clocks).

A proposer can claim any time, so a finding is only a warning. It never makes the node unhealthy.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterator
from dataclasses import dataclass

from prometheus_client.core import GaugeMetricFamily
from prometheus_client.registry import Collector

from node.core.core import Core
from node.core.effects import Now

SAMPLES_MAX = 3
"""Number of proposals remembered per validator. Its clock counts as slower only if all of them were old on arrival."""
SAMPLE_AGE_MS_MAX = 600_000
"""Time after which a proposal no longer counts, so that a warning ends if its validator stays offline."""
LAG_MS_MAX = 1_750
"""Normal age of a timestamp on arrival, without the network delay: one second of rounding, and the rest for building and queues."""
STEP_MS_MAX = 250
"""A larger jump of the local clock makes earlier samples obsolete."""


@dataclass(frozen=True, slots=True)
class _Sample:
    """A proposal's timestamp minus the local time of its arrival."""

    offset_ms: int
    taken: Now

    def is_current(self, now: Now) -> bool:
        age_ms = now.monotonic_ms - self.taken.monotonic_ms
        return age_ms <= SAMPLE_AGE_MS_MAX and abs(now.wall_ms - self.taken.wall_ms - age_ms) <= STEP_MS_MAX


class ClockOffsets(Collector):
    """Compares other validators' clocks with this machine's, and exports this machine's time."""

    def __init__(self, core: Core, now: Callable[[], Now]) -> None:
        self._core = core
        self._now = now
        self._samples: dict[int, deque[_Sample]] = {}

    def record(self, validator: int, offset_ms: int) -> None:
        """Record how far the timestamp of a validator's proposal was ahead of the local clock. It is negative if it was behind."""
        self._samples.setdefault(validator, deque(maxlen=SAMPLES_MAX)).append(_Sample(offset_ms, self._now()))

    def warnings(self) -> list[str]:
        """Return at most two sentences: one for the validators with faster clocks, and one for those with slower clocks."""
        now = self._now()
        drift_ms = self._core.context.parameters.clock_drift_max_ms
        lag_ms = LAG_MS_MAX + self._core.context.parameters.delta_ms
        faster = {}
        slower = {}
        for validator, samples in sorted(self._samples.items()):
            offsets = [sample.offset_ms for sample in samples if sample.is_current(now)]
            # A delay only lowers an offset, so one sample proves a faster clock.
            if offsets and offsets[-1] > drift_ms:
                faster[validator] = offsets[-1]
            elif len(offsets) == SAMPLES_MAX and max(offsets) < -drift_ms - lag_ms:
                slower[validator] = -max(offsets)
        found = []
        if faster:
            found.append(
                f"blocks of validator {_listed(faster)} are {_seconds(faster)} s ahead of this machine's clock, "
                "so this node does not vote for them: correct the clock that is wrong"
            )
        committee = self._core.beacon.committee
        if 3 * sum(member.stake for member in committee.members if member.index in slower) >= committee.total:
            found.append(
                f"this machine's clock is {_seconds(slower)} s ahead of the blocks of validator {_listed(slower)}: "
                "correct the clock that is wrong, or check why blocks arrive late"
            )
        return found

    def collect(self) -> Iterator[GaugeMetricFamily]:
        yield GaugeMetricFamily("shardnet_clock_timestamp_seconds", "Unix time of this node's machine.", value=self._now().wall_ms / 1000)


def _listed(offsets_ms: dict[int, int]) -> str:
    return ", ".join(map(str, offsets_ms))


def _seconds(offsets_ms: dict[int, int]) -> int:
    """Return the smallest of the offsets, rounded to seconds."""
    return round(min(offsets_ms.values()) / 1000)
