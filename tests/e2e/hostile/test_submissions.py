"""Endless compilations and the largest submissions do not delay the blocks of a node that every quorum needs."""

import json

import psutil
import pytest

from tests.e2e.accounts import KEEPER_INIT, known_account, sign
from tests.e2e.harness import make_options, running, wait_for
from tests.node.verification.support import Api, stand_in, standard_input
from tests.node.verification.test_isolation import has_ended

ENDLESS = """if 'Trial.sol' in given['sources']:
    fail(given['sources']['Trial.sol']['content'])
while True: pass"""
SUBMISSIONS = 60


def lost_views(cluster):
    samples = cluster.scrape().items()
    return sum(value for (name, labels), value in samples if name == "shardnet_views_total" and ("outcome", "nullified") in labels)


@pytest.mark.real_time
def test_flood_of_submissions_costs_no_view_and_the_compiler_ends_with_a_killed_node(tmp_path, monkeypatch):
    compiler = str(stand_in(tmp_path, ENDLESS))
    monkeypatch.setenv("SHARDNET_COMPILERS", json.dumps([compiler]))
    with running(tmp_path / "network", make_options(nodes=2)) as cluster:
        client = cluster.client()
        sent = client.call("eth_sendRawTransaction", sign(known_account(0), 735700, 0, data=KEEPER_INIT, gas=200_000))
        address = wait_for("the deployment", lambda: client.call("eth_getTransactionReceipt", sent))["contractAddress"]
        cluster.wait_growth(0, 3)
        before = lost_views(cluster)
        api = Api(f"http://127.0.0.1:{cluster.options.rpc_port}")
        largest = standard_input("{" * 1_700_000)
        assert [api.submit(address, largest)["status"] for _ in range(SUBMISSIONS)] == ["1"] * 16 + ["0"] * (SUBMISSIONS - 16)
        node = psutil.Process(cluster.processes[0].pid)
        (compiling,) = wait_for("the compiler", lambda: [each for each in node.children(recursive=True) if compiler in each.cmdline()])
        cluster.wait_growth(0, 10)
        assert lost_views(cluster) == before
        assert cluster.scrape()["shardnet_limit_hits_total", (("limit", "verifications_queued_max"),)] == SUBMISSIONS - 16
        cluster.kill(0)
        wait_for("the compiler's end", lambda: has_ended(compiling.pid), 30)
