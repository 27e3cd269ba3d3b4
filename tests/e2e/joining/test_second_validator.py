"""A validator joins a network of one node whose developer has reverted the chains and moved the clock, and leaves it again."""

import shutil
from pathlib import Path

import pytest

from primitives.economy import COIN
from shardnet.client.rpc import CallRefused
from tests.e2e.harness import balance, make_options, running, try_call, wait_for
from tests.e2e.joining.guest import joining

SOMEBODY = "0x" + "5e" * 20


@pytest.mark.release
@pytest.mark.timeout(900)
def test_validator_joins_one_node_restores_its_lost_shard_and_leaves(tmp_path: Path) -> None:
    keys = tmp_path / "second.json"
    with running(tmp_path / "network", make_options(nodes=1, shards=1, epoch_length=4, idle_block_time_ms=500)) as solo:

        def stake(*arguments: str) -> None:
            done = solo.command("stake", *arguments, "--keys", str(keys))
            assert done.returncode == 0, done.stdout + done.stderr

        def wait_for_blocks_of_both() -> None:
            miners = set()

            def has_both() -> bool:
                miners.add(solo.client().call("eth_getBlockByNumber", "latest", False)["miner"])
                return len(miners) == 2

            wait_for("blocks of both validators", has_both)

        stake("deposit", "--from", "5", "--value", "1000")
        client = solo.client()
        assert client.call("evm_revert", client.call("evm_snapshot"))
        client.call("evm_increaseTime", 86_400)
        client.call("anvil_mine", hex(100))
        with joining(solo, tmp_path / "second", validator_keys=keys) as second:
            wait_for_blocks_of_both()
            with pytest.raises(CallRefused, match="while validators on other nodes vote"):
                client.call("evm_snapshot")
            client.call("anvil_setBalance", SOMEBODY, hex(COIN))

            height = int(client.call("eth_blockNumber"), 16)
            solo.kill(0)
            shutil.rmtree(solo.layout.node(0) / "shard-0")
            solo.start(0)
            solo.wait_ready(0)
            wait_for("new blocks", lambda: int(solo.client().call("eth_blockNumber"), 16) > height + 4)
            wait_for_blocks_of_both()
            assert solo.send("--from", "0", "--to", SOMEBODY, "--value", "1").returncode == 0
            with second.client() as there:
                wait_for("the coins on the second node", lambda: balance(there, SOMEBODY) == 2 * COIN)

            stake("leave", "--validator", "1")
            snapshot = wait_for("a snapshot", lambda: try_call(solo.client(), "evm_snapshot"))
        assert solo.client().call("evm_revert", snapshot)
        solo.wait_growth(0, 3)
