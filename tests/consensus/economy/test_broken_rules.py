"""Mutation tests: breaking any rule of the economy makes an attack test fail."""

import inspect
import textwrap
from types import FunctionType

import pytest

from consensus.economy import decisions, epoch, ledger, messages, owners, staking, weights
from tests.consensus.economy import staking_model
from tests.consensus.economy import test_attacks_on_money as money
from tests.consensus.economy import test_attacks_on_power as power
from tests.consensus.economy import test_bad_input as bad

BROKEN = {
    "each share of the fees is rounded down, and nobody gets the rest": (
        epoch._pay,
        'ToOwners", wei - part)',
        'ToOwners", (wei - commission) * v.stake // v.total + commission)',
        money.test_delegating_in_the_last_block_of_an_epoch_earns_no_reward_for_that_epoch,
    ),
    "validators get what others miss": (
        epoch.pay_rewards,
        "staked * full * due",
        "sum(w.total * min(of * ledger.votes_seen[j], full * ledger.votes_due[j]) for j, w in workers)",
        money.test_proposer_gains_nothing_by_omitting_other_validators_votes,
    ),
    "the limit on leaving stake does not count stake that is already leaving": (
        staking._unbond,
        " + ledger.terms[Term.UNBONDING]",
        "",
        money.test_two_large_withdrawals_both_complete_soon_after_the_unbonding_period,
    ),
    "an order leaves although the last one has not arrived": (
        staking_model.Staking.on_settlement,
        " or self.waits_for > arrived",
        "",
        bad.test_shard_resuming_after_a_halt_processes_its_staking_backlog_without_losing_delegations,
    ),
    "orders delegate any amount": (
        messages._order,
        "if any(0 < amount < ledger.rules.delegation_min for amount in amounts)",
        "if False",
        money.test_corrupted_shard_cannot_inflate_share_price_to_cause_rounding_losses,
    ),
    "delegators buy in before rewards are paid": (
        epoch.end_epoch,
        "pay_rewards(ledger)\n    apply_requests(ledger)",
        "apply_requests(ledger)\n    pay_rewards(ledger)",
        money.test_delegating_in_the_last_block_of_an_epoch_earns_no_reward_for_that_epoch,
    ),
    "unbonding stake is not slashed": (
        staking.slash,
        "cut = lot.wei * percent // 100",
        "cut = 0",
        money.test_undelegating_before_evidence_arrives_does_not_avoid_slashing,
    ),
    "evidence pays a share of delegated stake": (
        staking.slash,
        "own * reward_percent",
        "(own + pool) * reward_percent",
        money.test_slashing_own_validator_costs_more_than_the_evidence_reward,
    ),
    "issuance depends on the supply only": (
        epoch.issuance,
        "min(coins * rate, staked * rules.yield_max_bp)",
        "(coins * rate)",
        power.test_large_faucet_balance_does_not_raise_the_minimum_bond,
    ),
    "the commission rises at once": (
        owners.set_commission,
        "if rate <= v.commission",
        "if True",
        money.test_delegator_that_leaves_promptly_avoids_a_commission_increase,
    ),
    "released stake is released again": (
        staking.release,
        "ledger.lots = kept",
        "pass",
        money.test_repeatedly_delegating_and_undelegating_earns_less_than_staying_delegated,
    ),
    "a refused delegation does not return": (
        staking._delegate,
        "ledger.results[request.shard].append(Result(ResultKind.RETURNED, i, request.order, wei))",
        "pass",
        lambda: bad.test_delegation_to_validator_that_accepts_no_delegations_is_fully_refunded("unknown"),
    ),
    "the beacon chain believes how many shares a shard has": (
        messages._order,
        "min(leaving, ledger.validators[validator].held[shard])",
        "leaving",
        bad.test_a_shard_cannot_undelegate_shares_that_it_does_not_hold,
    ),
    "the beacon chain takes in any number of orders": (
        messages._order,
        "if ledger.ordered[shard]",
        "if False",
        power.test_repeated_staking_requests_do_not_grow_the_request_queue,
    ),
    "owners' calls make validators leave": (
        messages._call,
        "if v.trust and not v.slashed_at",
        "if False",
        power.test_corrupted_shard_cannot_force_validators_to_exit,
    ),
    "the last validator can leave": (owners.leave, "if v.works and", "if False and", power.test_the_last_validator_cannot_leave),
    "the bond is fixed": (
        ledger.Ledger.bond,
        "max(self.rules.bond_min, stakes[(len(stakes) - 1) // 2] // 2) if stakes else",
        "",
        power.test_buying_a_third_of_the_seats_costs_at_least_a_fifth_of_honest_stake,
    ),
    "validators without a seat count for the bond": (
        ledger.Ledger.bond,
        "if v.works and v.seated",
        "if v.works",
        power.test_large_deposits_of_offline_validators_do_not_inflate_the_minimum_bond,
    ),
    "weights equal stakes at once": (
        weights._grown,
        "rest = kept // ledger.rules.growth",
        "rest = 10**40",
        lambda: power.test_new_validators_going_offline_do_not_halt_the_chain(16),
    ),
    "stake counts before its validator has voted": (
        weights.next_weights,
        "v.total if v.trust else UNTRUSTED",
        "v.total",
        lambda: power.test_validators_that_never_come_online_get_no_votes_or_seats(0, again=True),
    ),
    "a validator gets seats before it has voted": (
        weights.update_seating,
        "v.works and v.trust and not v.seated",
        "v.works and not v.seated",
        lambda: power.test_validators_that_never_come_online_get_no_votes_or_seats(0, again=True),
    ),
    "all new validators get seats at once": (
        weights.update_seating,
        "free = ",
        "free = len(waiting) + ",
        power.test_stolen_coins_need_at_least_thirty_epochs_to_take_over_the_network,
    ),
    "weights change only by an eighth or more": (
        weights.next_weights,
        "* DRIFT",
        "* 8",
        power.test_voting_weight_catches_up_with_added_stake_within_100_epochs,
    ),
    "decisions count stake": (
        decisions.votes_for,
        "ledger.weights.get(i, 0)",
        "ledger.validators[i].total",
        power.test_huge_delegation_does_not_decide_a_governance_vote,
    ),
    "payments to delegators who leave are rounded up": (
        staking._undelegate,
        "shares * v.pool // v.shares",
        "-(-shares * v.pool // v.shares) + (shares < v.shares)",
        money.test_leftover_share_of_a_stake_pool_does_not_dilute_the_next_delegator,
    ),
}


def break_rule(rule: str, monkeypatch: pytest.MonkeyPatch) -> None:
    function, old, new, _ = BROKEN[rule]
    source = textwrap.dedent(inspect.getsource(function))
    assert old in source
    names = dict(function.__globals__)
    exec("from __future__ import annotations\n" + source.replace(old, new), names)
    changed = names[function.__name__]
    assert isinstance(changed, FunctionType)
    monkeypatch.setattr(function, "__code__", changed.__code__)


@pytest.mark.parametrize("rule", BROKEN)
def test_each_attack_test_fails_when_its_rule_is_disabled(rule: str, monkeypatch: pytest.MonkeyPatch) -> None:
    break_rule(rule, monkeypatch)
    *_, attack = BROKEN[rule]
    with pytest.raises((AssertionError, pytest.fail.Exception, KeyError, ZeroDivisionError)):
        attack()
