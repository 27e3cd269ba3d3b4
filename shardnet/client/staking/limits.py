"""Checks staking requests against the limits that change while a network runs, before a rejection costs a fee.

The checks raise `NotCompleted`, whose exit code is that of the beacon chain's own rejection. The beacon chain may still reject a request,
because a limit can change before it arrives.
"""

from __future__ import annotations

from primitives.api.staking import Stakes
from primitives.economy import COIN
from shardnet.client.format import plain_coins
from shardnet.client.sender import NotCompleted

MARGIN_PERCENT = 5
"""How far a suggested deposit lies above the minimum, which rises with each epoch's rewards."""
_CENT = COIN // 100


def minimum_stake(stakes: Stakes) -> str:
    """Format the minimum own stake of a validator as coins, in a form that --value accepts. It is rounded up, so that it is enough."""
    cents = -(-stakes.bond // _CENT)
    return f"{cents // 100}.{cents % 100:02d}"


def advise_deposit(stakes: Stakes) -> str:
    """Return a clause that names the present minimum deposit, and an amount that leaves room for its growth."""
    suggested = -(-stakes.bond * (100 + MARGIN_PERCENT) // (100 * COIN))
    return f"the minimum deposit is now {minimum_stake(stakes)} coins, and grows with the stakes: use more, such as --value {suggested}"


def check_deposit(stakes: Stakes, wei: int, commission_bp: int) -> None:
    """Raise `NotCompleted` if a new validator's stake is too small, or its commission too high."""
    if wei < stakes.bond:
        raise NotCompleted(f"nothing was sent, because {advise_deposit(stakes)}")
    most_bp = stakes.policy["commission_max_bp"]
    if commission_bp > most_bp:
        raise NotCompleted(f"nothing was sent, because the maximum commission is now {most_bp / 100:g} %: lower --commission")


def check_reduction(stakes: Stakes, validator: int, wei: int) -> None:
    """Raise `NotCompleted` if a withdrawal would leave an active validator less than the minimum stake."""
    own = stakes.validators[validator]
    spare = max(own.stake - stakes.bond, 0)
    if not own.stake or own.leaving or own.slashed or wei <= spare:
        return
    most = plain_coins(spare // _CENT * _CENT)
    remedy = f"use at most --value {most}, or withdraw all" if spare >= _CENT else "it has none to spare, but can withdraw all"
    problem = f"validator {validator} must keep the minimum stake, which is now {minimum_stake(stakes)} coins"
    raise NotCompleted(f"nothing was sent, because {problem}: {remedy} with shardnet stake leave")
