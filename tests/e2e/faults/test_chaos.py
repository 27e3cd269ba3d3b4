"""`shardnet chaos` on a live network: each fault lasts as long as requested, and the network then recovers."""

from collections.abc import Iterator

import pytest

from shardnet.cluster.processes import find_nodes, terminate
from tests.e2e.harness import NodeCluster, lines_of, make_options, running, wait_for

SECONDS = "3s"
pytestmark = pytest.mark.timeout(480)


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeCluster]:
    with running(tmp_path_factory.mktemp("chaos") / "network", make_options()) as cluster:
        try:
            yield cluster
        finally:
            # A node that a command restarted is not a child of this process.
            terminate(find_nodes(cluster.layout, cluster.options).values())


def chaos(cluster: NodeCluster, *words: str) -> list[dict]:
    result = cluster.command("chaos", *words, "--for", SECONDS, "--json")
    assert result.returncode == 0, result.stdout + result.stderr
    events = lines_of(result)
    assert [event["event"] for event in events] == ["began", "ended"] + ["went_on"] * (cluster.options.shards + 1)
    assert {event["chain"] for event in events[2:]} == {"shard 0", "shard 1", "beacon"}
    return events


def heights(cluster: NodeCluster, node: int) -> list[int]:
    return [chain.finalized.number for chain in cluster.chains(node)]


def test_a_partition_stops_every_chain_until_it_ends(cluster: NodeCluster) -> None:
    with cluster.background("chaos", "partition", "0,1/2,3", "--for", "10m", "--json") as partition:
        assert partition.next_event()["event"] == "began"
        wait_for("nodes without the others", lambda: all((status := cluster.status(node)) and status.peers == 1 for node in range(4)))
        before = [heights(cluster, node) for node in range(4)]
        assert partition.stop() == 0
        events = partition.unread_events()
    assert [event["event"] for event in events[:2]] == ["interrupted", "ended"]
    assert all(new <= old + 1 for new, old in zip(events[1]["final"], before[0], strict=True))
    wait_for("all peers at every node", lambda: all((status := cluster.status(node)) and status.peers == 3 for node in range(4)))


def test_chaos_kill_restarts_only_the_killed_node(cluster: NodeCluster) -> None:
    before = find_nodes(cluster.layout, cluster.options)
    killed = cluster.processes.pop(3)
    chaos(cluster, "kill", "3")
    killed.wait()
    after = find_nodes(cluster.layout, cluster.options)
    assert after[3] != before[3]
    assert {node: after[node] for node in range(3)} == {node: before[node] for node in range(3)}


def test_network_recovers_after_a_paused_node_resumes(cluster: NodeCluster) -> None:
    chaos(cluster, "pause", "1")


def test_network_keeps_finalizing_with_one_slow_node(cluster: NodeCluster) -> None:
    events = chaos(cluster, "slow", "0", "--delay", "400ms")
    assert events[0]["fault"] == "the gossip of node 0 is delayed by 400 ms"
    assert 'chaos {"refuse":[],"refuse_seconds":0.0,"delay_ms":400' in cluster.layout.log(0).read_text()


def test_chaos_command_rejects_invalid_arguments_with_advice(cluster: NodeCluster) -> None:
    for words, sentence in (
        (("partition", "0,1/2"), "list each node once, in two or more groups, or write only 0"),
        (("partition", "a"), "separate nodes with ',' and groups with '/'"),
        (("kill", "4"), "has nodes 0 to 3"),
        (("pause", "0", "--for", "soon"), "write it as 30s, 500ms or 2m"),
        (("slow", "0", "--delay", "2m"), "for longer, use shardnet chaos pause"),
    ):
        result = cluster.command("chaos", *words)
        assert result.returncode != 0
        assert sentence in result.stderr
