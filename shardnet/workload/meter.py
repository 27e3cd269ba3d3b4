"""Counts the blocks and the ended actions of a stretch of a run."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable
from dataclasses import dataclass, field
from itertools import pairwise
from typing import NamedTuple

from shardnet.workload.actions import Action, Cause, Part
from shardnet.workload.driver import Progress
from shardnet.workload.engines import Engine

TOLERANCE = 0.05
"""In a steady stretch, the rates of the halves differ by at most this share. So do the gas of the blocks and that of the ended actions."""
WAITS_MAX = 100_000
"""Maximum number of waits that a median is taken from."""


@dataclass(slots=True)
class Tally:
    """The totals of some ended actions. Gas, fees, crossings and waits are those of the successful ones."""

    succeeded: int = 0
    failed: int = 0
    crossed: int = 0
    gas: int = 0
    fee_wei: int = 0
    local_waits: list[float] = field(default_factory=list)
    crossing_waits: list[float] = field(default_factory=list)
    first_failed: Action | None = None

    def add(self, action: Action) -> None:
        if action.failure is not None:
            self.failed += 1
            self.first_failed = self.first_failed or action
            return
        has_crossed = action.has_crossed
        self.succeeded += 1
        self.crossed += has_crossed
        self.gas += action.gas
        self.fee_wei += sum(part.fee_wei for part in action.parts)
        waits = self.crossing_waits if has_crossed else self.local_waits
        if len(waits) < WAITS_MAX:
            waits.append(action.wait)


class Function(NamedTuple):
    """The function that a transaction or delivery calls."""

    kind: str
    to: str | None
    selector: bytes


@dataclass(slots=True)
class ShardMeter:
    """The use of one shard's blocks."""

    times: list[float] = field(default_factory=list)
    """The time of the block before the stretch, and of each block in it."""
    successes: list[int] = field(default_factory=list)
    """The number of successful actions that have ended in each block."""
    gas: int = 0
    """The gas of the blocks, including that of other senders."""
    delivery_gas: int = 0
    messages: int = 0
    transaction_delay: float = 0
    delivery_delay: float = 0
    """The total seconds by which the workload's transactions and deliveries came later than on an idle network."""
    gas_by_function: Counter[Function] = field(default_factory=Counter)
    examples: dict[Function, Cause] = field(default_factory=dict)

    def rate(self, first: int, end: int) -> float:
        """Return the successful actions per second in a range of the blocks."""
        seconds = self.times[end] - self.times[first] if end > first else 0
        return sum(self.successes[first:end]) / seconds if seconds else 0.0


class Meter:
    """The measurements of one stretch."""

    def __init__(self, engine: Engine, block_times: Iterable[float]) -> None:
        """`block_times` has the time of each shard's newest block."""
        self._engine = engine
        self.shards = [ShardMeter([time]) for time in block_times]
        self.total = Tally()
        self.by_name: dict[str, Tally] = defaultdict(Tally)
        self.delayed_times: set[float] = set()
        """The times of the blocks that had a delayed transaction or delivery."""
        self._mined_gas = 0
        self._ended_gas = 0

    def add(self, progress: Progress) -> None:
        """Count one block."""
        shard = self.shards[progress.block.shard]
        shard.times.append(progress.block.time)
        shard.successes.append(sum(action.failure is None for action in progress.ended))
        shard.gas += sum(int(receipt["gasUsed"], 16) for receipt in progress.block.receipts)
        for part in progress.parts:
            self._add_part(part)
        for action in progress.ended:
            self.total.add(action)
            self.by_name[action.name].add(action)
            self._ended_gas += action.gas

    def _add_part(self, part: Part) -> None:
        shard = self.shards[part.shard]
        cause = part.cause
        usual_blocks = self._engine.delivery_blocks if cause.is_delivery else 1
        delay = max(0.0, part.time - cause.since - usual_blocks * self._engine.block_seconds)
        if delay:
            self.delayed_times.add(part.time)
        if cause.is_delivery:
            shard.delivery_gas += part.gas
            shard.delivery_delay += delay
        else:
            shard.transaction_delay += delay
        shard.messages += part.messages
        self._mined_gas += part.gas
        function = Function(cause.kind, cause.to if cause.data else None, cause.data[:4])
        shard.gas_by_function[function] += part.gas
        shard.examples.setdefault(function, cause)

    @property
    def block_times(self) -> list[float]:
        """The time of each shard's newest block."""
        return [shard.times[-1] for shard in self.shards]

    @property
    def rate(self) -> float:
        """Successful actions per second."""
        return sum(shard.rate(0, len(shard.successes)) for shard in self.shards)

    @property
    def actions_per_block(self) -> float:
        """Successful actions per block of every shard."""
        return sum(sum(shard.successes) / len(shard.successes) for shard in self.shards if shard.successes)

    @property
    def halves(self) -> tuple[float, float]:
        """The rates of the first and the second half."""
        rates = [
            [shard.rate(*blocks) for blocks in pairwise((0, len(shard.successes) // 2, len(shard.successes)))] for shard in self.shards
        ]
        return sum(first for first, _ in rates), sum(second for _, second in rates)

    @property
    def is_steady(self) -> bool:
        """Whether the halves agree, and no backlog has grown or shrunk."""
        first, second = self.halves
        return abs(first - second) <= TOLERANCE * self.rate and abs(self._ended_gas - self._mined_gas) <= TOLERANCE * self._mined_gas
