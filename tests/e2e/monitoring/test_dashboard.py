"""The whole dashboard as Grafana's packages draw it, for a healthy network, a stalled shard, and all nodes down.

The tests share one network, and run in order. Alerts have a short `for` here. Each test leaves a screenshot in its temporary folder.
"""

from collections.abc import Iterator
from contextlib import suppress
from datetime import UTC, datetime
from pathlib import Path

import psutil
import pytest

from primitives.dev_accounts import TEST_ACCOUNTS
from shard.contracts import OUTBOX
from shardnet.client.outbox import transfer
from shardnet.client.rpc import ShardClient
from shardnet.client.submitter import Submitter
from tests.docker.dashboard import graphs, stat_panels
from tests.e2e.harness import NODES, NodeCluster, make_options, running, wait_for
from tests.e2e.monitoring.faults import Network
from tests.e2e.monitoring.rendering import NO_DATA, Screen, Tile, rendering, require_grafana
from tests.e2e.prometheus import scraping
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = [pytest.mark.real_time, pytest.mark.timeout(480)]
UP, ALERTS, AGE, RATE, IN_FLIGHT = "Nodes up", "Firing alerts", "Age of the last block", "Transactions per second", "Messages in flight"
SELECTORS = {"job": ["shardnet"], "node": [f"node-{node}" for node in range(NODES)]}
HEALTHY = {UP: [Tile("up", str(NODES), "green")], ALERTS: [Tile("alerts", "0", "green")], IN_FLIGHT: [Tile("", "0", "blue")]}
MAY_BE_EMPTY = {"JSON-RPC errors per second", "Limits reached per second"}
TRANSFERS = 12


@pytest.fixture(scope="module")
def network(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Network]:
    require_grafana()
    folder = tmp_path_factory.mktemp("dashboard")
    with (
        running(folder / "network", make_options(epoch_length=2000)) as cluster,
        scraping(cluster, folder, delay="6s", without="ShardnetDiskFilling") as prometheus,
        rendering(prometheus, folder) as dashboard,
    ):
        wait_for("scrape of every node", lambda: len(prometheus.query("up == 1")) == NODES)
        yield Network(cluster, prometheus, dashboard, folder)


@pytest.fixture(autouse=True)
def screenshot(network: Network, tmp_path: Path) -> Iterator[None]:
    yield
    network.dashboard.page.picture(tmp_path / "dashboard.png")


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


def test_selectors_find_the_job_and_its_nodes(network: Network) -> None:
    assert network.dashboard.read().selectors == SELECTORS


def test_healthy_network_is_green_and_counts_each_transaction_once(network: Network) -> None:
    idle = HEALTHY | {RATE: [Tile("", "0.0", "blue")]}
    network.dashboard.wait_for("idle network", lambda screen: idle.items() <= screen.tiles.items())
    for _ in range(TRANSFERS):
        send_to_shard_1(network.cluster)
    counted = f'count(shardnet_transactions_total{{shard="0"}} == {TRANSFERS}) == {NODES}'
    wait_for("scrape of the transfers", lambda: bool(network.prometheus.query(counted)))
    tiles = network.dashboard.wait_for("healthy network", lambda screen: HEALTHY.items() <= screen.tiles.items()).tiles
    assert colors(tiles[AGE]) == {"shard 0": "green", "shard 1": "green", "beacon": "green"}
    (rate,) = tiles[RATE]
    assert 0 < float(rate.value) * 60 < 1.5 * TRANSFERS


def test_every_panel_of_a_healthy_network_has_data(network: Network) -> None:
    def has_data(screen: Screen) -> bool:
        has_tiles = {tile.color for tiles in screen.tiles.values() for tile in tiles} == {"green", "blue"}
        return has_tiles and {title for title, lines in screen.lines.items() if not lines} <= MAY_BE_EMPTY

    screen = network.dashboard.wait_for("data for every panel", has_data)
    assert {*screen.tiles, *screen.lines} == {panel["title"] for panel in graphs()}
    active = network.cluster.client().call("beacon_getParameters")["activeVersion"]
    rules = [Tile(f"{node} {active['hardfork']}", f"rules {int(active['rules'], 16)}", "blue") for node in SELECTORS["node"]]
    assert screen.tiles["Active rules"] == rules


def test_node_selector_filters_the_rows_but_not_the_top_tiles(network: Network) -> None:
    network.dashboard.select("node", ["node-1", "node-3"])
    try:
        screen = network.dashboard.read()
    finally:
        network.dashboard.load()
    assert set(screen.lines["Peers"]) == {"node-1", "node-3"}
    assert screen.tiles[UP] == HEALTHY[UP]


def test_stalled_shard_is_red_and_its_messages_stay_in_flight(network: Network) -> None:
    suspended: set[psutil.Process] = set()

    def shows_stall(screen: Screen) -> bool:
        suspend_executors_of_shard_1(network.cluster, suspended)
        tiles = screen.tiles
        is_named = colors(tiles[AGE]) == {"shard 0": "green", "shard 1 stalled": "red", "beacon": "green"}
        return is_named and Tile("ChainStalled", "1", "red") in tiles[ALERTS] and tiles[IN_FLIGHT] == [Tile("", "1", "blue")]

    try:
        suspend_executors_of_shard_1(network.cluster, suspended)
        assert len(suspended) == NODES
        send_to_shard_1(network.cluster)
        tiles = network.dashboard.wait_for("stalled shard", shows_stall).tiles
    finally:
        for process in suspended:
            with suppress(psutil.NoSuchProcess):
                process.resume()
    assert tiles[UP] == HEALTHY[UP]
    assert "green" not in colors(tiles[ALERTS]).values()


def test_pending_alert_is_orange_and_legible(network: Network) -> None:
    """The stall's alert was pending too briefly to be sure of seeing it, so the dashboard goes back to that time."""
    pending = 'ALERTS{alertname="ShardnetChainStalled", alertstate="pending"}'
    (since,) = network.prometheus.query(f"min(min_over_time(timestamp({pending})[15m:1s]))")
    screen = network.dashboard.read(at=datetime.fromtimestamp(float(since["value"][1]) + 1, UTC))
    assert Tile("ChainStalled pending", "1", "orange") in screen.tiles[ALERTS]
    assert screen.illegible == []


def test_nothing_is_green_with_all_nodes_down(network: Network) -> None:
    network.cluster.kill(*network.cluster.processes)
    expected = {UP: [Tile("down", str(NODES), "red"), Tile("up", "0", "red")], ALERTS: [Tile("NodeDown", str(NODES), "red")]}
    network.dashboard.wait_for("all nodes down", lambda screen: expected.items() <= screen.tiles.items())
    network.dashboard.load()
    screen = network.dashboard.read()
    assert screen.selectors == SELECTORS
    assert screen.tiles == {panel["title"]: [NO_DATA] for panel in stat_panels()} | expected
