"""The `quorum` field of `/health`, which nodes write and commands read (docs/guide/monitoring.md#failures-tolerated)."""

from __future__ import annotations

import msgspec


class ChainQuorum(msgspec.Struct, frozen=True):
    """One node's report of which validators are voting on one chain, and of how many more node failures the chain tolerates."""

    chain: int
    hosted: bool
    """Whether the node runs the chain. If not, all other fields come from the votes on the beacon chain."""
    epoch: int
    """First epoch of the committee whose votes the node sees."""
    view: int
    voting: list[int]
    missing: list[int]
    """Committee members without a recent vote."""
    failures_tolerated: int | None
    """Number of further nodes that may fail; 0 in a stall. None on an observer, while the node syncs, and in a committee's first view."""
    needed: list[int]
    """Validators whose node cannot stop without stalling the chain, now or under a committee that is already drawn."""


class SeatReturn(msgspec.Struct, frozen=True):
    """The earliest time at which a validator without a committee seat can join a shard's committee."""

    validator: int
    epoch: int
    blocks: int
    """Beacon blocks until that epoch begins."""
    idle_seconds: int
    """Time that those blocks take on an idle network."""


class QuorumReport(msgspec.Struct, frozen=True):
    """One node's estimate of how close the network is to a stall."""

    validators: list[int]
    """The node's own validators."""
    chains: list[ChainQuorum]
    """The shards in order, then the beacon chain."""
    unseated: list[SeatReturn]
