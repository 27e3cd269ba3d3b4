"""A node joins a network that does not prune from a checkpoint, is killed on the way, and becomes a validator."""

import json
from pathlib import Path

import pytest

from tests.e2e.harness import SHARDS, NodeCluster, lines_of, make_options, run_command, running, wait_for
from tests.e2e.joining.guest import Guest, joining
from tests.e2e.joining.test_observer_joins import heights, wait_past

BLOCKS_BEFORE = 30


def status_of(url: str) -> dict[str, object]:
    found: dict[str, object] = json.loads(run_command("status", "--rpc", url, "--json").stdout)["nodes"][0]
    return found


def trusted_root(cluster: NodeCluster) -> str:
    return str(wait_for("a trusted root", lambda: status_of(cluster.options.url(0))["trusted_root"]))


def restart_after(guest: Guest, event: str) -> None:
    wait_for(f"{event} in the log", lambda: event in guest.log.read_text())
    guest.kill()
    guest.start()


@pytest.mark.release
@pytest.mark.timeout(900)
@pytest.mark.parametrize("nodes", [1, 2])
def test_node_starts_from_a_checkpoint_survives_kills_and_becomes_a_validator(tmp_path: Path, nodes: int) -> None:
    keys = tmp_path / "new-validator.json"
    with running(tmp_path / "network", make_options(nodes=nodes, epoch_length=4, idle_block_time_ms=500)) as cluster:
        wait_for("blocks", lambda: min(heights(cluster)) >= BLOCKS_BEFORE)
        done = cluster.command("stake", "deposit", "--from", "5", "--value", "1000", "--keys", str(keys), "--json")
        assert done.returncode == 0, done.stdout + done.stderr
        index = lines_of(done)[-1]["validator"]
        wait_for("a change of committee", lambda: int(trusted_root(cluster).partition(":")[0]) > BLOCKS_BEFORE)
        with joining(cluster, tmp_path / "node", validator_keys=keys, checkpoint_start=True, trusted_root=trusted_root(cluster)) as guest:
            restart_after(guest, "checkpoints_adopted")
            restart_after(guest, "state_synced")
            wait_past(guest, heights(cluster))

            begins = status_of(guest.url())["history_begins"]
            assert isinstance(begins, list)
            assert [one["chain"] for one in begins if one["height"] >= BLOCKS_BEFORE] == list(range(SHARDS + 1))
            assert "lacks the history of shard 0 below block" in run_command("status", "--rpc", guest.url()).stdout
            wait_for("the missing history in the log", lambda: f"history_begins chain={SHARDS} " in guest.log.read_text())
            with guest.client() as client:
                assert client.call("beacon_getBlock", "0x5") == cluster.client().call("beacon_getBlock", "0x5")

            def has_earned() -> bool:
                return any(int(one["owner"], 16) for one in cluster.client().call("beacon_getValidatorRewards", hex(index)))

            wait_for("trust", lambda: int(cluster.client().call("beacon_getStakes")["validators"][index]["trust"], 16) > 0)
            wait_for("a reward", has_earned)
        cluster.require_alive()
