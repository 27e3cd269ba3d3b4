"""Each rule is there for a reason: without it, the test of an attack fails."""

import inspect
import textwrap
from types import FunctionType

import pytest

from consensus.economy import decisions, epoch, ledger, messages, owners, rewards, staking, weights
from tests.consensus.economy import staking_model
from tests.consensus.economy import test_attacks_on_money as money
from tests.consensus.economy import test_attacks_on_power as power
from tests.consensus.economy import test_bad_input as bad

BROKEN = {
    "each share of the fees is rounded down, and nobody gets the rest": (
        rewards._pay, 'ToOwners", wei - part)', 'ToOwners", (wei - commission) * v.stake // v.total + commission)',
        money.test_joining_in_the_last_block_of_an_epoch_earns_nothing_for_it),
    "validators get what others miss": (
        rewards.pay_rewards, "staked * full * due",
        "sum(w.total * min(of * ledger.votes_seen[j], full * ledger.votes_due[j]) for j, w in workers)",
        money.test_leaving_out_the_votes_of_others_earns_nothing),
    "the limit on leaving stake does not count stake that is already leaving": (
        staking._unbond, " + ledger.terms[Term.UNBONDING]", "", money.test_who_leaves_last_does_not_wait_much_longer),
    "an order leaves although the last one has not arrived": (
        staking_model.Staking.on_settlement, " or self.waits_for > arrived", "",
        bad.test_orders_and_settlements_of_a_halted_shard_wait_in_order),
    "orders delegate any amount": (
        messages._order, "if any(0 < amount < ledger.rules.delegation_min for amount in amounts)", "if False",
        money.test_a_corrupted_shard_cannot_make_a_share_so_dear_that_others_lose_by_rounding),
    "delegators buy in before rewards are paid": (
        epoch.end_epoch, "pay_rewards(ledger)\n    apply_requests(ledger)", "apply_requests(ledger)\n    pay_rewards(ledger)",
        money.test_joining_in_the_last_block_of_an_epoch_earns_nothing_for_it),
    "unbonding stake is not slashed": (
        staking.slash, "cut = lot.wei * percent // 100", "cut = 0", money.test_who_flees_before_the_evidence_is_cut_alike),
    "evidence pays a share of delegated stake": (
        staking.slash, "own * reward_percent", "(own + pool) * reward_percent",
        money.test_betraying_ones_own_validator_costs_more_than_it_pays),
    "issuance depends on the supply only": (
        rewards.issuance, "min(coins * rate, staked * rules.yield_max_bp)", "(coins * rate)",
        power.test_a_rich_faucet_does_not_raise_the_bond),
    "the commission rises at once": (
        owners.set_commission, "if rate <= v.commission", "if True", money.test_a_delegator_who_leaves_at_once_pays_no_higher_commission),
    "released stake is released again": (
        staking.release, "ledger.lots = kept", "pass", money.test_joining_and_leaving_repeatedly_earns_less_than_staying),
    "a refused delegation does not return": (
        staking._delegate, "ledger.results[request.shard].append(Result(ResultKind.RETURNED, i, request.order, wei))", "pass",
        lambda: bad.test_a_delegation_to_a_validator_that_takes_none_returns_in_full("unknown")),
    "the beacon chain believes how many shares a shard has": (
        messages._order, "min(leaving, ledger.validators[validator].held[shard])", "leaving",
        bad.test_a_shard_cannot_undelegate_shares_that_it_does_not_hold),
    "the beacon chain takes in any number of orders": (
        messages._order, "if ledger.ordered[shard]", "if False", power.test_orders_and_calls_cannot_fill_the_state),
    "owners' calls make validators leave": (
        messages._call, "if v.trust and not v.slashed_at", "if False", power.test_a_corrupted_shard_cannot_make_validators_leave),
    "the last validator can leave": (owners.leave, "if v.works and", "if False and", power.test_the_last_validator_cannot_leave),
    "the bond is fixed": (
        ledger.Ledger.bond, "max(self.rules.bond_min, stakes[(len(stakes) - 1) // 2] // 2) if stakes else", "",
        power.test_a_third_of_the_seats_costs_a_fifth_of_the_honest_stake),
    "validators without a seat count for the bond": (
        ledger.Ledger.bond, "if v.works and v.seated", "if v.works", power.test_large_idle_deposits_do_not_raise_the_bond),
    "weights equal stakes at once": (
        weights._grown, "rest = kept // ledger.rules.growth", "rest = 10**40",
        lambda: power.test_newcomers_that_stop_do_not_halt_the_chain(16)),
    "stake counts before its validator has voted": (
        weights.next_weights, "v.total if v.trust else UNTRUSTED", "v.total",
        lambda: power.test_deposits_without_a_node_get_neither_votes_nor_seats(0, again=True)),
    "a validator gets seats before it has voted": (
        weights.update_seating, "v.works and v.trust and not v.seated", "v.works and not v.seated",
        lambda: power.test_deposits_without_a_node_get_neither_votes_nor_seats(0, again=True)),
    "all new validators get seats at once": (
        weights.update_seating, "free = ", "free = len(waiting) + ", power.test_stolen_coins_take_a_network_over_only_slowly),
    "weights change only by an eighth or more": (
        weights.next_weights, "* DRIFT", "* 8", power.test_votes_follow_owners_who_stake_more),
    "decisions count stake": (
        decisions.votes_for, "ledger.weights.get(i, 0)", "ledger.validators[i].total",
        power.test_a_huge_delegation_does_not_decide_a_vote),
    "payments to delegators who leave are rounded up": (
        staking._undelegate, "shares * v.pool // v.shares", "-(-shares * v.pool // v.shares) + (shares < v.shares)",
        money.test_a_share_left_behind_takes_nothing_from_the_next_delegator),
}  # fmt: skip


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
def test_a_broken_rule_is_noticed(rule: str, monkeypatch: pytest.MonkeyPatch) -> None:
    break_rule(rule, monkeypatch)
    *_, attack = BROKEN[rule]
    with pytest.raises((AssertionError, pytest.fail.Exception, KeyError, ZeroDivisionError)):
        attack()
