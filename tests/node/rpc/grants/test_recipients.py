"""The faucet refuses a recipient that rejects coins, and reports no failed transfer as paid."""

import pytest
import trio
from msgspec.structs import replace

from node.backend.controls_interface import Mining
from node.executors.requests.calls import Call, PendingCode
from node.rpc.grants.waiting import STALL_SECONDS
from node.rpc.limits import FAUCET_SIMULATIONS_MAX, FAUCET_WINDOW_SECONDS
from primitives.errors import Busy
from shard.views import CallOutcome
from tests.node.rpc.fake import CONTRACT
from tests.node.rpc.grants.network import ANN, Network

ADDRESS = "0x" + CONTRACT.hex()
REVERT = CallOutcome(False, b"", 21_004, "execution reverted")
SUCCESS = CallOutcome(True, b"", 21_004, "")


def simulations(shard):
    return [each for each in shard.asked if isinstance(each, Call)]


@pytest.mark.parametrize("nodes", [1, 2])
async def test_refusals_cost_no_allowance_but_their_simulations_are_limited(nodes, nursery, autojump_clock):
    network = Network(nursery, nodes)
    client = network.clients[0]
    client.shard.outcome = REVERT
    for _ in range(FAUCET_SIMULATIONS_MAX - 1):
        assert (await client.error("dev_faucet", ADDRESS))[0] == -32000
    assert not client.shard.submitted
    client.shard.outcome = SUCCESS
    await network.request(0, ADDRESS)
    assert (await client.error("dev_faucet", ADDRESS))[0] == -32005
    assert client.observer.limits == ["faucet_simulations_max"]
    assert [each.request.gas for each in simulations(client.shard)] == [100_000] * FAUCET_SIMULATIONS_MAX
    await network.request(0, ANN)
    await network.mine(0)
    network.assert_paid(ADDRESS, ANN)
    await trio.sleep(FAUCET_WINDOW_SECONDS)
    client.shard.outcome = REVERT
    assert (await client.error("dev_faucet", ADDRESS))[0] == -32000


@pytest.mark.parametrize("nodes", [1, 2])
async def test_busy_queue_of_calls_refuses_only_contracts(nodes, nursery, autojump_clock):
    async def busy(request):
        raise Busy("call_queue_max")

    network = Network(nursery, nodes)
    block = replace(network.shards[0].next_block(), transactions=((b"pooled", bytes(20)),))
    network.shards[0].next_block = lambda *sender: block
    network.clients[0].node.controls.mining = Mining.HELD
    network.shards[0].answers |= {Call: busy, PendingCode: busy}
    assert (await network.clients[0].error("dev_faucet", ADDRESS))[0] == -32005
    await network.request(0, ANN)
    await network.mine(0)
    network.assert_paid(ANN)


async def test_transfer_that_fails_in_its_block_is_an_error_and_is_not_resumed(nursery, autojump_clock):
    network = Network(nursery)
    network.rejecting.add(ADDRESS)
    await network.request(0, ADDRESS)
    await network.mine(0)
    (failed,) = network.mined
    (response,) = network.responses
    assert response["error"]["code"] == -32000
    assert f"got no coins, because the transfer 0x{failed.hex()} failed" in response["error"]["message"]
    network.rejecting.clear()
    await network.request(0, ADDRESS)
    await network.mine(0, 0)
    assert network.responses[1]["result"]["nonce"] == "0x1"
    assert network.recipients() == [ADDRESS, ADDRESS]


async def test_repeated_request_learns_that_the_replacement_of_an_early_hash_has_failed(nursery, autojump_clock):
    network = Network(nursery)
    network.rejecting.add(ADDRESS)
    await network.request(0, ADDRESS)
    await network.request(1, ANN)
    await trio.sleep(STALL_SECONDS + 1)
    assert ["result" in each for each in network.responses] == [True, True]
    await network.mine(1, 0, 0)
    await network.request(0, ADDRESS)
    assert "got no coins" in network.responses[2]["error"]["message"]
    await network.mine(0, 0)
    assert network.recipients() == sorted([ADDRESS, ANN])


async def test_transfer_that_automine_has_mined_as_a_failure_is_an_error(nursery, autojump_clock):
    network = Network(nursery, nodes=1)
    network.rejecting.add(ADDRESS)
    submit = network.shards[0].submit

    async def automine(raw):
        await submit(raw)
        await network.mine(0)

    network.shards[0].submit = automine
    assert "got no coins" in (await network.clients[0].error("dev_faucet", ADDRESS))[1]
