"""The histogram of the time that each delivery step of cross-shard messages takes.

All messages of a block pass a step together. The library's histogram takes one sample per call, so this one takes a count as well.
"""

from __future__ import annotations

import math
from bisect import bisect_left
from collections.abc import Iterator, Sequence
from itertools import accumulate

from prometheus_client.core import HistogramMetricFamily, Metric
from prometheus_client.registry import Collector
from prometheus_client.utils import floatToGoString

from node.core.message_timing import STEPS


class MessageSteps(Collector):
    """Collects `shardnet_message_step_seconds`."""

    def __init__(self, bounds_seconds: Sequence[float]) -> None:
        self._bounds_seconds = (*bounds_seconds, math.inf)
        self._counts = {step: [0] * len(self._bounds_seconds) for step in STEPS}
        self._sums_seconds = dict.fromkeys(STEPS, 0.0)

    def observe(self, step: str, seconds: float, count: int) -> None:
        """Record that `count` messages each took `seconds` for a step."""
        self._counts[step][bisect_left(self._bounds_seconds, seconds)] += count
        self._sums_seconds[step] += seconds * count

    def collect(self) -> Iterator[Metric]:
        family = HistogramMetricFamily(
            "shardnet_message_step_seconds", "Time from the previous step of a message between shards to this one.", labels=("step",)
        )
        for step, counts in self._counts.items():
            buckets = zip(map(floatToGoString, self._bounds_seconds), accumulate(counts), strict=True)
            family.add_metric((step,), list(buckets), self._sums_seconds[step])
        yield family
