"""A new validator with a node of its own: an account deposits, the node starts with the key file, votes, earns, leaves and is paid out."""

import json
import subprocess
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from primitives.dev_accounts import TEST_ACCOUNTS
from primitives.economy import COIN
from tests.e2e.harness import Cluster, balance, lines_of, make_options, running, wait_for
from tests.e2e.joining.guest import joining

OWNER, SHARD = 5, 1


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[Cluster]:
    options = replace(make_options(nodes=2), epoch_length=4, block_time_ms=250, idle_block_time_ms=250)
    with running(tmp_path / "network", options) as cluster:
        yield cluster


def stake(cluster: Cluster, *arguments: object) -> subprocess.CompletedProcess[str]:
    return cluster.command("stake", *map(str, arguments), "--json", seconds=300)


@pytest.mark.long
@pytest.mark.timeout(900)
def test_a_new_validator_joins_earns_leaves_and_is_paid_out(cluster: Cluster, tmp_path: Path) -> None:
    keys, client = tmp_path / "new-validator.json", cluster.client(0, SHARD)
    before = balance(client, TEST_ACCOUNTS[OWNER].address)
    done = stake(cluster, "deposit", "--from", OWNER, "--value", 1000, "--keys", keys, "--shard", SHARD)
    assert done.returncode == 0, done.stdout + done.stderr
    index = lines_of(done)[-1]["validator"]
    assert (index, json.loads(keys.read_text())[0]["index"]) == (2, 2)

    def state() -> dict[str, object]:
        found: dict[str, object] = client.call("beacon_getStakes")["validators"][index]
        return found

    assert int(str(state()["trust"]), 16) == 0, "money alone has no vote"
    with joining(cluster, tmp_path / "node", validator_keys=keys):
        wait_for("trust", lambda: int(str(state()["trust"]), 16) > 0, 300)
        wait_for("reward", lambda: any(int(one["owner"], 16) for one in client.call("beacon_getValidatorRewards", hex(index))), 300)
        wait_for("votes of its stake", lambda: int(str(state()["votes"]), 16) > COIN, 300)

        unknown = stake(cluster, "leave", "--validator", index)
        assert (unknown.returncode != 0, "name its key file with --keys" in unknown.stdout + unknown.stderr) == (True, True)
        left = stake(cluster, "leave", "--validator", index, "--keys", keys)
        assert left.returncode == 0, left.stdout + left.stderr
        # it has earned more than its calls cost
        wait_for("payment", lambda: balance(client, TEST_ACCOUNTS[OWNER].address) > before, 300)
    assert state()["leaving"]
    cluster.require_alive()
