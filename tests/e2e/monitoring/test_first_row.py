"""The dashboard's first row on a real Prometheus, for a healthy network, a stalled shard, and all nodes down.

The tests share one network, and run in order. Alerts have a short `for` here.
"""

import re
from collections.abc import Callable, Iterator
from contextlib import suppress

import psutil
import pytest

from primitives.dev_accounts import TEST_ACCOUNTS
from shard.contracts import OUTBOX
from shardnet.client.outbox import transfer
from shardnet.client.rpc import ShardClient
from shardnet.client.submitter import Submitter
from tests.docker.dashboard import expand, panel_titled, variable
from tests.docker.tiles import NO_DATA, Tile, first_row, stat_panels, tiles
from tests.e2e.harness import NODES, NodeCluster, make_options, running, wait_for
from tests.e2e.monitoring.faults import Network
from tests.e2e.prometheus import scraping
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = [pytest.mark.real_time, pytest.mark.timeout(480)]
Row = dict[str, list[Tile]]
UP, ALERTS, AGE, RATE, IN_FLIGHT = "Nodes up", "Firing alerts", "Age of the last block", "Transactions per second", "Messages in flight"
TRANSFERS = 3


@pytest.fixture(scope="module")
def network(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Network]:
    folder = tmp_path_factory.mktemp("first-row")
    with (
        running(folder / "network", make_options(epoch_length=2000)) as cluster,
        scraping(cluster, folder, delay="6s", without="ShardnetDiskFilling") as prometheus,
    ):
        yield Network(cluster, prometheus, folder)


def wait_for_row(network: Network, what: str, accepts: Callable[[Row], bool]) -> Row:
    """Return the first row, once `accepts` is true of it. Print the last row that was read."""
    row: Row = {}

    def is_accepted() -> bool:
        row.update({panel["title"]: tiles(panel, network.prometheus.query) for panel in first_row()})
        return accepts(row)

    try:
        wait_for(what, is_accepted)
    finally:
        print(what, row)
    return row


def colors(shown: list[Tile]) -> dict[str, str]:
    return {tile.name: tile.color for tile in shown}


def send_to_shard_1(cluster: NodeCluster) -> None:
    """Send coins from shard 0. Unlike `shardnet send`, this needs no response from shard 1."""
    data = transfer(1, TEST_ACCOUNTS[1].address, 1).data
    submitter = Submitter(ShardClient(cluster.client()), TEST_ACCOUNTS[0].key, None)
    receipt = submitter.send("0x" + OUTBOX.hex(), data, 1, timeout=HANG_TIMEOUT_SECONDS)
    assert receipt["status"] == "0x1"


def suspend_executors_of_shard_1(cluster: NodeCluster, suspended: set[psutil.Process]) -> None:
    """Suspend each process that has shard 1's files open, except the nodes. Call it repeatedly, because nodes replace hung executors."""
    for node in cluster.processes.values():
        for child in set(psutil.Process(node.pid).children(recursive=True)) - suspended:
            with suppress(psutil.NoSuchProcess):
                if any("/shard-1/" in file.path for file in child.open_files()):
                    child.suspend()
                    suspended.add(child)


def test_healthy_network_is_green_and_counts_each_transaction_once(network: Network) -> None:
    healthy = {UP: [Tile("up", NODES, "green")], ALERTS: [Tile("alerts", 0, "green")], IN_FLIGHT: [Tile("", 0, "blue")]}
    wait_for_row(network, "idle network", lambda row: healthy.items() <= row.items() and row[RATE] == [Tile("", 0, "blue")])
    for _ in range(TRANSFERS):
        send_to_shard_1(network.cluster)
    counted = f'count(shardnet_transactions_total{{shard="0"}} == {TRANSFERS}) == {NODES}'
    wait_for("scrape of the transfers", lambda: bool(network.prometheus.query(counted)))
    row = wait_for_row(network, "healthy network", lambda row: healthy.items() <= row.items())
    assert colors(row[AGE]) == {"shard 0": "green", "shard 1": "green", "beacon": "green"}
    (rate,) = row[RATE]
    assert 0 < (rate.value or 0) * 60 < 1.5 * TRANSFERS
    query = network.prometheus.query
    wait_for("data for every tile", lambda: {tile.color for panel in stat_panels() for tile in tiles(panel, query)} == {"green", "blue"})
    parameters = network.cluster.client().call("beacon_getParameters")["activeVersion"]
    rules = [Tile(f"node-{node} {parameters['hardfork']}", int(parameters["rules"], 16), "blue") for node in range(NODES)]
    assert tiles(panel_titled("Active rules"), query) == rules


def test_stalled_shard_is_red_and_its_messages_stay_in_flight(network: Network) -> None:
    suspended: set[psutil.Process] = set()

    def shows_stall(row: Row) -> bool:
        suspend_executors_of_shard_1(network.cluster, suspended)
        is_named = colors(row[AGE]) == {"shard 0": "green", "shard 1 stalled": "red", "beacon": "green"}
        return is_named and Tile("ChainStalled", 1, "red") in row[ALERTS] and row[IN_FLIGHT] == [Tile("", 1, "blue")]

    try:
        suspend_executors_of_shard_1(network.cluster, suspended)
        assert len(suspended) == NODES
        send_to_shard_1(network.cluster)
        row = wait_for_row(network, "stalled shard", shows_stall)
    finally:
        for process in suspended:
            with suppress(psutil.NoSuchProcess):
                process.resume()
    assert row[UP] == [Tile("up", NODES, "green")]
    assert "green" not in colors(row[ALERTS]).values()


def test_nothing_is_green_with_all_nodes_down(network: Network) -> None:
    network.cluster.kill(*network.cluster.processes)
    expected = {
        UP: [Tile("down", NODES, "red"), Tile("up", 0, "red")],
        ALERTS: [Tile("NodeDown", NODES, "red")],
        AGE: [NO_DATA],
        IN_FLIGHT: [NO_DATA],
    }
    row = wait_for_row(network, "all nodes down", lambda row: expected.items() <= row.items())
    assert row[RATE] == [NO_DATA]
    others = [panel for panel in stat_panels() if panel["title"] not in (UP, ALERTS)]
    assert [panel["title"] for panel in others if tiles(panel, network.prometheus.query) != [NO_DATA]] == []
    job_query = re.fullmatch(r"query_result\((.*)\)", variable("job")["query"])
    assert job_query is not None
    assert {series["metric"]["job"] for series in network.prometheus.query(expand(job_query[1]))} == {"shardnet"}
