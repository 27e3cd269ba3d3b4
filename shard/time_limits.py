"""The time that a node gives one transaction. This is node policy, not a validity rule (docs/decisions/0027-slow-transactions.md)."""

from __future__ import annotations

from primitives.parameters import Parameters

TRANSACTION_TIMEOUT_MS = 125
"""Minimum wall-clock time after which a running transaction counts as slow. Only a long consensus view has time for a slow transaction."""
LIGHT_GAS = 100_000
"""Highest gas limit at which a transaction is assumed not to be slow. Even the slowest code uses up this much gas before the timeout."""
CPU_LIMIT_MS = 2_000
"""CPU time up to which a transaction is mined, in a network where other nodes must execute the transaction too."""
SOLO_CPU_LIMIT_MS = 30_000
"""CPU time up to which a transaction is mined by a node that has all the stake."""
ALLOWANCE_PERCENT = 125
"""CPU time that one block gives its slow transactions, as a percentage of the limit for one transaction.

The margin ensures that a transaction that passed gas estimation is mined even if it then runs a little slower.
"""
BUSY_FACTOR = 3
"""Ratio of wall-clock time to CPU time that a proposer tolerates for slow transactions, because other programs may share the machine."""


def transaction_timeout_ms(parameters: Parameters) -> float:
    """Return the wall-clock time after which a running transaction counts as slow."""
    return max(TRANSACTION_TIMEOUT_MS, parameters.build_budget_ms / 2)


def cpu_limit_ms(parameters: Parameters, *, has_all_stake: bool) -> int:
    """Return the CPU time up to which a node mines a transaction."""
    return max(SOLO_CPU_LIMIT_MS if has_all_stake else CPU_LIMIT_MS, int(transaction_timeout_ms(parameters)))


def cpu_allowance_ms(limit_ms: int) -> int:
    """Return the CPU time for all slow transactions of one block, given the CPU time limit of one transaction."""
    return limit_ms * ALLOWANCE_PERCENT // 100


def wall_allowance_ms(limit_ms: int) -> int:
    """Return the wall-clock time for all slow transactions of one block, given the CPU time limit of one transaction."""
    return BUSY_FACTOR * cpu_allowance_ms(limit_ms)


def over_limit(limit_ms: int) -> str:
    """Return the words that tell a user which CPU time limit a transaction has exceeded."""
    return f"more than {limit_ms / 1000:g} s of processor time"
