"""The economy on real nodes: a delegation earns and is paid out, a slashing costs delegators, and a vote changes a parameter."""

import json
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from node.rpc.methods.beacon.economy import EPOCHS_MAX
from primitives.dev_accounts import TEST_ACCOUNTS
from primitives.economy import COIN
from shardnet.cluster.generation.configs import update_configs
from tests.e2e.harness import NodeCluster, balance, lines_of, make_options, running, wait_for

TRAITOR = 2
DELEGATED = 300 * COIN
"""The only stake that is delegated to the traitor."""
ALL_EPOCHS = ("0x0", hex(EPOCHS_MAX))


@pytest.fixture
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeCluster]:
    options = replace(make_options(), epoch_length=4, block_time_ms=250, idle_block_time_ms=250)
    with running(tmp_path_factory.mktemp("economy") / "network", options) as cluster:
        yield cluster


def run(cluster: NodeCluster, *arguments: object) -> list[dict[str, object]]:
    """Run a command and return its JSON output."""
    done = cluster.command(*map(str, arguments), "--json", seconds=400)
    assert done.returncode == 0, done.stdout + done.stderr
    return lines_of(done) if done.stdout.startswith('{"step"') else [json.loads(done.stdout)]


def worth(cluster: NodeCluster, account: int) -> int:
    """Return the value in wei of an account's delegations."""
    found = cluster.client().call("beacon_getDelegations", TEST_ACCOUNTS[account].address)
    return sum(int(one["value"], 16) for one in found)


def rewards(cluster: NodeCluster) -> dict[int, int]:
    """Return the wei that the traitor's delegator earned, by finished epoch. Omit epochs without a reward."""
    found = cluster.client().call("beacon_getValidatorRewards", hex(TRAITOR), *ALL_EPOCHS)
    return {int(one["epoch"], 16): wei for one in found if (wei := int(one["delegators"], 16))}


def slashing(cluster: NodeCluster) -> tuple[int, int] | None:
    """Return the finished epoch in which delegators were slashed and the wei that they lost, or None if there is none yet."""
    for accounts in cluster.client().call("beacon_getEconomyHistory", *ALL_EPOCHS):
        [lost] = [int(flow["value"], 16) for flow in accounts["flows"] if flow["name"] == "slashedDelegators"]
        if lost:
            return int(accounts["epoch"], 16), lost
    return None


@pytest.mark.release
@pytest.mark.timeout(1200)
def test_delegation_rewards_slashing_and_governance_work_on_real_nodes(cluster: NodeCluster, tmp_path: Path) -> None:
    for words, sentence in (
        ("gov propose --validator 0 --parameter treasury_bp --value 6000", "treasury_bp cannot be 6000: it should be less than"),
        ("stake delegate --from 3 --validator 1 --value 0.5", "delegate at least 1"),
    ):
        assert sentence in cluster.command(*words.split()).stderr
    assert run(cluster, "gov", "propose", "--validator", 0, "--parameter", "burn_bp", "--value", 8000)[-1]["proposal"] == 1
    for validator in (1, 3):
        run(cluster, "gov", "vote", "--validator", validator, "--proposal", 1)
    steps = run(cluster, "stake", "delegate", "--from", 3, "--validator", 1, "--value", 500, "--shard", 1)
    assert [step["step"] for step in steps] == ["sent", "included", "answered", "settled"]
    run(cluster, "stake", "delegate", "--from", 4, "--validator", TRAITOR, "--value", 300, "--shard", 0)
    earned = wait_for("reward", lambda: rewards(cluster) or None)
    first_reward = earned[min(earned)]
    assert first_reward < DELEGATED // 10
    assert worth(cluster, 4) >= DELEGATED + first_reward

    steps = run(cluster, "stake", "undelegate", "--from", 3, "--validator", 1, "--shard", 1)
    assert steps[-1]["step"] == "settled"
    assert worth(cluster, 3) == 0
    assert balance(cluster.client(0, 1), TEST_ACCOUNTS[3].address) > 10_000 * COIN, "more than it began with, after the gas of all calls"

    cluster.kill(TRAITOR)
    update_configs(cluster.layout, cluster.options, {TRAITOR: "equivocating-proposer"})
    cluster.start(TRAITOR)
    wait_for("slashing", lambda: cluster.client().call("beacon_getStakes")["validators"][TRAITOR]["slashed"] or None, 450)
    slashed_in, lost = wait_for("end of the epoch of the slashing", lambda: slashing(cluster))
    earned = rewards(cluster)
    assert lost == (DELEGATED + sum(wei for epoch, wei in earned.items() if epoch < slashed_in)) // 2
    wait_for("value that matches the accounts", lambda: worth(cluster, 4) == DELEGATED + sum(rewards(cluster).values()) - lost)
    assert "was slashed" in cluster.command("stake", "delegate", "--from", "5", "--validator", str(TRAITOR), "--value", "5").stderr

    wait_for("decision", lambda: int(cluster.client().call("beacon_getStakes")["policy"]["burn_bp"], 16) == 8000 or None)
    wait_for("twenty epochs", lambda: int(cluster.client().call("beacon_getHead")["epoch"], 16) >= 20)
    [accounts] = run(cluster, "economy", "--epochs", 200)
    assert accounts["ok"]
    assert len(accounts["epochs"]) > 18
