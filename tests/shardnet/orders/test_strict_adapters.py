"""The delay-bounded search on strict adapters."""

import pytest

from shardnet.testing import Step, start_network
from tests.shardnet.adapters.support import STANDARDS, send

pytestmark = [pytest.mark.long, pytest.mark.e2e, pytest.mark.release]
APP = "0x" + "a7" * 20
CODES = {
    # Returns 1, except from `nextNonce`.
    "layerzero": "0x60443614155f5260205ff3",
    "hyperlane": "0x00",
    # Returns the selector of the call.
    "erc7786": "0x60045f5f3760205ff3",
}


@pytest.fixture(scope="module")
def network(tmp_path_factory):
    adapters = [f"{standard}:strict" for standard in STANDARDS]
    with start_network(shards=2, args=["--quiet"], folder=tmp_path_factory.mktemp("strict"), adapters=adapters) as network:
        yield network


@pytest.mark.parametrize("standard", STANDARDS)
def test_two_jobs_run_in_both_orders_even_with_the_ordered_option(network, standard) -> None:
    adapter = network.adapter(standard, strict=True)
    network.shards[1].rpc("anvil_setCode", APP, CODES[standard])
    sends = Step("sends", lambda: send(adapter, 0, 1, APP, b"", is_ordered=True), shard=0)
    exploration = network.explore({"alice": [sends, sends]}, lambda: not network.jobs(), search="delays")
    assert exploration.summary == "Ran 2 orders (all that are distinct), and none failed."


def test_a_message_behind_its_native_drop_is_no_mistake(network) -> None:
    adapter = network.adapter("layerzero", strict=True)
    network.shards[1].rpc("anvil_setCode", APP, CODES["layerzero"])
    stranger = "0x" + "77" * 20
    sends = Step("sends", lambda: send(adapter, 0, 1, APP, b"", drops=[(stranger, 5)]), shard=0)
    exploration = network.explore({"alice": [sends, sends]}, lambda: network.shards[1].balance(stranger) == 10, search="delays")
    assert exploration.summary == "Ran 6 orders (all that are distinct), and none failed."
