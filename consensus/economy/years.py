"""Simulates years of the economy without a chain, by repeating the end-of-epoch rules."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import pairwise

from consensus.economy.epoch import end_epoch, issuance, issuance_rate
from consensus.economy.flows import FLOW_INDEX, Term
from consensus.economy.ledger import Ledger
from consensus.economy.messages import new_validator
from consensus.economy.records import Request, RequestKind
from consensus.economy.shortfalls import Shortfall, Shortfalls
from primitives.economy import BP, COIN, EconomyRules
from primitives.support.percentages import percent_of
from primitives.types import ZERO_ADDRESS, ZERO_ROOT

VALIDATORS = 4
OWNERS_STAKE_PERCENT = 10
"""Percentage of the simulation's initial stake that validators' owners put up themselves. The rest is delegated."""
ROWS_PER_YEAR = 12
ADJUSTMENT_EPOCHS = 30
"""How slowly simulated delegators react. With 30, they make 1/30 of their desired change of stake in each epoch."""

Curve = tuple[tuple[float, float], ...]
"""A demand curve for staking. Each point is (yield in percent, percentage of all coins staked at that yield), sorted by yield."""


@dataclass(frozen=True)
class Scenario:
    """The inputs of an economy simulation, in which user behaviour stays constant."""

    rules: EconomyRules
    coins: int
    """Total supply at the start, in coins."""
    fees: int
    """Base fees paid per epoch, in coins."""
    staked: float
    """Percentage of all coins that is staked at the start."""
    follows: Curve = ()
    """How much the simulated users want to stake at each yield (a demand curve). If empty, nobody stakes or unstakes."""


@dataclass(frozen=True)
class Row:
    """A snapshot of the simulated economy. Balances are in wei, and the delegators' yield is in percent per year."""

    epoch: int
    supply: int
    issued: int
    burned: int
    owners: int
    delegators: int
    treasury: int
    others: int
    """Wei that is neither staked nor in the treasury: ordinary accounts and value in transit."""
    yield_percent: float


def simulate(scenario: Scenario, years: int, shortfalls: Shortfalls | None = None) -> Iterator[Row]:
    """Simulate `years` years. Yield a row for the start, then twelve rows per year.

    Every epoch in which the simulation cannot follow `scenario` is recorded in `shortfalls`.
    """
    shortfalls = shortfalls or Shortfalls()
    ledger = _ledger(scenario)
    year = scenario.rules.year
    yield_percent = 0.0
    start = _row(ledger, 0.0)
    for epoch in range(1, years * year + 1):
        shortfalls.record(epoch, _pay_fees(ledger, scenario.fees * COIN))
        pool = ledger.terms[Term.DELEGATED]
        if scenario.follows:
            percent = _staked_at(scenario.follows, yield_percent) if epoch > 1 else scenario.staked
            shortfalls.record(epoch, _follow(ledger, percent))
        shortfalls.record(epoch, _reward_shortfalls(ledger))
        counts = [VALIDATORS] * VALIDATORS
        ledger.votes_due = counts
        ledger.votes_seen = counts
        ledger.points = counts
        end_epoch(ledger, ZERO_ROOT)
        earned = ledger.flows[FLOW_INDEX["feesToDelegators"]] + ledger.flows[FLOW_INDEX["issuedToDelegators"]]
        yield_percent = 100 * year * earned / pool if pool else 0.0
        ledger.move("received", ledger.terms[Term.IN_FLIGHT])
        ledger.sent = []
        ledger.flows = [0] * len(FLOW_INDEX)
        ledger.epoch = epoch
        if epoch == 1:
            yield replace(start, yield_percent=yield_percent)
        if epoch * ROWS_PER_YEAR // year > (epoch - 1) * ROWS_PER_YEAR // year:
            yield _row(ledger, yield_percent)


def _ledger(scenario: Scenario) -> Ledger:
    rules = scenario.rules
    coins = scenario.coins * COIN
    stake = percent_of(coins, scenario.staked) // VALIDATORS
    own = stake * OWNERS_STAKE_PERCENT // 100
    validators = [
        new_validator(bytes(48), ZERO_ADDRESS, (0, ZERO_ADDRESS), own, 1, 500, entered=0, trust=rules.idle) for _ in range(VALIDATORS)
    ]
    terms = [0] * len(Term)
    terms[Term.SHARDS] = coins - own * VALIDATORS
    terms[Term.STAKES] = own * VALIDATORS
    ledger = Ledger(
        rules=rules,
        policy=rules.policy,
        epoch=0,
        genesis_wei=coins,
        issued=0,
        burned=0,
        terms=terms,
        validators=validators,
        weights={i: own for i in range(VALIDATORS)},
        votes_due=[],
        votes_seen=[],
        points=[],
        ordered=[0],
        results=[[]],
    )
    for i in range(VALIDATORS):
        ledger.move("joinedByDelegators", stake - own)
        ledger.change(i, pool=stake - own, shares=stake - own, held=(stake - own,))
    ledger.move("sent", stake * VALIDATORS - own * VALIDATORS)
    ledger.move("arrived", stake * VALIDATORS - own * VALIDATORS)
    ledger.flows = [0] * len(FLOW_INDEX)
    return ledger


def _pay_fees(ledger: Ledger, wei: int) -> list[Shortfall]:
    """Pay an epoch's fees from the unstaked coins. Return a shortfall if there are too few."""
    paid = min(wei, ledger.terms[Term.SHARDS])
    ledger.move("fees", paid)
    return [Shortfall.FEES] if paid < wei else []


def _reward_shortfalls(ledger: Ledger) -> list[Shortfall]:
    """Return the reasons why this epoch's rewards will be lower than the policy asks for."""
    staked = sum(v.total for v in ledger.validators if v.works)
    if not staked:
        return [Shortfall.NO_VALIDATORS]
    divisor = BP * ledger.rules.year
    wanted = ledger.coins * issuance_rate(ledger.policy, staked, ledger.coins) // divisor
    allowed = staked * ledger.rules.yield_max_bp // divisor
    if issuance(ledger, staked) < min(wanted, allowed):
        return [Shortfall.SUPPLY_CAP]
    return [Shortfall.YIELD_CAP] if allowed < wanted else []


def _staked_at(curve: Curve, yield_percent: float) -> float:
    """Return the percentage of coins that users stake at the given yield, interpolated linearly from a curve."""
    for (low, first), (high, second) in pairwise(curve):
        if yield_percent <= high:
            return first + (second - first) * max(yield_percent - low, 0.0) / (high - low)
    return curve[-1][1]


def _follow(ledger: Ledger, percent: float) -> list[Shortfall]:
    """Delegate or undelegate, so that the percentage of coins staked moves towards `percent`. Return a shortfall if it cannot get there."""
    staked = ledger.terms[Term.STAKES] + ledger.terms[Term.DELEGATED]
    wei = (percent_of(ledger.coins, percent) - staked) // ADJUSTMENT_EPOCHS // VALIDATORS
    found = [Shortfall.DELEGATION] if wei * VALIDATORS > ledger.terms[Term.SHARDS] else []
    if -wei * VALIDATORS > ledger.terms[Term.DELEGATED]:
        found.append(Shortfall.UNDELEGATION)
    for i, v in enumerate(ledger.validators):
        if wei > 0:
            more = min(wei, ledger.terms[Term.SHARDS])
            ledger.move("sent", more)
            ledger.move("arrived", more)
            ledger.requests.append(Request(RequestKind.DELEGATE, i, 0, 1, more))
        elif wei < 0 < v.pool:
            ledger.requests.append(Request(RequestKind.UNDELEGATE, i, 0, 1, min(-wei * v.shares // v.pool, v.shares)))
    return found


def _row(ledger: Ledger, yield_percent: float) -> Row:
    terms = ledger.terms
    owners = terms[Term.STAKES]
    delegators = terms[Term.DELEGATED]
    treasury = terms[Term.TREASURY]
    return Row(
        epoch=ledger.epoch,
        supply=ledger.coins,
        issued=ledger.issued,
        burned=ledger.burned,
        owners=owners,
        delegators=delegators,
        treasury=treasury,
        others=ledger.coins - (owners + delegators + treasury),
        yield_percent=yield_percent,
    )
