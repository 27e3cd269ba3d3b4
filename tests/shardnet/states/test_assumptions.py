"""A pass names the simplifications that the scenario has touched, and the model refuses what it lacks."""

import re
from contextlib import suppress
from functools import partial
from itertools import count

import pytest

from primitives.errors import UserError
from shard.contracts import INBOX, INBOX_CONTRACT, OUTBOX
from shardnet.testing import OrderFailed, Step, start_network
from tests.shardnet.states.support import STATES, call_data, users

pytestmark = [pytest.mark.long, pytest.mark.e2e]
SERIAL = {"orders_max": 1}
"""Only the serial order runs on the real chains, so everything else is the model's finding."""


def toggling(probes, *actions):
    return users(alice=actions, bob=[probes.opens, probes.closes])


def test_a_plain_pass_is_one_line(probes):
    exploration = probes.explore(toggling(probes, probes.asks("add()")))
    assert exploration.summary == "Searched 9 states (every order) with 1 outcome, and none failed."
    assert (exploration.is_complete, exploration.orders) == (True, 4)


def test_a_deadline_in_blocks_is_named(probes):
    _, number = probes.explore(users(bob=[probes.there.write.noteNumber])).summary.splitlines()
    reader = f"Probe at {probes.there.address} on shard 1"
    remedy = "to test a deadline, add a step that mines"
    assert number == f"Assumption: only steps and messages add blocks. The block number is read by {reader}: {remedy}."


def test_the_real_orders_may_find_what_the_model_cannot(probes):
    with pytest.raises(OrderFailed) as raised:
        probes.explore(toggling(probes, *[probes.asks("addIfFeeChanged()")] * 2), lambda: probes.there.read.count() == 0)
    assert str(raised.value).splitlines()[1].startswith("An order on the real chains failed all the same")


def test_a_failure_that_is_not_real_is_an_error(probes):
    with pytest.raises(UserError, match=r"passes on the real chains, where time and base fees change.*\n  1\. alice acts 1\n") as raised:
        probes.explore(users(alice=[probes.asks("addIfFeeChanged()")] * 2), lambda: probes.there.read.count() == 1)
    assert not isinstance(raised.value, OrderFailed)


def test_reads_of_balances_and_blocks_add_no_line(probes):
    def reads():
        probes.far.balance(probes.there)
        probes.far.rpc("eth_getBlockByNumber", "latest", False)

    assert "\n" not in probes.explore(users(bob=[probes.opens]), reads).summary


@pytest.mark.parametrize("runs", [2, 6])
def test_a_step_that_keeps_a_variable_is_an_error(probes, runs):
    calls = count()
    scenario = users(alice=[lambda: probes.there.write.note(int(next(calls) >= runs))], bob=[probes.opens, probes.closes])
    with pytest.raises(UserError, match='The step "alice acts 1" had two different results in the same state'):
        probes.explore(scenario, **SERIAL)


def test_a_variable_that_a_step_passes_to_a_check_is_an_error(probes):
    kept = {}

    def keeps():
        probes.here.write.add()
        kept["was open"] = probes.there.read.isOpen()

    with pytest.raises(UserError, match="The invariant had two different results"):
        probes.explore(toggling(probes, keeps), lambda: not kept["was open"], **SERIAL)


def test_a_read_of_the_base_fee_is_named(probes):
    _, fee = probes.explore(users(bob=[probes.there.write.addIfFeeChanged])).summary.splitlines()
    reader = f"Probe at {probes.there.address} on shard 1"
    assert fee == f"Assumption: base fees never change. A fee is read by {reader}: test other fees without explore."


def test_a_quote_of_a_fee_adds_no_line(probes):
    quotes = partial(probes.far.call, "0x" + OUTBOX.hex(), call_data("quote(uint32,uint64)", 0, 100_000))
    assert "\n" not in probes.explore(users(alice=[probes.here.write.noteQuote, probes.asks("add()")]), quotes).summary


def test_a_check_that_keeps_a_variable_is_an_error(probes):
    calls = count()
    with pytest.raises(UserError, match="The invariant had two different results"):
        probes.explore(users(bob=[probes.opens]), lambda: next(calls) < 2)


def test_mistakes_end_the_test_even_if_only_the_model_reaches_them(probes):
    with pytest.raises(UserError, match="The invariant returns 0"):
        probes.explore(toggling(probes, probes.asks("addIfClosed()")), probes.there.read.count, **SERIAL)


def test_work_that_never_succeeds_is_named_but_not_if_only_the_real_orders_fail_it(probes):
    rarely = [probes.opens, probes.there.write.addIfClosed, probes.if_open(probes.mines)]
    assert "\n" not in probes.explore(users(alice=rarely[:2], bob=[probes.closes, rarely[2]]), **SERIAL).summary
    never = [probes.opens, probes.there.write.addIfClosed, probes.asks("addIfClosed()"), probes.there.read.count]
    assert probes.explore(users(alice=never)).summary.splitlines()[1:] == [
        f"In every order that sends it, the call of addIfClosed to Probe at {probes.there.address} on shard 1 fails: open",
        "In every order, alice acts 2, which reverts: open",
        "In every order, alice acts 4, which sends no transaction: check that the step calls its function",
    ]


def test_each_reason_of_a_step_that_always_reverts_is_named(probes):
    def reverts():
        probes.far.call(probes.there, call_data("addIfClosed()" if probes.there.read.isOpen() else "unknown()"))

    summary = probes.explore(toggling(probes, reverts), **SERIAL).summary
    assert summary.endswith("In every order, alice acts 1, which reverts: execution reverted, or open")


def test_a_real_failure_is_reported_although_the_search_is_refused(probes):
    with pytest.raises(OrderFailed, match=r"^Ran 1 order \(all that are distinct\), and 1 failed\.\nShortest failing order:"):
        probes.explore(users(alice=[probes.asks("noteRandom()")]), lambda: False)


def test_by_default_a_refused_scenario_must_complete_on_the_real_chains(probes):
    explore = partial(probes.explore, users(alice=[probes.asks("noteRandom()")], bob=[probes.opens]), search=None)
    exploration = explore()
    reason, counts = exploration.summary.splitlines()
    assert re.fullmatch(r'The search over states cannot run, because .*block\.prevrandao.*, so "delays" ran on the real chains\.', reason)
    assert counts == "Ran 3 orders (all that are distinct), and none failed."
    assert (exploration.is_complete, exploration.states) == (True, None)
    with pytest.raises(UserError, match=r"nothing is proven: .*raise orders_max"):
        explore(**SERIAL)


@pytest.mark.parametrize(
    ("function", "reason"),
    [
        ("noteRandom()", "a contract reads block.prevrandao"),
        ("noteHash()", "a contract reads the hash of a block"),
        ("readHistory()", "the scenario reads the hash of a block or a beacon root"),
        ("readTaken()", "the scenario reads the running hash of a channel"),
    ],
)
def test_a_contract_that_reads_what_the_model_lacks_is_refused(probes, function, reason):
    for action in (probes.asks(function), partial(probes.far.call, probes.there, call_data(function))):
        with pytest.raises(UserError, match=f'^search="states" cannot run, because {reason}.*: use search="delays"'):
            probes.explore(users(bob=[probes.opens, probes.closes, action]))


@pytest.mark.parametrize(
    ("request_", "reason"),
    [
        (("anvil_impersonateAccount", "0x" + "77" * 20), "calls anvil_impersonateAccount"),
        (("eth_newBlockFilter",), "calls eth_newBlockFilter"),
        (("eth_feeHistory", "0x1", "latest", []), "calls eth_feeHistory"),
        (("eth_getBalance", "0x" + "77" * 20, "finalized"), 'uses the block tag "finalized"'),
        (("eth_getLogs", {"fromBlock": "safe"}), 'uses the block tag "safe"'),
        (("eth_getStorageAt", "0x" + INBOX.hex(), hex(INBOX_CONTRACT.slots["accumulators"])), "running hash"),
        (("evm_setNextBlockTimestamp", 2**33), "instead of evm_increaseTime"),
        (("anvil_mine", 2, 60), "at an interval"),
        (("evm_mine", 2**33), "at a timestamp"),
    ],
)
def test_a_refusal_ends_the_search_even_if_the_step_swallows_it(probes, request_, reason):
    def swallows():
        with suppress(UserError):
            probes.far.rpc(*request_)

    with pytest.raises(UserError, match=f"cannot run, because .*{re.escape(reason)}"):
        probes.explore(toggling(probes, probes.if_open(swallows)), **SERIAL)


@pytest.mark.parametrize(("field", "reason"), [({"nonce": "0x99"}, "nonce is too high"), ({"gasPrice": "0x1"}, "below the base fee")])
def test_a_transaction_that_would_wait_is_refused(probes, field, reason):
    call = {"from": probes.network.accounts[5], "to": probes.there.address, "gas": hex(100_000)} | field
    with pytest.raises(UserError, match=reason):
        probes.explore(toggling(probes, probes.if_open(partial(probes.far.rpc, "eth_sendTransaction", call))), **SERIAL)


def test_a_loop_of_messages_is_refused(probes):
    with pytest.raises(UserError, match="exceeds 200 steps and deliveries"):
        probes.explore(toggling(probes, probes.asks("bounce(bool)", False)), **SERIAL)


def test_a_check_always_that_writes_is_refused(probes):
    with pytest.raises(UserError, match="the check `always` changes the chains"):
        probes.explore(users(bob=[probes.opens]), always=probes.mines)


def test_a_fork_is_refused(probes, tmp_path):
    with start_network(shards=1, args=["--quiet"], folder=tmp_path, fork=probes.far.url) as fork:
        mines = Step("mines", partial(fork.shards[0].rpc, "evm_mine"))
        with pytest.raises(UserError, match="because the network forks another chain"):
            fork.explore({"alice": [mines]}, lambda: True, **STATES)
