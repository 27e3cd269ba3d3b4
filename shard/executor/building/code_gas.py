"""Counts and limits the gas that contract code uses in a block under construction (docs/contributing/decisions/slow-transactions.md)."""

from __future__ import annotations

import math

from primitives.errors import Interrupted


class TooMuchCodeGas(Interrupted):
    """Raised when a transaction's code has used more gas than the block has left for code."""

    def __init__(self, *, is_large: bool) -> None:
        super().__init__("code_gas_max", "the other validators could not execute this transaction in time")
        self.is_large = is_large
        """True if the transaction needs over half of the limit, so that ordinary blocks may never have room for it."""


class CodeGas:
    """The code gas of a block: gas before refunds, without intrinsic gas. Unlike CPU time, it is the same on every engine."""

    def __init__(self, gas_max: int | None = None) -> None:
        self.used = 0
        self.gas_max = math.inf if gas_max is None else gas_max

    def charge(self, gas: int) -> None:
        """Add a transaction's code gas. Raise `TooMuchCodeGas`, and add nothing, if it does not fit."""
        if gas and self.used + gas > self.gas_max:
            raise TooMuchCodeGas(is_large=2 * gas > self.gas_max)
        self.used += gas
