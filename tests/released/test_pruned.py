"""Data folders that a release stored continue after `shardnet prune`, without `keep`, and a new observer joins them."""

import json
import subprocess
from contextlib import closing, contextmanager

import pytest

from node.hosting.genesis import load_genesis
from primitives.settings.retention import format_keep, keep_seconds_min
from shardnet.client.rpc import PRUNED_CODE, CallRefused, Client
from shardnet.cluster.layout import Layout
from tests.e2e.harness import balance, command_line, make_options, try_call, wait_for
from tests.e2e.watching import Watched, unwatch, watch
from tests.released.history import RELEASES, with_all_data
from tests.released.test_data import RECEIVER, RECEIVER_WEI, require_rollup_continues, require_same_responses, shardnet, started, unpack

pytestmark = [pytest.mark.e2e, pytest.mark.release, pytest.mark.parametrize("release", with_all_data(RELEASES))]


@contextmanager
def observer(layout, options, folder):
    """Run a new node that joins the network. Yield its client for each shard."""
    own = make_options(nodes=1)
    ports = ("--rpc-port", own.rpc_port, "--p2p-port", own.p2p_port, "--metrics-port", own.metrics_port)
    words = ("node", "--genesis", layout.genesis, "--peer", layout.peer_address(options, 0), "--data-dir", folder, *ports)
    with (
        subprocess.Popen(command_line(*map(str, words))) as process,
        closing(Client(own.url(0, 0))) as first,
        closing(Client(own.url(0, 1))) as second,
    ):

        def processes():
            return [Watched("the observer", process, ())]

        watch(processes)
        try:
            yield first, second
        finally:
            unwatch(processes)
            process.terminate()


def hosts_up_to(client, shard, height):
    """Return whether a node has executed a shard's block itself. It would forward an ordinary request to its peers."""
    network = try_call(client, "shard_getNetwork")
    latest = network and network["shards"][shard]["latest"]
    return bool(latest) and int(latest["number"], 16) >= height


def test_network_from_a_release_still_runs_after_pruning_and_an_observer_can_join_it(release, tmp_path):
    recorded, layout = unpack(release, tmp_path), Layout(tmp_path / "network")
    keep = format_keep(keep_seconds_min(load_genesis(layout.genesis).parameters))
    nodes = json.loads(shardnet(layout.folder, "prune", "--keep", keep, "--yes", "--json"))["nodes"]
    assert all(chain["removed"] >= 15 for node in nodes for chain in node["chains"])
    begins = [chain["begins"] for chain in nodes[0]["chains"]]
    blocks = [row for row in recorded["network"] if row["method"] in ("eth_getBlockByNumber", "eth_getBlockReceipts")]
    with started(layout.folder) as (options, clients):
        require_same_responses(clients, [row for row in blocks if int(row["params"][0], 16) >= begins[row["shard"]]])
        with pytest.raises(CallRefused) as refusal:
            clients[0].call("eth_getBlockByNumber", "0x1", False)
        assert refusal.value.code == PRUNED_CODE
        with observer(layout, options, tmp_path / "observer") as observed:
            if "rollup" in recorded:
                require_rollup_continues(layout.folder, recorded["rollup"])
            wait_for("messages in flight", lambda: balance(clients[1], RECEIVER) >= RECEIVER_WEI)
            route = ("--shard", "1", "--to-shard", "0", "--wait", "finalized")
            shardnet(layout.folder, "send", "--from", "0", "--to", RECEIVER, "--value", "1", *route)
            shardnet(layout.folder, "audit")
            for shard, client in enumerate(observed):
                height = int(clients[shard].call("eth_blockNumber"), 16)
                wait_for(f"shard {shard} at the observer", lambda: hosts_up_to(client, shard, height))  # noqa: B023
                assert balance(client, RECEIVER) == balance(clients[shard], RECEIVER)


def test_dev_chain_from_a_release_can_revert_to_its_snapshot_after_pruning(release, tmp_path):
    recorded, folder = unpack(release, tmp_path), tmp_path / "solo"
    transfer = ("send", "--from", "0", "--to", RECEIVER, "--value", "1", "--shard", "0", "--to-shard", "1", "--wait", "finalized")
    with started(folder) as (_, clients):
        clients[0].call("anvil_mine", hex(130))
        clients[0].call("evm_increaseTime", 600)
        shardnet(folder, *transfer)
    (node,) = json.loads(shardnet(folder, "prune", "--keep", "2m", "--yes", "--json"))["nodes"]
    assert node["chains"][0]["removed"] > 0
    with started(folder) as (_, clients):
        shardnet(folder, *transfer)
        shardnet(folder, "audit")
        assert clients[0].call("evm_revert", recorded["solo_snapshot"]) is True
        assert clients[0].call("eth_getBlockByNumber", "0x1", False)["number"] == "0x1"
        shardnet(folder, *transfer)
