"""A failure that the model finds is replayed on the real chains, and reported like any other."""

import pytest

from primitives.receipts import alias_of
from shardnet.testing import OrderFailed
from tests.shardnet.states.support import users

pytestmark = [pytest.mark.long, pytest.mark.e2e]
SERIAL = {"orders_max": 1}


def failure_of(probes, *arguments, **options):
    with pytest.raises(OrderFailed) as raised:
        probes.explore(*arguments, **SERIAL | options)
    return raised.value


def test_the_report_has_a_short_order_its_trees_and_a_replay_string(probes):
    scenario = users(alice=[probes.asks("addIfClosed()")], bob=[probes.opens, probes.closes], carol=[probes.here.write.add])

    def has_added():
        assert probes.there.read.count() == 1

    failure = failure_of(probes, scenario, has_added)
    assert failure.exploration.summary == "Searched 26 states (every order) with 2 outcomes, and 1 failed."
    assert failure.replay == "alice,bob,0>1,1>0,bob,skip>carol:1"
    assert "  3. shard 1 receives the call from line 1, which fails: open  [addIfClosed]\n" in str(failure)
    assert "Call tree of line 1 (alice acts 1):" in str(failure)
    assert failure_of(probes, scenario, has_added, replay=failure.replay).lines == failure.lines


def test_each_failed_assertion_is_reported(probes):
    def check():
        assert probes.there.read.count() == 1
        assert not probes.there.read.isOpen()

    scenario = users(alice=[probes.asks("addIfClosed()")], bob=[probes.opens], carol=[probes.closes])
    assert "Other failures:\n  1 order at test_failures.py" in str(failure_of(probes, scenario, check))


def test_always_sees_each_pair_of_shards(probes):
    scenario = users(alice=[lambda: probes.here.write.set(True), lambda: probes.here.write.set(False)], bob=[probes.opens, probes.closes])
    failure = failure_of(probes, scenario, None, always=lambda: not (probes.here.read.isOpen() and probes.there.read.isOpen()))
    assert failure.lines == ("alice acts 1", "bob acts 1")


def test_a_step_may_fail(probes):
    def asserts():
        assert not probes.there.read.isOpen()

    assert failure_of(probes, users(alice=[asserts], bob=[probes.opens])).replay == "bob,alice"


def test_a_forced_failure_and_the_recovery_are_replayed(probes):
    recover = users(all=[probes.there.write.add])["all"]
    failure = failure_of(
        probes, users(alice=[probes.asks("add()")]), lambda: probes.there.read.count() == 2, failures_max=1, recover=recover
    )
    assert failure.replay == "alice,0>1>out-of-gas,1>0"
    assert failure.lines[-1] == "recovery: acts 1"


def test_the_transfer_of_an_aliass_coins_is_a_message_of_its_own(probes):
    alias = "0x" + alias_of(0, bytes.fromhex(probes.here.address[2:])).hex()
    scenario = users(alice=[probes.asks("add()")], bob=[lambda: probes.far.send(alias, value=7)])
    failure = failure_of(probes, scenario, lambda: probes.far.balance(alias) == 7)
    assert failure.lines[-1] == "shard 0 receives the transfer from line 3"
    before = probes.here.shard.balance(probes.here.address) - 10**16
    seen = probes.seen(scenario, lambda: (probes.far.balance(alias), probes.here.shard.balance(probes.here.address) - before))
    assert seen == {(7, 0), (0, 7)}


def test_time_that_a_step_moves_is_found(probes):
    start = probes.there.read.time()
    failure = failure_of(
        probes, users(alice=[probes.asks("noteTime()")], bob=[probes.waits]), lambda: probes.there.read.mark() < start + 7200
    )
    assert failure.replay.endswith("0>1")


def test_fail_fast_stops_the_search(probes):
    scenario = users(alice=[probes.asks("addIfClosed()")] * 2, bob=[probes.opens, probes.closes])
    exploration = failure_of(probes, scenario, lambda: probes.there.read.count() == 2, fail_fast=True).exploration
    assert "(stopped at the first failure)" in exploration.summary
    assert not exploration.is_complete
    assert exploration.states < probes.explore(scenario).states


def test_an_error_that_is_no_exception_ends_the_test_with_its_order(probes):
    def check():
        if probes.there.read.count() == 0:
            pytest.fail("nothing was added")

    with pytest.raises(pytest.fail.Exception, match="nothing was added") as raised:
        probes.explore(users(alice=[probes.asks("addIfClosed()")], bob=[probes.opens]), check, **SERIAL)
    assert raised.value.__notes__[0].endswith("replay='alice,bob,0>1,1>0'")
