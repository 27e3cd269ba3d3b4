"""Measures how fast each lagging chain replays its peers' blocks, and estimates the time left."""

from __future__ import annotations

import math
import statistics
from collections import deque
from typing import Any, NamedTuple

from node.backend.values import Replay
from node.core.chains.chain import Chain
from node.core.core import Core
from node.core.history.checkpoint_start import NO_CHECKPOINT
from node.core.sync.ranges import is_far

SAMPLE_INTERVAL_MS = 2_000
SAMPLES_MAX = 30
"""Number of samples per chain. The estimate rests on the last minute."""
LONG_SECONDS = 600
"""A replay of the beacon chain with more time left than this points to the setting `checkpoint_start`."""
SKIP_ADVICE = "to skip the old blocks, restart the node with --checkpoint-start and --trusted-root"


class _Sample(NamedTuple):
    at_ms: int
    height: int
    target: int


def _target(chain: Chain[Any]) -> int:
    """Return the height that a chain must reach. The median of the claims keeps one lying peer from setting it."""
    at = chain.position()
    claims = [height for height in chain.sync.sources.claims().values() if is_far(height, at.final)]
    return max(at.proven, statistics.median_low(claims) if claims else 0)


class ReplayMonitor:
    """Samples the heights of the chains that are far behind."""

    def __init__(self, core: Core) -> None:
        self._core = core
        self._samples: dict[Chain[Any], deque[_Sample]] = {}
        self._next_ms = 0
        self._jump = 0

    def update(self, now_ms: int) -> None:
        """Take a sample, if one is due. A checkpoint or a downloaded state starts a chain's samples anew."""
        if now_ms < self._next_ms:
            return
        self._next_ms = now_ms + SAMPLE_INTERVAL_MS
        jump = self._core.gaps.skipped_below
        earlier = self._samples if jump == self._jump else {}
        self._jump = jump
        self._samples = {}
        for chain in self._core.chains:
            sample = _Sample(now_ms, chain.tree.head.info.height, _target(chain))
            if is_far(sample.target, sample.height) and chain.is_behind:
                self._samples[chain] = earlier.get(chain, deque(maxlen=SAMPLES_MAX))
                self._samples[chain].append(sample)

    def replays(self) -> list[Replay]:
        """Return the chains that are far behind, and have executed blocks in the last minute."""
        moving = {chain: samples for chain, samples in self._samples.items() if samples[-1].height > samples[0].height}
        return [self._estimate(chain, samples[0], samples[-1]) for chain, samples in moving.items()]

    def claimed_height(self, shard: int) -> int:
        """Return the height that peers report for a shard. Return 0 unless it, or the beacon chain that would prove it, is behind."""
        chain = self._core.shards.get(shard)
        return _target(chain) if chain is not None and (chain.is_behind or self._core.beacon.is_behind) else 0

    def _estimate(self, chain: Chain[Any], first: _Sample, last: _Sample) -> Replay:
        context = self._core.context
        elapsed_ms = last.at_ms - first.at_ms
        # A target that has grown faster than blocks are made was outdated before.
        growth = min(max(0, last.target - first.target), elapsed_ms / context.parameters.block_time_ms)
        gained = last.height - first.height - growth
        seconds = math.ceil((last.target - last.height) * elapsed_ms / gained / 1000) if gained > 0 else None
        is_long = chain is self._core.beacon and (seconds is None or seconds > LONG_SECONDS)
        return Replay(chain.number, last.height, last.target, seconds, self._advice() if is_long else None)

    def _advice(self) -> str | None:
        if not self._core.context.checkpoint_start:
            return SKIP_ADVICE
        beacon = self._core.beacon
        return NO_CHECKPOINT if beacon.start_peers() and beacon.checkpoint_start.is_missed else None
