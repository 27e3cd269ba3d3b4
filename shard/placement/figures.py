"""What a network's load looks like: figures for each shard, and the time that messages take."""

from __future__ import annotations

from collections.abc import Mapping
from statistics import fmean
from typing import NamedTuple

from shard.placement.measure import ShardLoad, Totals
from shard.placement.prices import Limits


class Bottleneck(NamedTuple):
    """The limit of a block that a shard comes closest to, on average."""

    limit: str
    """gas, inbound (receipts of other shards) or calls (calls of other shards)."""
    used: float
    """Gas per block."""
    most: int
    """Gas that a block can hold."""

    @property
    def share(self) -> float:
        """How full it is, from 0 to 1 and sometimes more."""
        return self.used / self.most


def gas_of(totals: Totals) -> float:
    """All gas."""
    return totals.users_gas + totals.credits_gas + totals.calls_gas


def fullest(totals: Totals, limits: Limits) -> Bottleneck:
    """The fullest limit of a shard."""
    blocks = max(1.0, totals.blocks)
    used = {
        "gas": (gas_of(totals) / blocks, limits.gas),
        "inbound": ((totals.credits_gas + totals.counted) / blocks, limits.inbound),
        "calls": (totals.counted / blocks, limits.calls),
    }
    return max((Bottleneck(name, *pair) for name, pair in used.items()), key=lambda one: one.share)


def latencies(loads: Mapping[int, ShardLoad]) -> dict[tuple[int, int], float]:
    """Mean seconds from the block that sent a message to the block that took it in, by source and destination.

    Only the newest messages count, and only those that both shards remember.
    """
    sent = {(source, destination, nonce): at for source, load in loads.items() for destination, nonce, at in load.sent}
    found: dict[tuple[int, int], list[int]] = {}
    for destination, load in loads.items():
        for source, nonce, at in load.came:
            since = sent.get((source, destination, nonce))
            if since is not None:
                found.setdefault((source, destination), []).append(max(0, at - since))
    return {channel: fmean(seconds) for channel, seconds in found.items()}
