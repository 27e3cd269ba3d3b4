"""The pool of docs/guide/sharding-an-application.md, its tests, its workload and its figures."""

import re
import shutil
import subprocess
import sys
from random import Random
from textwrap import indent

import pytest

from shardnet.testing import start_network
from tests.e2e.harness import ROOT
from tests.shardnet.kit.test_message_pages import TOKENS, blocks
from tests.shardnet.kit.test_project import run
from tests.shardnet.kit.test_tutorial import PYTEST
from tests.shardnet.tokens import gas
from tests.shardnet.tokens.project import POOL, User, create_project, load_workload

PAGE = (ROOT / "docs/guide/sharding-an-application.md").read_text()


def test_page_quotes_the_example():
    source = (POOL / "src/Pool.sol").read_text()
    assert [indent(text, "    ") in source for text in blocks(PAGE, "solidity")] == [True] * 3
    (workload,) = blocks(PAGE, "python")
    assert workload == (POOL / "workload.py").read_text()
    assert len(workload.splitlines()) <= 30
    (package,) = re.findall(r"@openzeppelin/\S+", PAGE)
    assert package in TOKENS


@pytest.mark.e2e
@pytest.mark.parametrize(
    "count",
    [pytest.param(1, marks=pytest.mark.release), pytest.param(2, marks=pytest.mark.long), pytest.param(4, marks=pytest.mark.release)],
)
def test_workload_buys_the_token_of_every_shard(project, count):
    workload = load_workload()
    with start_network(shards=count, args=["--quiet"], folder=project) as network:
        users = [User(network.accounts[1 + shard], shard) for shard in range(count)]
        app = workload["setup"](network, users)
        _, pools = app
        for shard, pool in enumerate(pools):
            token = network.contract_at("TestToken", pool.read.token())
            for user in users:
                network.accounts[0] = user.address  # The default sender of an action.
                workload["action_swap"](app, user, shard, Random(0))
                assert token.on[user.shard].read.balanceOf(user.address) > 49 * 10**18
            assert pool.shard.balance(pool.address) == 0


@pytest.mark.release
@pytest.mark.e2e
def test_pool_passes_its_tests_in_a_new_project(tmp_path):
    shutil.copytree(POOL, create_project(tmp_path), dirs_exist_ok=True)
    assert "2 tests passed, 0 failed" in run(tmp_path, "forge", "test")
    assert "7 passed" in run(tmp_path, *PYTEST, "test/test_pool.py", PYTEST_DISABLE_PLUGIN_AUTOLOAD="1")


@pytest.mark.release
@pytest.mark.e2e
def test_figures_are_current_and_a_cross_shard_swap_costs_almost_seven_local_ones(tmp_path):
    rows = gas.measure_actions(tmp_path)
    assert "\n".join(rows) in (ROOT / "docs/reference/performance.md").read_text()
    local, remote = (int(row.split("|")[3].replace(",", "")) for row in rows[-2:])
    assert 6.5 < remote / local < 7


@pytest.mark.release
@pytest.mark.e2e
def test_page_shows_the_output_of_the_benchmark(tmp_path):
    shutil.copytree(POOL, create_project(tmp_path), dirs_exist_ok=True)
    run(tmp_path, "forge", "build")
    (shown,) = blocks(PAGE, "text")
    command = [sys.executable, "-P", "-m", *blocks(PAGE, "sh")[0].split()]
    assert subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=True).stdout == shown
