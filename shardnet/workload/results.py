"""The results of measuring a workload. Their fields are those of the JSON output (docs/reference/workloads.md#results)."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum


class Limit(StrEnum):
    """The things that can limit a workload's rate."""

    GAS = "gas limit"
    DELIVERIES = "deliveries"
    OUTBOX = "Outbox"
    RATE = "offered rate"
    NODES = "the nodes"
    CLIENT = "this client"
    FAILURES = "failures"


@dataclass(frozen=True, slots=True, kw_only=True)
class Bottleneck:
    """The limit of the rate, and the use of the shard on which actions wait longest."""

    limit: Limit
    shard: int
    block_share: float
    """The share of that shard's gas limit that its blocks have used."""
    delivery_share: float
    """The share of its gas limit that deliveries have used."""
    function: str | None
    """The function that takes most of the limiting gas, or None if the shard has run nothing."""
    function_share: float


@dataclass(frozen=True, slots=True, kw_only=True)
class Figures:
    """The measurements of all actions, or of those with one name. A figure is None if no action that it describes has succeeded."""

    actions_per_second: float
    succeeded: int
    failed: int
    failure: str | None
    """The place and reason of the first failure."""
    crossed_share: float | None
    gas: float | None
    fee_wei: int | None
    local_wait_seconds: float | None
    crossing_wait_seconds: float | None


@dataclass(frozen=True, slots=True, kw_only=True)
class Row:
    """The measurements of one number of shards, with one share of cross-shard actions."""

    shards: int
    cross_percent: int
    """The share of the actions that got another shard than their user's."""
    total: Figures
    actions: dict[str, Figures]
    actions_per_block: float
    blocks: int
    is_steady: bool
    halves: tuple[float, float]
    bottleneck: Bottleneck


@dataclass(frozen=True, slots=True, kw_only=True)
class BreakEven:
    """The neighbouring shares of cross-shard actions at which some shards are faster than one, and at which they are not."""

    shards: int
    faster_at_percent: int | None
    """None if they are not even faster at 0%."""
    not_faster_at_percent: int | None
    """None if they are still faster at 100%."""
    is_steady: bool
    """Whether all rows that it is based on are steady."""
    has_failures: bool
    """Whether actions have failed in one of those rows."""
    is_full: bool
    """Whether the load has filled the blocks in all of them."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Study:
    """All results of one command."""

    is_real: bool
    """True for a running network, and False for rounds on `shardnet dev`."""
    offered_rate: float | None
    """The actions per second of `--rate`, or None at full speed."""
    gas_limit: int
    block_seconds: float
    highest_base_fee_wei: int
    follows_shard: bool
    """Whether the argument `shard` decides if the workload's actions cross. If not, there is no break-even share."""
    rows: list[Row]
    break_even: list[BreakEven]
