"""Unless `delay_arrivals` is off, a change of settings can overtake an adapter's message."""

from functools import partial

import pytest
from eth_abi import encode

from primitives.dev_accounts import COIN
from shardnet.testing import OrderFailed, Step
from tests.shardnet.adapters.support import ON_BOTH_KINDS, STANDARDS, Mode, padded, send, send_oft
from tests.shardnet.states.support import STATES, seen_by

pytestmark = [pytest.mark.long, pytest.mark.e2e]
ULN_CONFIG = "(uint64,uint8,uint8,uint8,address[],address[])"
STRANGER = "0x" + "77" * 20


@pytest.mark.parametrize("network", ["strict"], indirect=True)
@pytest.mark.parametrize(
    ("search", "immediate", "delayed"),
    [(None, {"delay_arrivals": False}, {}), ("delays", {}, {"delay_arrivals": True})],
    ids=["default", "delays"],
)
def test_a_message_in_flight_misses_raised_confirmations(network, search, immediate, delayed):
    endpoint = network.adapter("layerzero")
    token = network.deploy_everywhere("OmniToken", [endpoint, network.accounts[0]])
    for shard in (0, 1):
        token.on[shard].write.setPeer(endpoint.ids[1 - shard], padded(token.address))

    def raises(shard, role):
        config = [(endpoint.ids[1 - shard], 2, encode([ULN_CONFIG], [(5, 0, 0, 0, [], [])]))]
        return Step(f"configures the {role}", partial(endpoint.on[shard].write.setConfig, token, endpoint.contracts[role], config), shard)

    sends = Step("sends", partial(send_oft, token.on[0], endpoint.ids[1], STRANGER, COIN), 0)
    users = {"alice": [sends], "owner": [raises(0, "send_library"), raises(1, "receive_library")]}
    explore = partial(network.explore, users, lambda: token.on[1].read.balanceOf(STRANGER) == COIN, search=search)
    assert explore(**immediate).is_complete
    with pytest.raises(OrderFailed) as found:
        explore(**delayed, shrink=False)
    assert found.value.lines[:4] == (
        "alice sends",
        "owner configures the send_library",
        "owner configures the receive_library",
        "shard 1 receives the adapter's message from line 1",
    )
    with pytest.raises(OrderFailed) as replayed:
        explore(replay=found.value.replay)
    assert replayed.value.lines == found.value.lines


@pytest.mark.release
@ON_BOTH_KINDS
@pytest.mark.parametrize("delay_arrivals", [False, True])
@pytest.mark.parametrize("standard", STANDARDS)
def test_jobs_have_the_same_outcomes_in_the_search_over_states(network, standard, delay_arrivals):
    adapter = network.adapter(standard)
    recorder = network.deploy("Recorder", shard=1)
    # The second message has two parts, and brings coins if its standard can.
    sends = [Step("sends", partial(send, adapter, 0, 1, recorder.address, b"x" * size, value=size // 1000), 0) for size in (1, 3000)]
    refuses = Step("refuses", partial(recorder.write.setMode, Mode.REVERT, b""), 1)
    explore = partial(
        network.explore, {"alice": sends, "bob": [refuses]}, delay_arrivals=delay_arrivals, failures_max=int(not delay_arrivals)
    )

    def describe():
        received = [event.args["payloadHash"] for event in recorder.events("Received")]
        return *received, network.shards[1].balance(recorder), *[(job.state, job.reason) for job in network.jobs()]

    real, _ = seen_by(explore, describe, search="delays", orders_max=1000)
    assert seen_by(explore, describe, **STATES, merge_adapter_states=False)[0] == real
    assert len(real) >= 5
