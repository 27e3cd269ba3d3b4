"""The first and the last tenth of a run, which show whether a network slows down as its state grows.

An uninterrupted run cannot be cut into tenths afterwards. Admission runs up to 50,000 transactions ahead of execution, so the first tenth
would pay for admitting later transactions, and the last for admitting none. Blocks do not end at a tenth either. So the run is sent in
three parts, and each starts once the previous one is mined and finalized. A tenth's CPU time then covers exactly its own transactions,
from admission to storage. Only background work, such as a compaction, can cross into the next part.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from enum import Enum, auto

from benchmarks.statistics import rounded


class Part(Enum):
    """The share of a run's transactions that is sent without a pause."""

    WHOLE = auto()
    FIRST = auto()
    MIDDLE = auto()
    LAST = auto()

    def of(self, batches: int) -> range:
        """Return the numbers of this part's batches, in a lane that has `batches` in all."""
        tenth = round(batches / 10)
        match self:
            case Part.WHOLE:
                return range(batches)
            case Part.FIRST:
                return range(tenth)
            case Part.MIDDLE:
                return range(tenth, batches - tenth)
            case Part.LAST:
                return range(batches - tenth, batches)


@dataclass(frozen=True, slots=True)
class Stretch:
    """The time from sending a part until it was finalized, on the monotonic clock, and the network's CPU time in it."""

    started: float
    ended: float
    network_cpu_seconds: float | None


@dataclass(frozen=True, slots=True)
class Tenth:
    """The results of one tenth of a run."""

    transactions: int
    """Number of transactions that were mined and succeeded."""
    blocks: int
    per_second: float
    """Successful transactions per second until the last was mined. This includes up to one block time of waiting for the last block."""
    cpu_us: float | None
    """CPU microseconds of the network per mined transaction. None if the benchmark did not start it."""


@dataclass(frozen=True, slots=True)
class Tenths:
    """The first and the last tenth of one run."""

    first: Tenth
    last: Tenth

    @property
    def rate_ratio(self) -> float:
        """The rate of the last tenth divided by that of the first."""
        return self.last.per_second / self.first.per_second

    @property
    def cpu_ratio(self) -> float | None:
        """The CPU time per transaction of the last tenth divided by that of the first, or None if one was not measured."""
        return self.last.cpu_us / self.first.cpu_us if self.last.cpu_us and self.first.cpu_us else None

    def as_json(self) -> dict[str, object]:
        sizes = {
            "first_tenth_transactions": self.first.transactions,
            "last_tenth_transactions": self.last.transactions,
            "first_tenth_blocks": self.first.blocks,
            "last_tenth_blocks": self.last.blocks,
        }
        return {**sizes, **{figure.name: rounded(figure.read(self), 3) for figure in FIGURES}}


@dataclass(frozen=True, slots=True)
class TenthsFigure:
    """One reported figure of the tenths, with its name in JSON, and its label and decimals in tables."""

    name: str
    label: str
    digits: int
    read: Callable[[Tenths], float | None]


FIGURES = (
    TenthsFigure("first_tenth_per_second", "first tenth, per second", 0, lambda tenths: tenths.first.per_second),
    TenthsFigure("last_tenth_per_second", "last tenth, per second", 0, lambda tenths: tenths.last.per_second),
    TenthsFigure("last_to_first_rate", "rate, last / first", 2, lambda tenths: tenths.rate_ratio),
    TenthsFigure("first_tenth_cpu_us", "first tenth, CPU us each", 0, lambda tenths: tenths.first.cpu_us),
    TenthsFigure("last_tenth_cpu_us", "last tenth, CPU us each", 0, lambda tenths: tenths.last.cpu_us),
    TenthsFigure("last_to_first_cpu", "CPU, last / first", 2, lambda tenths: tenths.cpu_ratio),
)
