"""Summary figures of a network's load: each shard's utilization, and message latencies."""

from __future__ import annotations

from collections.abc import Mapping
from statistics import fmean
from typing import NamedTuple

from shard.placement.measure import ShardLoad, Totals
from shard.placement.prices import Limits


class Bottleneck(NamedTuple):
    """A shard's tightest per-block gas limit, and its average usage of that limit."""

    limit: str
    """Which per-block gas limit is tightest: "gas" (overall), "inbound" (all cross-shard receipts) or "calls" (cross-shard calls)."""
    used: float
    """Average gas per block that counts towards this limit."""
    most: int
    """Value of this limit, in gas per block."""

    @property
    def share(self) -> float:
        """The fraction of the limit that is used. It can exceed 1."""
        return self.used / self.most


def gas_of(totals: Totals) -> float:
    """Return the total gas of user transactions, incoming cross-shard transfers and incoming cross-shard calls."""
    return totals.users_gas + totals.credits_gas + totals.calls_gas


def fullest(totals: Totals, limits: Limits) -> Bottleneck:
    """Return the per-block gas limit that a shard comes closest to reaching, together with the shard's average usage."""
    blocks = max(1.0, totals.blocks)
    calls = totals.calls_gas if limits.rules.counts_actual_usage else totals.counted
    used = {
        "gas": (gas_of(totals) / blocks, limits.gas),
        "inbound": ((totals.credits_gas + calls) / blocks, limits.inbound),
        "calls": (calls / blocks, limits.calls),
    }
    return max((Bottleneck(name, *pair) for name, pair in used.items()), key=lambda one: one.share)


def latencies(loads: Mapping[int, ShardLoad]) -> dict[tuple[int, int], float]:
    """Return the mean delivery time of cross-shard messages in seconds, by (source, destination).

    Only recent messages that both shards still report are counted.
    """
    sent = {(source, destination, nonce): at for source, load in loads.items() for destination, nonce, at in load.sent}
    found: dict[tuple[int, int], list[int]] = {}
    for destination, load in loads.items():
        for source, nonce, at in load.came:
            since = sent.get((source, destination, nonce))
            if since is not None:
                found.setdefault((source, destination), []).append(max(0, at - since))
    return {channel: fmean(seconds) for channel, seconds in found.items()}
