"""The economy's end-of-epoch steps, in order (docs/reference/protocol/economy.md#end-of-an-epoch)."""

from __future__ import annotations

from collections.abc import Container

from consensus.economy.decisions import decide
from consensus.economy.flows import Term
from consensus.economy.ledger import Ledger, Reward, Settlement
from consensus.economy.records import RESULTS_MAX, ResultKind
from consensus.economy.staking import apply_requests, leave, release
from consensus.economy.weights import next_weights, update_seating, update_trust
from primitives.economy import BP, COINS_LIMIT, Policy

FULL_VOTES = 2, 3
"""Fraction of a validator's expected votes that blocks must include for it to earn full rewards, as (numerator, denominator).

It is below 1 because a certificate needs only a quorum, and so may leave out a vote that was cast in time.
"""


def end_epoch(ledger: Ledger, seed: bytes, on_duty: Container[int] = ()) -> dict[int, int]:
    """Pay rewards, apply queued stake changes, and send each shard the results. Return each validator's next beacon voting weight.

    `on_duty` has the validators that still serve on a shard committee. An exiting validator gets its stake back only after that duty ends.
    """
    pay_rewards(ledger)
    apply_requests(ledger)
    leave(ledger)
    release(ledger, on_duty)
    decide(ledger)
    update_trust(ledger)
    _set_commissions(ledger)
    update_seating(ledger, seed)
    weights = next_weights(ledger)
    for shard, results in enumerate(ledger.results):
        now = results[:RESULTS_MAX]
        ledger.results[shard] = results[RESULTS_MAX:]
        wei = sum(result.amount for result in now if result.kind != ResultKind.MINTED)
        ledger.move("settled", wei)
        ledger.sent.append(Settlement(shard, tuple(now), wei))
    assert not any(ledger.surplus()), f"the books and the records differ by {ledger.surplus()} wei"
    return weights


def _set_commissions(ledger: Ledger) -> None:
    most = ledger.policy.commission_max_bp
    for i, v in enumerate(ledger.validators):
        if 0 < v.commission_from <= ledger.epoch + 1:
            ledger.change(i, commission=min(v.next_commission, most), next_commission=0, commission_from=0)
        elif v.commission > most:
            ledger.change(i, commission=most)


def issuance_rate(policy: Policy, staked: int, coins: int) -> int:
    """Return the yearly issuance that `policy` asks for, in basis points of the supply, if `staked` of `coins` wei are active stake."""
    share = min(staked * BP // coins, policy.issuance_target_bp)
    return policy.issuance_max_bp - (policy.issuance_max_bp - policy.issuance_min_bp) * share // policy.issuance_target_bp


def issuance(ledger: Ledger, staked: int) -> int:
    """Return the maximum wei to issue in this epoch, given `staked` wei of active stake."""
    rules = ledger.rules
    coins = ledger.coins
    if coins <= 0:
        return 0  # developer accounts' coins are not counted, but burning them is
    rate = issuance_rate(ledger.policy, staked, coins)
    issued = min(coins * rate, staked * rules.yield_max_bp) // (BP * rules.year)
    return min(issued, max(COINS_LIMIT - 1 - coins, 0))


def pay_rewards(ledger: Ledger) -> None:
    """Pay the epoch's fees and newly issued wei to the validators, according to their stake and votes.

    Missed rewards are burned or never issued, not shared among the others. A proposer thus gains nothing by omitting another's votes.
    """
    policy = ledger.policy
    fees = ledger.terms[Term.FEE_POOL]
    burned = fees * policy.burn_bp // BP
    kept = fees * policy.treasury_bp // BP
    ledger.move("feesToTreasury", kept)
    workers = [(i, v) for i, v in enumerate(ledger.validators) if v.works and ledger.votes_due[i]]
    staked = sum(v.total for _, v in workers)
    possible = sum(ledger.votes_due)
    fees -= burned + kept
    issued = issuance(ledger, staked) if staked else 0
    proposers = fees * policy.proposer_bp // BP, issued * policy.proposer_bp // BP
    full, of = FULL_VOTES
    for i, v in workers:
        due = ledger.votes_due[i]
        seen = ledger.votes_seen[i]
        points = ledger.points[i]
        voted = v.total * min(of * seen, full * due)
        most = staked * full * due
        extra = [part * points // possible for part in proposers]
        ledger.note("proposers", sum(extra))
        _pay(ledger, i, (fees - proposers[0]) * voted // most + extra[0], (issued - proposers[1]) * voted // most + extra[1])
    ledger.move("feesBurned", ledger.terms[Term.FEE_POOL])


def _pay(ledger: Ledger, validator: int, fees: int, issued: int) -> None:
    """Split a validator's reward. The owner gets the commission plus the share earned by the owner's stake. Delegators get the rest."""
    v = ledger.validators[validator]
    pool = 0
    taken = 0
    for name, wei in (("fees", fees), ("issued", issued)):
        commission = wei * v.commission // BP if v.shares else 0
        part = (wei - commission) * v.pool // v.total
        ledger.move(f"{name}ToDelegators", part)
        ledger.move(f"{name}ToOwners", wei - part)
        ledger.note("commission", commission)
        pool += part
        taken += commission
    ledger.rewards[validator] = Reward(fees + issued - pool, pool, taken)
    ledger.change(validator, pool=v.pool + pool, stake=v.stake + fees + issued - pool)
