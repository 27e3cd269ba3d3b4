"""A fork fetches a call's state in few requests, without showing the call to the provider."""

import json

import pytest

from shardnet.dev.fork.remote import GUESSED_VALUES_MAX
from tests.shardnet.dev.fork.support import STORE, SUM, calls_of, each, load, transact, word
from tests.shardnet.dev.fork.test_resets_and_dumps import accounts_in
from tests.shardnet.dev.support import SENDER

pytestmark = pytest.mark.long
SECRET = "5ec7e7" * 8


def run(fork, code: str) -> int:
    """Call `code` in place of the code of `SUM`, whose slots 0 to 7 hold their own numbers."""
    return int(fork("eth_call", {"from": SENDER, "to": SUM}, "latest", {SUM: {"code": code}}), 16)


@pytest.mark.parametrize("method", ["eth_call", "eth_estimateGas", "eth_createAccessList", "debug_traceCall", "eth_sendTransaction"])
def test_call_data_stays_local_and_independent_slots_take_one_request(fork, live, method):
    fork(method, {"from": SENDER, "to": SUM, "data": "0x" + SECRET}, *([] if method == "eth_sendTransaction" else ["latest"]))
    assert SECRET not in json.dumps(live.proxy.requests)
    assert sum(word(7) in str(request) or word(1) in str(request) for request in live.proxy.requests) == 1


def test_slots_behind_a_check_of_an_unknown_value_are_fetched_with_it(fork, live):
    # Stops if slot 1 is zero. Otherwise returns the sum of the slots 100, 101 and 7.
    assert run(fork, "0x600154600757005b" + "60645460655401600754" + "015f5260205ff3") == 7
    assert sum(word(1) in str(request) or word(101) in str(request) for request in live.proxy.requests) == 1


def test_guessed_values_reach_neither_results_nor_dumps(fork):
    assert transact(fork, STORE, word(1))["status"] == "0x1"
    assert accounts_in(fork("anvil_dumpState"))[STORE]["storage"] == {word(1): word(11)}
    assert [load(fork, slot) for slot in range(4)] == [0, 11, 22, 0]


def test_call_succeeds_if_the_provider_lacks_only_a_guessed_value(fork, live):
    pruned = each(error={"code": -32000, "message": "missing trie node"})
    live.proxy.intercept = lambda request: pruned(request) if word(5) in str(request) else None
    assert load(fork, 1) == 11
    assert word(5) in str(live.proxy.requests)


def test_endless_trial_run_stays_within_one_small_batch(fork, live):
    # Returns slot 0 if it is zero. Otherwise reads one slot after the other, until the gas runs out.
    assert run(fork, "0x5f5480600a57" + "60205ff3" + "5b6001018054" + "50600a56") == 0
    assert max(len(calls_of(request)) for request in live.proxy.requests) <= GUESSED_VALUES_MAX + 1
