"""If a contract reads the time, a second search takes one second per block."""

from functools import partial

import pytest

from primitives.errors import UserError
from shardnet.testing import OrderFailed
from shardnet.testing.orders import states
from tests.shardnet.states.support import users

pytestmark = [pytest.mark.long, pytest.mark.e2e]
SERIAL = {"orders_max": 1}
SECOND = "With one second per block, searched"


@pytest.fixture
def tiny_limit(monkeypatch):
    monkeypatch.setattr(states, "CLOCK_STATES_MAX", 2)


def late_addition(probes):
    """Return a search that fails only if Alice's message arrives after Bob's step, and time has passed."""
    scenario = users(alice=[probes.asks("addIfLater()")], bob=[probes.there.write.noteTime])
    return partial(probes.explore, scenario, lambda: probes.there.read.count() == 0, **SERIAL)


def two_updates(probes):
    """Return a search that fails only if two blocks have the same timestamp."""
    return partial(probes.explore, users(alice=[probes.asks("addIfNewer()")] * 2), lambda: probes.there.read.count() == 2)


def test_a_bug_that_needs_time_to_pass_fails_the_test(probes):
    with pytest.raises(OrderFailed, match=f"(?s)^Searched .* none failed.*{SECOND} .* 1 failed") as raised:
        late_addition(probes)()
    assert raised.value.lines[-1] == "shard 1 receives the call from line 1"


@pytest.mark.parametrize("fail_fast", [False, pytest.param(True, marks=pytest.mark.release)])
def test_a_failure_that_needs_equal_timestamps_is_a_caution(probes, fail_fast):
    summary = two_updates(probes)(fail_fast=fail_fast).summary
    assert "\nCaution: this order fails only if blocks have equal timestamps" in summary
    assert "4. shard 1 receives the call from line 3  [addIfNewer]\nThen, in this or a similar order: AssertionError: " in summary


@pytest.mark.usefixtures("tiny_limit")
def test_that_failure_is_an_error_until_the_second_search_is_complete(probes):
    with pytest.raises(UserError, match=r"(?s)passes on the real chains.*pass advance_clock=True") as raised:
        two_updates(probes)()
    assert "make the checks independent" not in str(raised.value)
    assert "equal timestamps" in two_updates(probes)(advance_clock=True).summary


@pytest.mark.usefixtures("tiny_limit")
def test_an_incomplete_second_search_is_a_caution_that_names_the_option(probes):
    exploration = late_addition(probes)()
    assert exploration.is_complete
    assert exploration.summary.startswith(f"Searched {exploration.states} states (every order)")
    assert "(stopped at the limit of states)" in exploration.summary
    assert exploration.summary.endswith("may remain. To search them all, pass advance_clock=True.")
    with pytest.raises(OrderFailed):
        late_addition(probes)(advance_clock=True)


@pytest.mark.release
def test_the_option_counts_the_second_search(probes):
    scenario = users(alice=[probes.asks("add()")], bob=[probes.opens, probes.closes])
    assert SECOND not in probes.explore(scenario).summary
    exploration = probes.explore(scenario, advance_clock=True)
    assert f"{SECOND} {exploration.states} states (every order)" in exploration.summary
    assert exploration.states > probes.explore(scenario).states


@pytest.mark.release
def test_a_refusal_of_the_second_search_is_an_error_only_with_the_option(probes):
    def reads_later():
        return probes.there.read.count() and probes.there.write.noteRandom()

    scenario = users(bob=[probes.there.write.noteTime, probes.there.write.addIfLater, reads_later])
    summary = probes.explore(scenario).summary
    assert "Caution: the search with one second per block did not finish." in summary
    assert "In every order of this search, but not on the real chains, bob acts 3, which sends no transaction" in summary
    with pytest.raises(UserError, match=r"reads block\.prevrandao"):
        probes.explore(scenario, advance_clock=True)


def test_a_step_that_succeeds_only_on_the_real_chains_is_named(probes):
    def claims():
        probes.mines()
        probes.there.read.requireLater()

    lines = probes.explore(users(bob=[probes.there.write.noteTime, claims])).summary.splitlines()
    assert lines[-2] == "In every order of this search, but not on the real chains, bob acts 2, which reverts: too early"
    assert lines[-1].startswith(SECOND)


def test_a_block_follows_its_parent_by_a_second_and_never_precedes_the_clock(probes):
    def gaps():
        here, there = probes.here.read.mark(), probes.there.read.mark()
        seen.append(there - here)

    seen = []
    steps = [probes.here.write.noteTime] * 3 + [probes.there.write.noteTime] * 2
    probes.explore(users(alice=steps), gaps, advance_clock=True, **SERIAL)
    assert seen[-1] == 1
