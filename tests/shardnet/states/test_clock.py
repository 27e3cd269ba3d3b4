"""If the time matters to a contract, a second search takes one second per block."""

from functools import partial

import pytest

from primitives.errors import UserError
from shardnet.testing import OrderFailed
from tests.shardnet.states.support import users

pytestmark = [pytest.mark.long, pytest.mark.e2e]
SERIAL = {"orders_max": 1}
SECOND = "With one second per block, searched"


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
def test_a_failure_that_needs_equal_timestamps_fails_the_test_and_its_replay(probes, fail_fast):
    with pytest.raises(OrderFailed, match="\nThis order needs equal timestamps") as found:
        two_updates(probes)(fail_fast=fail_fast)
    assert SECOND not in str(found.value)
    assert not found.value.exploration.is_complete
    assert found.value.replay == "alice,0>1,alice,0>1,equal>timestamps"
    with pytest.raises(OrderFailed) as replayed:
        two_updates(probes)(replay=found.value.replay)
    assert replayed.value.lines == found.value.lines
    two_updates(probes)(replay=found.value.replay.removesuffix(",equal>timestamps"))


def test_a_pass_without_the_second_search_is_incomplete_and_names_the_contract(probes):
    exploration = late_addition(probes)(advance_clock=False)
    assert not exploration.is_complete
    reader = f"Probe at {probes.there.address} on shard 1"
    assert exploration.summary.splitlines()[1:] == [f"Assumption: only steps move the clock. The time is read by {reader}."]


def test_an_incomplete_second_search_fails_the_test(probes):
    explore = partial(probes.explore, users(alice=[probes.here.write.noteTime] * 2, bob=[probes.there.write.noteTime] * 2), **SERIAL)
    first = explore(advance_clock=False)
    counts = rf"^Searched .*\(every order\).*\n{SECOND} .*\(stopped at the limit of states\).*\n"
    with pytest.raises(UserError, match=counts + r".*nothing is proven: .*raise states_max, .*advance_clock=False"):
        explore(states_max=first.states)


@pytest.mark.release
def test_the_option_counts_the_second_search(probes):
    scenario = users(alice=[probes.asks("add()")], bob=[probes.opens, probes.closes])
    assert SECOND not in probes.explore(scenario).summary
    exploration = probes.explore(scenario, advance_clock=True)
    assert f"{SECOND} {exploration.states} states (every order)" in exploration.summary
    assert exploration.states > probes.explore(scenario).states


@pytest.mark.release
def test_a_refusal_of_the_second_search_is_no_pass(probes):
    def reads_later():
        return probes.there.read.count() and probes.there.write.noteRandom()

    scenario = users(bob=[probes.there.write.noteTime, probes.there.write.addIfLater, reads_later])
    with pytest.raises(UserError, match=r"reads block\.prevrandao"):
        probes.explore(scenario)
    assert probes.explore(scenario, search=None).summary.endswith("timestamps, ran 1 order (all that are distinct), and none failed.")
    summary = probes.explore(scenario, advance_clock=False).summary
    assert "In every order of this search, but not on the real chains, bob acts 3, which sends no transaction" in summary


def test_a_step_that_needs_time_to_pass_is_named_only_without_the_second_search(probes):
    def claims():
        probes.mines()
        probes.there.read.requireLater()

    explore = partial(probes.explore, users(bob=[probes.there.write.noteTime, claims]))
    caution = "In every order of this search, but not on the real chains, bob acts 2, which reverts: too early"
    assert explore(advance_clock=False).summary.splitlines()[-1] == caution
    assert explore().summary.splitlines()[-1].startswith(SECOND)


def test_a_block_follows_its_parent_by_a_second_and_never_precedes_the_clock(probes):
    def gaps():
        here, there = probes.here.read.mark(), probes.there.read.mark()
        seen.append(there - here)

    seen = []
    steps = [probes.here.write.noteTime] * 3 + [probes.there.write.noteTime] * 2
    probes.explore(users(alice=steps), gaps, advance_clock=True, **SERIAL)
    assert seen[-1] == 1
