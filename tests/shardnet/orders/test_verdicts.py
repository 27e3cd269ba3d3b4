"""A pass means that every order was checked, and every failure that a search sees fails the test. kit.test.js shows the same in viem."""

from contextlib import suppress
from functools import partial
from itertools import count

import pytest
from eth_abi import encode

from primitives.dev_accounts import COIN
from primitives.errors import UserError
from shardnet.client.api.explore import VERSION
from shardnet.client.rpc import CallRefused
from shardnet.testing import OrderFailed, Step
from tests.shardnet.adapters.support import padded, send
from tests.shardnet.orders.shop import ASSERTING, REJECTING_SINK, SINK, TICKETS
from tests.shardnet.orders.viem import run_in_kit

pytestmark = [pytest.mark.long, pytest.mark.e2e]
IN_EVERY_SEARCH = pytest.mark.parametrize("search", [None, "delays", "random"])
BUYERS = {"users": {"alice": ["buys"], "bob": ["buys"]}, "options": {"orders_max": 1}}
SHORT_GAP = {"users": {"alice": ["stamps", "stamps if bob has paid"], "bob": ["pays"]}, "invariant": "no short gap"}
"""Fails only if time passes, and not in the serial order."""
UNSUPPORTED = {"users": {"alice": ["lowers the gas limit"], "bob": ["pays"]}}
FALLBACK = 'The search over states cannot run, because a step or check calls evm_setBlockGasLimit, so "delays" ran on the real chains.'


def failure(explore, *arguments, **options) -> OrderFailed:
    with pytest.raises(OrderFailed) as found:
        explore(*arguments, **options)
    return found.value


def problem(shop, case: dict, **options) -> list[str]:
    with pytest.raises(UserError) as found:
        shop.explore(case, **options)
    return str(found.value).splitlines()


@IN_EVERY_SEARCH
@pytest.mark.parametrize(
    ("step", "invariant", "mistake"),
    [
        ("pays", None, "The invariant is missing"),
        ("pays", "a list", "The invariant returns a list with a false entry"),
        ("pays", "forgets to call", "The invariant returns a function, which never runs"),
        ("forgets the fee", "passes", "Every step reverts"),
    ],
)
def test_a_test_that_checks_nothing_fails(shop, search, step, invariant, mistake) -> None:
    assert problem(shop, {"users": {"alice": [step]}, "invariant": invariant}, search=search)[1].startswith(mistake)


@IN_EVERY_SEARCH
@pytest.mark.parametrize(
    ("users", "line"),
    [
        ({"alice": ["asserts if bob has paid"], "bob": ["pays"]}, "alice asserts if bob has paid, which reverts"),
        ({"alice": ["sends a call that asserts"]}, "shard 1 receives the call from line 1, which fails"),
        ({"alice": ["sends a job that asserts"]}, "shard 1 runs the job from line"),
    ],
    ids=["step", "message", "job"],
)
def test_a_failed_solidity_assert_fails_the_test(shop, search, users, line) -> None:
    found = failure(shop.explore, {"users": users}, search=search)
    assert found.lines[-1].startswith(line)
    assert found.lines[-1].endswith(": assert(false)")
    assert f"\nThen: a Solidity assert fails in line {len(found.lines)} of the order\n" in str(found)
    assert failure(shop.explore, {"users": users}, replay=found.replay).lines == found.lines


@pytest.mark.parametrize("name", ["asserts if bob has paid", "sends a call that asserts", "sends a job that asserts"])
def test_the_model_finds_an_assert_that_the_real_orders_miss(shop, name) -> None:
    step = shop.step(name, 0)
    late = Step("acts late", lambda: shop.gap() and step.run())
    users = {"alice": [late], "bob": [shop.step("pays", 1), shop.step("stamps", 1)]}
    found = failure(shop.network.explore, users, lambda: True, orders_max=1)
    assert found.lines[-1].endswith(": assert(false)")
    assert not found.exploration.summary.splitlines()[0].endswith("none failed.")


@pytest.mark.parametrize("gas", [None, "0x20000"], ids=["caught", "mined"])
def test_an_assert_fails_the_test_although_the_step_raises_nothing(shop, gas) -> None:
    def sends() -> None:
        with suppress(CallRefused):
            if shop.gap():
                shop.network.shards[0].rpc("eth_sendTransaction", {"from": shop.network.accounts[0], "to": ASSERTING, "gas": gas})

    # The one order on the real chains has Alice first, so the model must find the failure.
    users = {"alice": [Step("sends late", sends)], "bob": [shop.step("stamps", 1)]}
    found = failure(shop.network.explore, users, lambda: True, orders_max=1)
    assert found.lines == ("bob stamps", "alice sends late")
    assert "\nThen: a Solidity assert fails in line 2 of the order\n" in str(found)


def test_a_failure_in_the_model_survives_a_later_refusal(shop) -> None:
    shard = shop.network.shards[0]
    stamps = shop.step("stamps", 0)
    nonce = partial(shard.rpc, "eth_getTransactionCount", shop.network.accounts[0], "latest")
    first = nonce()
    peeks = Step("peeks early", lambda: nonce() == first and shard.rpc("eth_feeHistory", "0x1", "latest", []))
    users = {"alice": [stamps, stamps], "bob": [shop.step("pays", 1), peeks]}
    assert failure(shop.network.explore, users, lambda: shop.gap() > 0, search="states").replay.endswith("equal>timestamps")


def test_the_fallback_tries_equal_timestamps(shop) -> None:
    case = {"users": {"alice": ["lowers the gas limit", "stamps", "stamps"]}, "invariant": "time has passed"}
    found = failure(shop.explore, case)
    assert "\nWith equal timestamps, ran 1 order (all that are distinct), and 1 failed.\n" in str(found)
    assert found.replay.endswith("equal>timestamps")


def test_the_fallback_does_not_trust_the_shard_of_a_step(shop) -> None:
    home, far = shop.network.shards

    def stamps_if_paid() -> None:
        home.rpc("eth_feeHistory", "0x1", "latest", [])
        if far.rpc("eth_getTransactionCount", shop.network.accounts[1], "latest") != "0x0":
            shop.step("stamps", 0).run()

    users = {"alice": [Step("peeks", stamps_if_paid, shard=0)], "bob": [Step("pays", shop.step("pays on the wrong shard", 1).run, shard=1)]}
    assert failure(shop.network.explore, users, lambda: shop.gap() == 0).lines == ("bob pays", "alice peeks")


@pytest.mark.parametrize("is_unsupported", [False, True])
def test_an_error_that_strikes_once_in_the_model_ends_the_test(shop, is_unsupported) -> None:
    runs = count(1)

    def times_out() -> None:
        shop.step("pays", 0).run()
        if next(runs) == 3:  # The first run is real, and the third repeats the second.
            with suppress(CallRefused):
                is_unsupported and shop.network.shards[0].rpc("eth_feeHistory", "0x1", "latest", [])
            pytest.fail("timeout")

    with pytest.raises(pytest.fail.Exception, match="timeout"):
        shop.network.explore({"alice": [Step("times out", times_out)]}, lambda: True)


def test_an_empty_replay_does_not_turn_the_search_off(shop) -> None:
    with pytest.raises(ValueError, match="`replay` names no step or delivery"):
        shop.network.explore({"alice": [shop.step("pays", 0)]}, None, always=lambda: True, replay="")


def test_a_scenario_whose_steps_change_nothing_fails(shop) -> None:
    rejected = {"from": shop.network.accounts[0], "to": REJECTING_SINK, "gas": "0x20000"}
    with pytest.raises(UserError, match="No step changes the chains"):
        shop.network.explore({"alice": [Step("sends", partial(shop.network.shards[1].rpc, "eth_sendTransaction", rejected))]}, lambda: True)
    with pytest.raises(UserError, match="No step changes the chains"):
        shop.network.explore({"alice": [Step("reads", shop.gap)]}, lambda: True)
    edits = Step("edits", lambda: shop.network.shards[0].rpc("anvil_setBalance", SINK, "0x1"))
    assert shop.network.explore({"alice": [edits]}, lambda: True).is_complete


@pytest.mark.parametrize("advance_clock", [None, True, False])
def test_an_order_that_needs_equal_timestamps_fails_and_the_clock_runs_again(shop, advance_clock) -> None:
    case = {"users": {"alice": ["stamps", "stamps"]}, "invariant": "time has passed"}
    found = failure(shop.explore, case, advance_clock=advance_clock)
    assert found.replay == "alice,alice,equal>timestamps"
    assert "\nThis order needs equal timestamps" in str(found)
    assert shop.explore(case, replay="alice,alice").orders == 1
    assert failure(shop.explore, case, replay=found.replay).replay == found.replay
    for _ in range(2):
        shop.step("stamps", 0).run()
    assert 0 < shop.gap() < 1000


def test_a_message_that_is_stranded_in_flight_is_found_and_replayed_without_options(shop) -> None:
    network = shop.network
    owner = network.accounts[0]
    endpoint = network.adapter("layerzero", strict=True)
    network.shards[1].rpc("anvil_setBalance", SINK, hex(COIN))
    delegation = "0xca5eb5e1" + padded(owner).hex()
    network.shards[1].rpc("eth_sendUnsignedTransaction", {"from": SINK, "to": endpoint.address, "data": delegation})
    five_confirmations = encode(["(uint64,uint8,uint8,uint8,address[],address[])"], [(5, 0, 0, 0, [], [])])

    def configures(shard: int, app: str, library: str) -> Step:
        settings = [(endpoint.ids[1 - shard], 2, five_confirmations)]
        return Step(f"configures shard {shard}", lambda: endpoint.on[shard].write.setConfig(app, endpoint.contracts[library], settings))

    users = {
        "alice": [Step("sends", lambda: send(endpoint, 0, 1, SINK, b""))],
        "owner": [configures(0, owner, "send_library"), configures(1, SINK, "receive_library")],
    }
    case = (users, lambda: not network.jobs())
    found = failure(network.explore, *case)
    assert found.replay == "alice,owner,owner,0>1,alice>1.1.1,delay>arrivals"
    assert failure(network.explore, *case, replay=found.replay).lines == found.lines
    assert network.explore(*case, delay_arrivals=False).is_complete


def test_the_limit_of_states_fails_the_test_and_each_way_out_works(shop) -> None:
    counts, advice = problem(shop, BUYERS, states_max=5)
    assert "(stopped at the limit of states)" in counts
    ways = 'use fewer users, steps or forced failures, raise states_max, or accept a sample with search="delays" or "random"'
    assert advice == f"The search is incomplete, so nothing is proven: {ways}."
    assert shop.explore({"users": {"alice": ["buys"]}}, states_max=5).is_complete
    assert shop.explore(BUYERS, states_max=19).is_complete
    for search in ("delays", "random"):
        assert not shop.explore(BUYERS, states_max=5, search=search).is_complete


def test_the_second_search_must_complete_too_unless_the_test_opts_out(shop) -> None:
    first, second, advice = problem(shop, SHORT_GAP | {"invariant": "passes"}, states_max=7)
    assert "(every order)" in first
    assert second.startswith("With one second per block, searched 8 states (stopped at the limit of states)")
    assert "search only with equal timestamps by passing advance_clock=False" in advice
    exploration = shop.explore(SHORT_GAP, states_max=7, orders_max=1, advance_clock=False)
    assert not exploration.is_complete
    assert exploration.summary.splitlines()[1].startswith("Assumption: only steps move the clock. The time is read by the contract at")


def test_delays_run_if_the_model_cannot_and_must_complete(shop) -> None:
    exploration = shop.explore(UNSUPPORTED)
    assert exploration.is_complete
    assert exploration.summary.splitlines()[:2] == [FALLBACK, "Ran 2 orders (all that are distinct), and none failed."]
    reason, _, advice = problem(shop, UNSUPPORTED, orders_max=1)
    assert reason == FALLBACK
    assert advice.startswith("The search is incomplete, so nothing is proven: use fewer users, steps or forced failures, raise orders_max")
    assert problem(shop, UNSUPPORTED, search="states")[0].startswith('search="states" cannot run, because')


def test_an_assert_that_needs_equal_timestamps_is_not_said_to_pass_on_the_real_chains(shop) -> None:
    found = failure(shop.explore, {"users": {"alice": ["stamps", "stamps", "asserts that time has passed"]}})
    assert found.replay == "alice,alice,alice,equal>timestamps"
    assert "but not on the real chains" not in str(found)


@IN_EVERY_SEARCH
def test_a_message_that_nothing_relays_fails_the_test(shop, search) -> None:
    assert "sent a message that never arrived" in problem(shop, {"users": {"alice": ["dispatches"]}}, search=search)[1]


def test_a_replay_string_without_markers_delivers_an_adapters_message_at_once(shop) -> None:
    found = failure(shop.explore, {"users": {"alice": ["sends"]}, "invariant": "fails"}, replay="alice,alice>1.1")
    assert (found.lines, found.replay) == (("alice sends", "shard 1 runs the job from line 1"), "alice,alice>1.1")


def test_a_kit_of_another_release_learns_what_to_update(shop) -> None:
    home = shop.network.shards[0]
    # These are the first requests of the kit of 0.10.0.
    for kind in ("orders", "states"):
        with pytest.raises(UserError, match="older than shardnet dev: to update it, delete lib/shardnet-kit and run shardnet init"):
            home.rpc("dev_beginExploring", home.rpc("evm_snapshot"), kind)
    with pytest.raises(UserError, match="newer than shardnet dev: upgrade shardnet"):
        home.rpc("dev_beginExploring", {"version": VERSION + 1})


@pytest.mark.parametrize("is_release", [False, pytest.param(True, marks=pytest.mark.release)], ids=["gate", "release"])
def test_the_kit_for_viem(shop, tmp_path, is_release) -> None:
    argument = {"url": shop.network.url, "artifact": str(TICKETS), "address": shop.on[0].address, "isRelease": is_release}
    output = run_in_kit(tmp_path, "kit.test.js", argument)
    assert "# fail 0\n" in output
    assert "# pass 0\n" not in output
