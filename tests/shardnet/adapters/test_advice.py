"""Placement advice follows messages through the adapters."""

import pytest

from tests.shardnet.adapters.support import ON_BOTH_KINDS, STANDARDS, send

pytestmark = [pytest.mark.e2e, pytest.mark.release]


@ON_BOTH_KINDS
@pytest.mark.parametrize("standard", STANDARDS)
def test_advice_lists_the_application_behind_an_adapter(network, standard):
    adapter = network.adapter(standard)
    recorder = network.deploy("Recorder", shard=1)
    for _ in range(12):
        send(adapter, 0, 1, recorder.address, b"hello")
    (move,) = network.shards[0].rpc("shard_advisePlacement")["moves"]
    assert ([contract["address"] for contract in move["contracts"]], move["target"]) == ([recorder.address.lower()], "0x0")
    assert int(move["before"]["crossing"], 16) - int(move["after"]["crossing"], 16) == 12
