"""Each fault shows in a panel or an alert that names its place, and a healthy network shows in none.

The tests share one network, and run in order: the last two faults are permanent. Alerts have a short `for` here.
`tests/docker/test_alerts.py` checks the real delays.
"""

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager
from dataclasses import dataclass
from functools import partial

import pytest

from shardnet.cluster.health import fetch_health
from tests.e2e.harness import NODES, make_options, running
from tests.e2e.monitoring import faults
from tests.e2e.monitoring.faults import CULPRIT, Network
from tests.e2e.monitoring.rendering import Screen, rendering, require_grafana
from tests.e2e.monitoring.signs import FIRING, PANELS, signs
from tests.e2e.prometheus import scraping

pytestmark = [pytest.mark.real_time, pytest.mark.timeout(480)]
HEALTHY_BLOCKS = 10
NO_MARGIN = {"Failures tolerated: shard 0", "Failures tolerated: beacon"}
STALLED = {"Age of the last block: shard 0 stalled", "Age of the last block: beacon stalled"}
WRONG_CLOCK = {"Clock offset: node-3", "ShardnetClockWrong: node-3"}
LOST_MARGIN = ("Failures tolerated", "ShardnetNoFailureTolerated")
DISRUPTION = (*LOST_MARGIN, "Missing votes")


def missing(validator: int) -> set[str]:
    return {f"Missing votes: {chain} validator {validator}" for chain in ("shard 0", "beacon")}


@dataclass(frozen=True)
class Row:
    """A fault, and the signs that it must show together."""

    fault: Callable[[Network], AbstractContextManager[None]]
    shown: set[str]
    allowed: tuple[str, ...] = ()
    """Prefixes of other signs that may show with them."""
    healthy: range = range(0)
    """Nodes whose `/health` must have no problem."""
    is_permanent: bool = False


TABLE = {
    "one validator cut off": Row(partial(faults.partition, groups="3"), NO_MARGIN | missing(3), LOST_MARGIN, range(CULPRIT)),
    "partition without a quorum": Row(
        partial(faults.partition, groups="0,1/2,3"),
        NO_MARGIN | STALLED | {"ShardnetChainStalled: chain 0", "ShardnetChainStalled: chain 1"},
        DISRUPTION,
    ),
    "dead node": Row(faults.dead_node, NO_MARGIN | missing(2) | {"Nodes up: down", "ShardnetNodeDown: node-2"}, LOST_MARGIN),
    "fast clock": Row(partial(faults.wrong_clock, seconds=30), WRONG_CLOCK, healthy=range(NODES)),
    "slow clock": Row(partial(faults.wrong_clock, seconds=-30), WRONG_CLOCK, DISRUPTION, range(CULPRIT)),
    "doubled key": Row(faults.doubled_key, {"Validators paused", "ShardnetKeyUsedTwice: copy"}, healthy=range(NODES)),
    "slashing": Row(
        faults.double_votes, {"Equivocations", "Validators slashed", "ShardnetValidatorSlashed: validator 3"}, DISRUPTION, is_permanent=True
    ),
    "conflict": Row(
        faults.conflict,
        {
            "History conflicts",
            "ShardnetHistoryConflict: node-0 chain 1",
            "Chains halted",
            "ShardnetChainHalted: node-0 chain 1",
            "Failures tolerated: beacon",
        },
        (
            *DISRUPTION,
            "Equivocations",
            "Validators slashed",
            "ShardnetValidatorSlashed",
            "ShardnetHistoryConflict",
            "ShardnetChain",
            "Age of the last block",
            "Chains halted",
        ),
        is_permanent=True,
    ),
}


@pytest.fixture(scope="module")
def network(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Network]:
    """Yield a network whose first epoch outlasts the tests, so that no fault costs a validator its seat."""
    require_grafana()
    folder = tmp_path_factory.mktemp("monitoring")
    with running(folder / "network", make_options(shards=1, idle_block_time_ms=1000, epoch_length=2000)) as cluster:
        faults.give_own_clock(cluster, folder)
        cluster.wait_growth(CULPRIT, 3)
        with scraping(cluster, folder, delay="6s") as prometheus, rendering(prometheus, folder, panels=PANELS) as dashboard:
            yield Network(cluster, prometheus, dashboard, folder)


def wait_for_signs(network: Network, accepts: Callable[[set[str]], bool]) -> None:
    seen: list[set[str]] = []

    def is_accepted(screen: Screen) -> bool:
        found = signs(network.prometheus, screen)
        if found not in seen[-1:]:
            seen.append(found)
            print(sorted(found))
        return accepts(found)

    network.dashboard.wait_for("expected signs", is_accepted)


def wait_until_quiet(network: Network) -> None:
    network.cluster.wait_ready()
    reporting = f"count(shardnet_failures_tolerated > 0) == {2 * NODES}"
    wait_for_signs(network, lambda found: not found and bool(network.prometheus.query(reporting)))


def test_healthy_network_shows_in_no_panel_and_no_alert(network: Network) -> None:
    wait_until_quiet(network)
    for _ in range(HEALTHY_BLOCKS):
        network.cluster.wait_growth(0, 1)
        assert signs(network.prometheus, network.dashboard.read()) == set()
    assert network.prometheus.query(f"count_over_time({FIRING}[1h])") == []
    assert [fetch_health(network.cluster.options, node)["warnings"] for node in range(NODES)] == [[]] * NODES


@pytest.mark.parametrize("name", TABLE)
def test_fault_shows_in_its_panels_and_alerts(network: Network, name: str) -> None:
    row = TABLE[name]
    with row.fault(network):
        wait_for_signs(network, lambda found: row.shown <= found and all(sign.startswith(row.allowed) for sign in found - row.shown))
        for node in row.healthy:
            assert fetch_health(network.cluster.options, node)["problems"] == []
    if not row.is_permanent:
        wait_until_quiet(network)
