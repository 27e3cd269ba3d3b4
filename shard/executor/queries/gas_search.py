"""The search for the lowest sufficient gas limit of a call, which is the result of eth_estimateGas."""

from __future__ import annotations

from collections.abc import Callable

from shard.views import CallOutcome

ESTIMATE_ERROR = 0.015
"""Fraction by which a gas estimate may exceed the lowest sufficient gas limit, as in geth."""
STEP_GROWTH = 4
"""While searching upwards for a sufficient gas limit, the step size is multiplied by this factor after each failure."""


def search_gas_limit(
    attempt: Callable[[int], CallOutcome | None], ample: CallOutcome, allowed: int, is_late: Callable[[], bool] = lambda: False
) -> int:
    """Estimate the gas limit that a call needs. `attempt(gas)` runs the call, and `ample` is a successful run with the limit `allowed`.

    The result is at most `ESTIMATE_ERROR` above the true minimum. Once `is_late()` reports a timeout, it may be twice the minimum.
    """

    def suffices(gas: int) -> bool:
        # A contract may catch the failure of an inner call that ran out of gas, and then succeed without doing its work.
        outcome = attempt(gas)  # None if `gas` is below the intrinsic gas.
        return outcome is not None and outcome.success and outcome.failed_calls <= ample.failed_calls

    low = ample.gas_needed
    if low >= allowed or suffices(low):
        return low

    # The code demands more gas than it uses. Try ever higher limits, and then bisect.
    step = low if is_late() else _with_error(low) - low
    while (high := min(low + step, allowed)) < allowed and not suffices(high):
        low = high
        step = high if is_late() else min(step * STEP_GROWTH, high)
    while high > _with_error(low + 1) and not is_late():
        middle = (low + high) // 2
        low, high = (low, middle) if suffices(middle) else (middle, high)
    return high


def _with_error(gas: int) -> int:
    """Return `gas` increased by the error margin of gas estimates."""
    return int(gas * (1 + ESTIMATE_ERROR))
