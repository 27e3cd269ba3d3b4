"""A running network of the last release is upgraded node by node under load, and one node goes back to that release."""

import io
import itertools
import json
import os
import subprocess
import sys
import tarfile
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shardnet.client.rpc import CallRefused, Unreachable
from shardnet.cluster.environment import node_environment
from shardnet.cluster.processes import start_node, stop_nodes
from tests.e2e import harness
from tests.e2e.accounts import known_account, sign
from tests.e2e.harness import NODES, ROOT, SHARDS, balance, final_blocks, wait_for

pytestmark = [pytest.mark.e2e, pytest.mark.long, pytest.mark.timeout(900)]

RELEASE = "c632a9e"
RECEIVER = "0x" + "77" * 20
SEND_PAUSE_SECONDS = 0.2
WRITE_NETWORK = """
import json, pathlib, sys
from shardnet.cluster import layout
from shardnet.cluster.generation import files
assert pathlib.Path(files.__file__).is_relative_to(sys.argv[1]), files.__file__
files.write_network(pathlib.Path(sys.argv[2]), layout.Options(**json.loads(sys.argv[3])), None)
"""
OPTIONS = ("nodes", "shards", "block_time_ms", "idle_block_time_ms", "rpc_port", "p2p_port", "metrics_port")


@pytest.fixture
def released(tmp_path):
    """The environment in which Python imports the release, whose source comes from this clone's history."""
    archive = subprocess.run(["git", "archive", RELEASE, "--", ".", ":!tests"], cwd=ROOT, capture_output=True, check=False)
    assert archive.returncode == 0, f"this clone lacks commit {RELEASE}: run `git fetch --unshallow`"
    with tarfile.open(fileobj=io.BytesIO(archive.stdout)) as files:
        files.extraction_filter = getattr(tarfile, "data_filter", None)
        files.extractall(tmp_path / "release")
    return node_environment(os.environ) | {"PYTHONPATH": str(tmp_path / "release")}


@pytest.fixture
def cluster(tmp_path, released, monkeypatch):
    """A stopped network whose files the release wrote."""

    def write_network(folder, options, hosts):
        values = json.dumps({name: getattr(options, name) for name in OPTIONS})
        subprocess.run([sys.executable, "-P", "-c", WRITE_NETWORK, released["PYTHONPATH"], folder, values], env=released, check=True)

    monkeypatch.setattr(harness, "write_network", write_network)
    cluster = harness.NodeCluster(tmp_path / "network", harness.make_options())
    yield cluster
    print(cluster.logs())
    cluster.stop()


def start(cluster, node, environment):
    cluster.processes[node] = start_node(cluster.layout, node, environment)
    cluster.everything.append(cluster.processes[node])


def submit(cluster, shard, raw, first_node):
    """Offer a transaction to each node in turn. Return whether one has it."""
    for node in range(first_node, first_node + NODES):
        try:
            cluster.client(node % NODES, shard).call("eth_sendRawTransaction", raw)
        except Unreachable:
            continue
        except CallRefused as error:
            # A node that stopped before it responded may have passed the transaction on.
            if "already known" not in error.message and "nonce too low" not in error.message:
                continue
        return True
    return False


def send_messages(cluster, shard, is_over):
    """Send 1, 2, 3, ... wei to the other shard, through all nodes, until `is_over` is set. Return the number of messages."""
    data = OUTBOX_CONTRACT.encode_call("transfer", 1 - shard, bytes.fromhex(RECEIVER[2:]))
    for nonce in itertools.count():
        if is_over.wait(SEND_PAUSE_SECONDS):
            return nonce
        raw = sign(known_account(shard), 735_700 + shard, nonce, to=OUTBOX, value=nonce + 1, gas=200_000, data=data)
        wait_for("node that accepts a transaction", lambda: submit(cluster, shard, raw, nonce))  # noqa: B023


def require_no_protocol_penalty(cluster):
    """Fail if a node has penalized a peer for a message that it rejects or does not know."""
    for node in cluster.processes:
        samples = cluster.scrape(node).items()
        penalties = [dict(labels) for (name, labels), count in samples if name == "shardnet_peer_penalties_total" and count]
        assert [each for each in penalties if each["fault"] == "peer"] == [], f"node {node}"


def replace(cluster, node, environment):
    """Stop a node, let it fall behind, and start it in `environment`. Return when messages arrive there in both directions."""
    other = (node + 1) % NODES
    require_no_protocol_penalty(cluster)
    assert stop_nodes([cluster.processes.pop(node)]) == []
    cluster.wait_growth(other, 2)
    start(cluster, node, environment)
    cluster.wait_ready(node)
    for shard in range(SHARDS):
        before = balance(cluster.client(other, shard), RECEIVER)
        wait_for(f"messages at node {node}", lambda: balance(cluster.client(node, shard), RECEIVER) > before)  # noqa: B023


def test_rolling_upgrade_and_rollback_under_load_deliver_every_message_once(cluster, released):
    for node in range(NODES):
        start(cluster, node, released)
    cluster.wait_ready()
    is_over = threading.Event()
    with ThreadPoolExecutor(SHARDS) as pool:
        senders = [pool.submit(send_messages, cluster, shard, is_over) for shard in range(SHARDS)]
        try:
            # While a node is away, the quorum needs all three others. So each new process proves that it votes.
            for node in range(NODES):
                replace(cluster, node, None)
            replace(cluster, 1, released)
            require_no_protocol_penalty(cluster)
            cluster.kill(2)
            cluster.wait_growth(1, 2)
            cluster.start(2)
            cluster.wait_ready(2)
        finally:
            is_over.set()
    for shard in range(SHARDS):
        count, client = senders[1 - shard].result(), cluster.client(0, shard)
        wait_for("all messages", lambda: balance(client, RECEIVER, "finalized") >= count * (count + 1) // 2)  # noqa: B023
        height = int(client.call("eth_blockNumber"), 16)
        blocks = [client.call("eth_getBlockByNumber", hex(number), True) for number in range(height + 1)]
        delivered = [int(each["value"], 16) for block in blocks for each in block["transactions"] if each["to"] == RECEIVER]
        assert delivered == list(range(1, count + 1))
        final = cluster.chains()[shard].finalized.number
        cluster.wait_in_step()
        assert len({tuple(final_blocks(cluster.client(node), 1, final, shard)) for node in range(NODES)}) == 1
    cluster.audit()
    require_no_protocol_penalty(cluster)
