"""The bandwidths in docs/reference/sizing.md keep up with their loads."""

import pytest

from shardnet.simulator.links.plan import LinksPlan
from shardnet.simulator.links.wires import MBIT
from tests.simulation.links.test_block_sizes import Network

TRANSACTIONS_PER_SECOND = 3
BACKLOG_SECONDS_MAX = 5


@pytest.mark.release
@pytest.mark.parametrize(("hosts", "load_bytes", "mbits"), [(4, 12_000, 1.2), (7, 12_000, 2.3), (4, 120_000, 12), (7, 120_000, 23)])
def test_recommended_bandwidth_keeps_up_with_a_load_at_one_node(monkeypatch, hosts, load_bytes, mbits):
    drawn = LinksPlan.parameters
    # This is the budget of `shardnet up`.
    monkeypatch.setattr(LinksPlan, "parameters", lambda plan: drawn(plan).model_copy(update={"execution_budget_ms": 1000}))
    network = Network([round(mbits * MBIT)] * hosts)
    network.world.network.distance_ms = 50
    for _ in range(80):
        for _ in range(TRANSACTIONS_PER_SECOND):
            network.world.nodes[0].submit(0, network.signed(load_bytes // TRANSACTIONS_PER_SECOND), is_local=True)
            network.nonce += 1
        network.wait(1, lambda: False)
    assert network.nonce - network.mined() <= BACKLOG_SECONDS_MAX * TRANSACTIONS_PER_SECOND
