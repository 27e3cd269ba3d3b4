"""Records where a simulation of the economy could not follow its input, so that its figures are not mistaken for the policy's."""

from __future__ import annotations

from collections.abc import Iterable
from enum import Enum

from primitives.economy import COIN, COINS_LIMIT, EconomyRules


class Shortfall(Enum):
    """A reason why a simulated epoch deviates from the input. The value gives the cause and the fix."""

    FEES = "users had too few unstaked coins to pay the fees in full: lower `fees` or `staked`"
    NO_VALIDATORS = "no validator had any stake, so nothing was issued and the stakers' share of fees was burned: start `staked` above 0"
    YIELD_CAP = "issuance was capped at {yield_max:g} % of the stake per year, below the policy's rate: raise `staked`, or lower the rate"
    SUPPLY_CAP = "issuance was cut, because it stops at a supply of {supply_max:,} coins: lower `coins`"
    DELEGATION = "users had too few unstaked coins to delegate as much as the curve asks for: lower `fees` or the `staked` curve"
    UNDELEGATION = "more was staked than the curve asks for, because simulated validators never unstake: raise the `staked` curve"


class Shortfalls:
    """The epochs of one simulation in which each shortfall occurred."""

    def __init__(self) -> None:
        self.epochs: dict[Shortfall, list[int]] = {}

    def record(self, epoch: int, found: Iterable[Shortfall]) -> None:
        """Record the shortfalls of an epoch. The first epoch is number 1."""
        for shortfall in found:
            self.epochs.setdefault(shortfall, []).append(epoch)

    def describe(self, rules: EconomyRules) -> list[str]:
        """Return one lower-case sentence per shortfall, with its extent, cause and fix."""
        limits = {"yield_max": rules.yield_max_bp / 100, "supply_max": COINS_LIMIT // COIN}
        sentences = []
        for shortfall, epochs in self.epochs.items():
            year = (epochs[0] - 1) // rules.year + 1
            when = f"in {len(epochs):,} epochs, starting in year {year}" if len(epochs) > 1 else f"in one epoch of year {year}"
            sentences.append(f"{when}, {shortfall.value.format(**limits)}")
        return sentences
