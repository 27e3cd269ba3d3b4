"""The search for the lowest sufficient gas limit of a call, which is the result of eth_estimateGas."""

from __future__ import annotations

from collections.abc import Callable

from shard.views import CallOutcome

ESTIMATE_ERROR = 0.015
"""Fraction by which a gas estimate may exceed the lowest sufficient gas limit, as in geth."""
STORE_RESERVE_GAS = 2300
"""Gas that must be left when SSTORE starts, however little the instruction costs (EIP-2200)."""
STEP_GROWTH = 4
"""Factor by which the search lengthens its step after each gas limit that was too low."""


def search_gas_limit(attempt: Callable[[int], CallOutcome | None], ample: CallOutcome, allowed: int) -> int:
    """Return a gas limit that suffices for a call and exceeds the lowest such limit by at most `ESTIMATE_ERROR`.

    `ample` is the successful outcome of the call with `allowed` gas. `attempt` runs the call with another gas limit, and returns None if
    that limit is below the intrinsic gas. The result is always a limit with which the call has run, so the result suffices even for code
    whose behaviour depends on the gas left. Most calls need at most three attempts.
    """

    def suffices(gas: int) -> bool:
        # A contract may catch the failure of an inner call that ran out of gas, and then succeed without doing its work.
        outcome = attempt(gas)
        return outcome is not None and outcome.success and outcome.failed_calls <= ample.failed_calls

    # Refunds arrive only after the call has ended, so no lower limit than this one pays for the same work.
    spent = ample.gas_before_refunds
    if spent >= allowed or suffices(spent):
        return spent

    # A call also needs gas that it never spends: SSTORE demands a reserve, and each caller keeps back 1/64 of its gas (EIP-150).
    low, high = spent, max(spent + STORE_RESERVE_GAS, _with_error(spent))
    step = _with_error(high) - high
    while high < allowed and not suffices(high):
        low, high = high, high + step
        step = min(step * STEP_GROWTH, high)
    high = min(high, allowed)

    # The guess is usually close. Then one failing attempt just below the guess ends the search, and bisection is not needed.
    between = int(high / (1 + ESTIMATE_ERROR))
    while high > _with_error(low + 1):
        low, high = (low, between) if suffices(between) else (between, high)
        between = (low + high) // 2
    return high


def _with_error(gas: int) -> int:
    """Return the highest estimate that is acceptable if `gas` is the lowest sufficient limit."""
    return int(gas * (1 + ESTIMATE_ERROR))
