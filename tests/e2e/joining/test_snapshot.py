"""A node that joins by state sync fetches the state from peers, and forwards queries for earlier blocks to them."""

import re
import shutil
from pathlib import Path

import pytest

from node.core.sync.ranges import WALK_BLOCKS_MAX
from shardnet.cluster.health import fetch_health
from tests.e2e.harness import SHARDS, NodeCluster, make_options, running, wait_for
from tests.e2e.joining.guest import Guest, Load, joining
from tests.e2e.joining.test_observer_joins import heights, wait_past
from tests.waiting import HANG_TIMEOUT_SECONDS

REPLAY_BLOCKS_MAX = 12
BLOCKS_BEFORE = REPLAY_BLOCKS_MAX + WALK_BLOCKS_MAX + 2
"""A node chooses between replay and state sync by its own crosslinks, while its beacon chain may be `WALK_BLOCKS_MAX` blocks behind."""
LOST, OTHER = 2, 3


def begins(log: Path) -> dict[int, int]:
    """Wait until a node has logged the state sync of every shard. Return, by shard, the height of the first block after it.

    A background thread writes the log, so a node may report that it is ready before the last line is in the file.
    """

    def logged() -> dict[int, int] | None:
        lines = re.findall(r"state_synced shard=(\d+) height=(\d+) ", log.read_text())
        first = {int(shard): int(height) + 1 for shard, height in lines}
        return first if len(first) == SHARDS else None

    return wait_for("state sync of every shard in the log", logged)


def test_observer_joins_a_long_chain_by_state_sync(tmp_path: Path) -> None:
    options = make_options(nodes=2, validators_per_node=2)
    with running(tmp_path / "network", options) as cluster, Load.on(cluster) as load:
        wait_for("blocks", lambda: min(heights(cluster)) >= BLOCKS_BEFORE)
        with joining(cluster, tmp_path / "observer", keep="1w", replay_blocks_max=REPLAY_BLOCKS_MAX) as guest:
            wait_past(guest, heights(cluster))
            first = begins(guest.log)
            load.stop()
            same_answers(cluster, guest, first)


def same_answers(cluster: NodeCluster, guest: Guest, first: dict[int, int]) -> None:
    wait_for("the blocks that are compared", lambda: all(heights(cluster)[shard] >= height + 2 for shard, height in first.items()))
    wait_past(guest, heights(cluster))
    for shard, height in first.items():
        assert height > REPLAY_BLOCKS_MAX
        with guest.client(f"/shard/{shard}") as client:
            for method, arguments in (
                ("eth_getBlockByNumber", [hex(height), True]),
                ("eth_getBlockReceipts", [hex(height + 1)]),
                ("eth_getBalance", ["0x3C44CdDdB6a900fa2b585dd299e03d12FA4293BC", hex(height + 2)]),
            ):
                assert client.call(method, *arguments) == cluster.client(0, shard).call(method, *arguments)


@pytest.mark.release
@pytest.mark.timeout(800)
def test_validator_whose_databases_are_deleted_resyncs_and_votes_again(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("SHARDNET_REPLAY_BLOCKS_MAX", str(REPLAY_BLOCKS_MAX))
    with running(tmp_path / "network", make_options(idle_block_time_ms=1000)) as cluster:
        wait_for("blocks", lambda: min(heights(cluster)) >= BLOCKS_BEFORE)
        before = [chain.finalized.number for chain in cluster.chains(LOST)]
        for database in ("node", *(f"shard-{shard}" for shard in range(SHARDS))):
            shutil.rmtree(cluster.layout.node(LOST) / database)
        process = cluster.processes.pop(LOST)
        wait_for("end of the node", lambda: process.poll() is not None)
        assert "was deleted while the node ran" in cluster.layout.log(LOST).read_text()
        cluster.start(LOST)
        cluster.wait_ready(LOST)
        health = fetch_health(cluster.options, LOST, HANG_TIMEOUT_SECONDS)
        assert health["history_begins"] == []
        assert all(map(int.__ge__, (chain.head.number for chain in cluster.chains(LOST)), before)), "it is ready only with its blocks"
        cluster.kill(OTHER)  # The quorum now needs all three remaining nodes.
        cluster.wait_growth(0, 8, seconds=280)
        assert cluster.client().call("beacon_getEvidence") == []
