"""A new validator with a node of its own: an account deposits, the node starts with the key file, votes, earns, leaves and is paid out."""

import json
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from primitives.dev_accounts import TEST_ACCOUNTS
from primitives.economy import COIN, STAKING
from shard.contracts import STAKING_CONTRACT
from tests.e2e.harness import NodeCluster, balance, lines_of, make_options, running, wait_for
from tests.e2e.joining.guest import joining

OWNER, SHARD = 5, 1


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeCluster]:
    options = make_options(nodes=2, epoch_length=4, idle_block_time_ms=500)
    with running(tmp_path_factory.mktemp("staking") / "network", options) as cluster:
        yield cluster


def stake(cluster: NodeCluster, *arguments: object) -> subprocess.CompletedProcess[str]:
    return cluster.command("stake", *map(str, arguments), "--json")


@pytest.mark.release
@pytest.mark.timeout(900)
def test_a_new_validator_joins_earns_leaves_and_is_paid_out(cluster: NodeCluster, tmp_path: Path) -> None:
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
        wait_for("trust", lambda: int(str(state()["trust"]), 16) > 0)
        wait_for("reward", lambda: any(int(one["owner"], 16) for one in client.call("beacon_getValidatorRewards", hex(index))))
        wait_for("votes of its stake", lambda: int(str(state()["votes"]), 16) > COIN)

        unknown = stake(cluster, "leave", "--validator", index)
        assert (unknown.returncode != 0, "name its key file with --keys" in unknown.stdout + unknown.stderr) == (True, True)
        left = stake(cluster, "leave", "--validator", index, "--keys", keys)
        assert left.returncode == 0, left.stdout + left.stderr
        # it has earned more than its calls cost
        wait_for("payment", lambda: balance(client, TEST_ACCOUNTS[OWNER].address) > before)
    assert state()["leaving"]
    cluster.require_alive()


@pytest.mark.release
def test_stake_sent_to_a_nonexistent_validator_is_refused_or_refunded(cluster: NodeCluster) -> None:
    account = TEST_ACCOUNTS[6].address
    for name in ("delegate", "top-up"):
        assert "there is no validator 99" in stake(cluster, name, "--from", 6, "--validator", 99, "--value", 5).stderr
    assert balance(cluster.client(), account) == 10_000 * COIN
    as_a_wallet = "0x" + STAKING_CONTRACT.encode_call("delegate", 99).hex()
    sent = cluster.command("send", "--from", "6", "--to", "0x" + STAKING.hex(), "--value", "5", "--data", as_a_wallet)
    assert sent.returncode == 0, sent.stdout + sent.stderr
    assert balance(cluster.client(), account) < 9_995 * COIN
    settled = stake(cluster, "settle", "--from", 6, "--validator", 99)
    assert (settled.returncode, lines_of(settled)[-1].get("step")) == (0, "settled"), settled.stdout + settled.stderr
    assert balance(cluster.client(), account) > 9_999 * COIN
