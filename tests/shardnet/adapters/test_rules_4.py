"""The adapters survive an upgrade to protocol version 4, where a block delivers their messages by the gas that they use."""

import pytest

from tests.e2e.harness import run_command
from tests.shardnet.adapters.support import ON_BOTH_KINDS, STANDARDS, adapter_network, count, oft_round_trip, send

pytestmark = [pytest.mark.long, pytest.mark.e2e]

MESSAGES = 240


@pytest.fixture
def network(request):
    """Yield a network of version 3."""
    with adapter_network("--rules", "3", is_strict=getattr(request, "param", None) == "strict") as network:
        yield network


def upgrade(network):
    done = run_command("upgrade", "--rules", "4", "--rpc", network.url)
    assert done.returncode == 0, done.stderr


@ON_BOTH_KINDS
def test_messages_that_were_sent_before_the_upgrade_run_once_after_it(network):
    recorder = network.deploy("Recorder", shard=1)
    network.hold_messages()
    for standard in STANDARDS:
        send(network.adapter(standard), 0, 1, recorder.address, standard.encode())

    def upgrade_and_release():
        upgrade(network)
        network.release_messages()

    oft_round_trip(network, upgrade_and_release)
    assert [count(recorder, standard.encode()) for standard in STANDARDS] == [1, 1, 1]


@pytest.mark.parametrize(("is_upgraded", "delivered"), [(True, MESSAGES), pytest.param(False, 75, marks=pytest.mark.release)])
def test_one_block_delivers_more_messages_than_their_gas_limits_allow(network, is_upgraded, delivered):
    recorder = network.deploy("Recorder", shard=1)
    if is_upgraded:
        upgrade(network)
    rpc = network.shards[0].rpc
    models = [rpc("eth_getTransactionByHash", send(network.adapter(each), 0, 1, recorder.address, b"many").hash) for each in STANDARDS]
    first = int(network.shards[1].rpc("eth_blockNumber"), 16) + 1
    network.hold_messages()
    rpc("evm_setAutomine", False)
    try:
        for model in models * (MESSAGES // len(models)):
            rpc("eth_sendTransaction", {name: model[name] for name in ("from", "to", "input", "value", "gas")})
        rpc("evm_mine")
    finally:
        rpc("evm_setAutomine", True)
    network.release_messages()
    assert count(recorder, b"many") == MESSAGES + len(models)
    last = int(network.shards[1].rpc("eth_blockNumber"), 16)
    blocks = [network.shards[1].rpc("eth_getBlockByNumber", hex(number), False) for number in range(first, last + 1)]
    assert max(len(block["transactions"]) for block in blocks) == delivered
