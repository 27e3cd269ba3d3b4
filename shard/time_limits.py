"""Time limits for executing one transaction. They are node policy, not validity rules.

See docs/contributing/decisions/slow-transactions.md.
"""

from __future__ import annotations

from primitives.parameters import Parameters

TRANSACTION_TIMEOUT_MS = 125
"""Shortest timeout for a transaction in an ordinary block, in wall-clock time. A slower one waits for a block with extra build time."""
LIGHT_GAS = 100_000
"""A transaction with at most this gas limit is assumed never to time out. Even the slowest code runs out of gas first."""
CPU_LIMIT_MS = 2_000
"""Maximum CPU time of one transaction in a network with several validator nodes. A slower transaction is never mined."""
SOLO_CPU_LIMIT_MS = 30_000
"""Maximum CPU time of one transaction if this node has all the stake, and so need not wait for other validators to execute it."""
ALLOWANCE_PERCENT = 125
"""Total CPU time for all slow transactions of a block, as a percentage of the CPU time limit of a single transaction.

It exceeds 100, so that a transaction that passed gas estimation is still mined if it runs a little slower in the block.
"""
BUSY_FACTOR = 3
"""Slow transactions get this many times more wall-clock time than CPU time, because other programs may share the machine."""


def transaction_timeout_ms(parameters: Parameters) -> float:
    """Return the wall-clock time after which a running transaction counts as slow."""
    return max(TRANSACTION_TIMEOUT_MS, parameters.build_budget_ms / 2)


def cpu_limit_ms(parameters: Parameters, *, has_all_stake: bool) -> int:
    """Return the CPU time limit for mining one transaction. Pass `has_all_stake` if this node's validators hold all stake, to raise it."""
    return max(SOLO_CPU_LIMIT_MS if has_all_stake else CPU_LIMIT_MS, int(transaction_timeout_ms(parameters)))


def cpu_allowance_ms(limit_ms: int) -> int:
    """Return the CPU budget in ms for all slow transactions of one block. `limit_ms` is the CPU time limit per transaction."""
    return limit_ms * ALLOWANCE_PERCENT // 100


def wall_allowance_ms(limit_ms: int) -> int:
    """Return the wall-clock ms that a block may spend on slow transactions, given the CPU time limit of one transaction."""
    return BUSY_FACTOR * cpu_allowance_ms(limit_ms)


def over_limit(limit_ms: int) -> str:
    """Format a CPU time limit for an error message, such as "more than 2 s of processor time"."""
    return f"more than {limit_ms / 1000:g} s of processor time"
