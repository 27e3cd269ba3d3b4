"""The only node with the old history restarts. It is a validator, and the node that serves the client has not configured it as a peer."""

import re
from contextlib import ExitStack
from pathlib import Path

import pytest

from shardnet.client.rpc import CallRefused, Unreachable
from tests.e2e.harness import make_options, run_command, running, wait_for
from tests.e2e.joining.guest import Guest, joining
from tests.e2e.joining.test_checkpoint_start import BLOCKS_BEFORE, status_of, trusted_root
from tests.e2e.joining.test_observer_joins import heights, wait_past

OLD_READS = [
    ("eth_getBlockReceipts", "0x5"),
    ("eth_getLogs", {"fromBlock": "earliest"}),
    ("beacon_getBlock", "0x5"),
    ("beacon_getEconomy", "0x1"),
]
ALL_SERVED = ["data"] * len(OLD_READS)


def outcomes(guest: Guest) -> list[object]:
    """Return "data" or the error code for each old read."""

    def outcome(read: tuple[object, ...]) -> object:
        try:
            with guest.client() as client:
                return None if client.call(*read) is None else "data"
        except CallRefused as refusal:
            return refusal.code
        except Unreachable:
            return None

    return list(map(outcome, OLD_READS))


@pytest.mark.release
@pytest.mark.timeout(900)
def test_clients_retry_while_the_only_holder_restarts_and_the_guides_observer_ends_the_warning(tmp_path: Path) -> None:
    with running(tmp_path / "network", make_options(nodes=1, epoch_length=4, idle_block_time_ms=500)) as cluster, ExitStack() as stack:
        url = cluster.options.url(0)
        wait_for("blocks", lambda: min(heights(cluster)) >= BLOCKS_BEFORE)
        keys = str(tmp_path / "keys.json")
        assert cluster.command("stake", "deposit", "--from", "5", "--value", "1000", "--keys", keys).returncode == 0
        wait_for("a change of committee", lambda: int(trusted_root(cluster).partition(":")[0]) > BLOCKS_BEFORE)
        short = {"checkpoint_start": True, "trusted_root": trusted_root(cluster)}
        first = stack.enter_context(joining(cluster, tmp_path / "first", **short))
        wait_past(first, heights(cluster))
        second = Guest(cluster, tmp_path / "second", **short)
        second.peer = f"127.0.0.1:{first.p2p_port}:" + re.findall(r"started peer_id=(\w+)", first.log.read_text())[0]
        stack.callback(second.stop)
        second.start()
        wait_past(second, heights(cluster))
        wait_for("old data through a discovered peer", lambda: outcomes(second) == ALL_SERVED)
        wait_for("the warning", lambda: len(status_of(url)["only_copies"]) == cluster.options.shards + 1)
        assert "warning: it has the only copy of some history of shard 0 (blocks 1 to" in run_command("status", "--rpc", url).stdout
        cluster.wait_growth(0, 10)

        cluster.kill(0)
        for guest in (first, second):
            wait_for("the disconnection", lambda guest=guest: status_of(guest.url())["peers"] == 1)
            assert outcomes(guest) == [-32005] * len(OLD_READS)
        cluster.start(0)
        wait_for("old data after the restart", lambda: outcomes(second) == ALL_SERVED)

        wait_for("the warning after the restart", lambda: status_of(url)["only_copies"])
        archive = stack.enter_context(joining(cluster, tmp_path / "archive", replay_blocks_max=1))
        wait_past(archive, heights(cluster))
        assert status_of(archive.url())["history_begins"] == []
        wait_for("the end of the warning", lambda: status_of(url)["only_copies"] == [])
