"""An ARM64 validator and one of this machine form a network. A block needs both votes, so each executes the other's blocks."""

import sys
from unittest.mock import patch

import psutil
import pytest

from shardnet.cluster.copies import take_inventories
from tests.e2e.accounts import KEEPER_INIT, known_account, new_account
from tests.e2e.arm import python_of
from tests.e2e.harness import SHARDS, NodeCluster, balance, final_blocks, make_options, wait_for
from tests.e2e.sockets import receipt_of, submit

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(1800)]

ARM = 0
"""The emulated node. Commands send their transactions to node 0."""
HOST = 1


@pytest.fixture
def cluster(tmp_path):
    cluster = NodeCluster(tmp_path, make_options(2, storage="compact", block_time_ms=2000, idle_block_time_ms=5000, network_delay_ms=2000))
    yield cluster
    print(cluster.logs())
    cluster.stop()


def start_arm_node(cluster):
    with patch.object(sys, "executable", python_of("sve2-only")):
        cluster.start(ARM)
    wait_for("response of the ARM64 node", lambda: cluster.status(ARM))
    cluster.wait_ready()


def require_native_arm_executors(cluster):
    children = psutil.Process(cluster.processes[ARM].pid).children()
    executors = [child.name() for child in children if "node.executors.child" in child.cmdline()]
    assert executors == ["qemu-aarch64"] * SHARDS
    samples = cluster.scrape(ARM)
    assert [samples["shardnet_native_code_unavailable", (("shard", str(shard)),)] for shard in range(SHARDS)] == [0] * SHARDS


def transact(cluster, **fields):
    """Send a transaction to shard 0 of the ARM64 node. Return its receipt, which must be the same on both nodes."""
    sent = submit(cluster.client(ARM), known_account(1), gas=200_000, **fields)
    receipt = receipt_of(cluster.client(ARM), sent)
    assert receipt["status"] == "0x1"
    assert receipt == receipt_of(cluster.client(HOST), sent)
    return receipt


def send_across(cluster, source, destination):
    receiver = new_account().address
    sent = cluster.send("--from", "0", "--to", receiver, "--value", "1", "--shard", str(source), "--to-shard", str(destination))
    assert sent.returncode == 0, sent.stdout + sent.stderr
    wait_for("final credit", lambda: balance(cluster.client(ARM, destination), receiver, "finalized") == 10**18)


def builders(cluster, shard):
    numbers = range(1, cluster.chains(HOST)[shard].finalized.number + 1)
    return {cluster.client(HOST, shard).call("eth_getBlockByNumber", hex(number), False)["miner"] for number in numbers}


def require_equal_roots(cluster, shard):
    """Compare the hashes and state roots of all blocks of a shard. Each node must have built some of them."""
    wait_for("blocks of both nodes", lambda: len(builders(cluster, shard)) == 2)
    last = cluster.chains(ARM)[shard].head.number
    wait_for(f"final block {last}", lambda: all(cluster.chains(node)[shard].finalized.number >= last for node in (ARM, HOST)))
    assert final_blocks(cluster.client(ARM), 0, last, shard) == final_blocks(cluster.client(HOST), 0, last, shard)


def test_arm_node_has_the_same_state_roots_across_a_restart(cluster):
    cluster.start(HOST)
    start_arm_node(cluster)
    contract = transact(cluster, data=KEEPER_INIT)["contractAddress"]
    word = "0x" + bytes(range(32)).hex()
    stored = transact(cluster, to=contract, data=word)
    send_across(cluster, 0, 1)
    require_native_arm_executors(cluster)

    process = cluster.processes.pop(ARM)
    process.terminate()
    assert wait_for("exit of the ARM64 node", process.poll) == 0
    start_arm_node(cluster)
    assert cluster.client(ARM).call("eth_call", {"to": contract}) == word
    assert receipt_of(cluster.client(ARM), stored["transactionHash"]) == stored
    transact(cluster, to=contract, data="0x" + "ff" * 32)
    send_across(cluster, 1, 0)
    require_native_arm_executors(cluster)

    for shard in range(SHARDS):
        require_equal_roots(cluster, shard)
    cluster.audit()
    cluster.stop()
    inventory = take_inventories(cluster.layout, cluster.options)[ARM]
    assert inventory.is_compact
    assert not inventory.damaged | inventory.behind
    assert "Traceback" not in cluster.layout.log(ARM).read_text()
