"""A workload on real nodes."""

import json

import pytest

from primitives.dev_accounts import TEST_ACCOUNTS
from tests.benchmarks.workload.support import bench, grinding, measure
from tests.e2e.harness import make_options, running


@pytest.mark.e2e
@pytest.mark.release
def test_real_nodes_charge_the_same_gas_and_the_payer_gets_the_unused_coins_back(project, capsys):
    (expected,) = measure(grinding(10_000, 10_000), [2], cross=[50], gas_limit=2_000_000).rows
    with running(project / "network", make_options(nodes=1, shards=2)) as cluster:

        def run(*options):
            common = ["--rpc", cluster.options.url(0), "--from", "3", "--users", "2", "--cross", "50", "--blocks", "8", "--json"]
            return bench(capsys, "workload.py", *common, *options)

        def spent():
            return 10_000 - int(cluster.client().call("eth_getBalance", TEST_ACCOUNTS[3].address, "latest"), 16) / 10**18

        code, _, errors = run("--chain-id", "1")
        assert (code, spent()) == (2, 0)
        assert "add --chain-id 735700 to spend coins on it" in errors
        for _ in range(2):
            code, output, errors = run("--rate", "40")
            assert code == 0, errors
            (row,) = json.loads(output)["rows"]
            assert (row["total"]["failed"], spent()) == (0, pytest.approx(0.1, abs=0.1))
            assert row["total"]["succeeded"] > 0
        share = row["total"]["crossed_share"]
        local_gas = 31_500
        crossing_gas = 2 * expected.total.gas - local_gas
        assert row["total"]["gas"] == pytest.approx((1 - share) * local_gas + share * crossing_gas, rel=0.05)
        code, output, errors = run("--rate", "0.1")
        assert code == 0, errors
        assert json.loads(output)["rows"][0]["bottleneck"]["limit"] == "offered rate"
