"""A model of the time that slow transactions take on a simulated node. Only the stand-in executor uses it."""

from __future__ import annotations

from dataclasses import dataclass

from shard.engine.interface import Meter
from shard.transactions import Transaction

BURNER = b"\xf2" * 19
"""Start of the addresses of modelled contracts that only use CPU time. The first four bytes of the call data are that time in ms."""
LOOP = b"\xf3" * 20
"""Address of a modelled contract whose time depends on the node's engine. The first four bytes of the call data are its code gas."""
NATIVE_GAS_PER_MS = 1_500_000
"""Speed of a loop on the fast engine."""
REFERENCE_GAS_PER_MS = 4_000
"""Speed of a loop on the reference engine."""
METER_INTERVAL_MS = 25
"""Modelled CPU time between two calls of a transaction's meter."""


def code_gas_of(transaction: Transaction) -> int:
    """Return the gas that a transaction's code uses. Only calls to `LOOP` use any."""
    return int.from_bytes(transaction.data[:4], "big") if transaction.to == LOOP else 0


@dataclass(slots=True)
class Machine:
    """Models how fast a simulated node executes transactions, and counts the simulated time that it spends on them."""

    busy_factor: int = 1
    """Ratio of wall-clock time to CPU time. It exceeds 1 on a machine that other programs share."""
    ignores_time: bool = False
    """True if no transaction takes any time on this node. Its blocks then include transactions that take other nodes minutes."""
    stall_ms: int = 0
    """Time that this node wastes before it proposes a block in a long view."""
    gas_per_ms: int = NATIVE_GAS_PER_MS
    """Speed at which this node runs `LOOP`."""
    job_ms: tuple[int, int] | None = None
    """Minimum and maximum duration of an executor's job, if they differ from the usual ones. This applies to all kinds of executor."""
    wall_ms: int = 0
    cpu_ms: int = 0

    def monotonic(self) -> float:
        """Return the wall clock in seconds."""
        return self.wall_ms / 1000

    def cpu_time(self) -> float:
        """Return the CPU clock in seconds."""
        return self.cpu_ms / 1000

    def cpu_ms_of(self, transaction: Transaction) -> int:
        """Return a transaction's simulated CPU time. Only calls to `LOOP` or to a `BURNER` address take any."""
        if (transaction.to or b"").startswith(BURNER):
            return int.from_bytes(transaction.data[:4], "big")
        return code_gas_of(transaction) // self.gas_per_ms

    def run(self, cpu_ms: int, meter: Meter | None = None) -> None:
        """Advance the clocks by `cpu_ms` of work. Call `meter` periodically, so that it can interrupt the work by raising."""
        left_ms = 0 if self.ignores_time else cpu_ms
        while left_ms:
            step_ms = left_ms if meter is None else min(left_ms, METER_INTERVAL_MS)
            left_ms -= step_ms
            self.cpu_ms += step_ms
            self.wall_ms += step_ms * self.busy_factor
            if meter is not None:
                meter()
