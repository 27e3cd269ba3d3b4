"""Timestamps and the shared clock of `dev`."""

import json
import subprocess
import time
from contextlib import closing
from itertools import pairwise
from pathlib import Path

import pytest

from benchmarks.load.signing import sign
from primitives.dev_accounts import COIN, TEST_ACCOUNTS
from shardnet.client.rpc import Client
from tests.shardnet.cli.test_commands import run
from tests.shardnet.dev.support import COMMAND, KEY, RECEIVER, Dev, running, wait_until

DAY = 86_400
HOUR = 3600
"""Allowance for the real time that passes during a test. No test may run this long."""


def time_of(dev: Dev, block: str = "latest", shard: int = 0) -> int:
    return int(dev("eth_getBlockByNumber", block, False, shard=shard)["timestamp"], 16)


def times(dev: Dev, shard: int = 0) -> list[int]:
    return [time_of(dev, hex(number), shard) for number in range(dev.heights()[shard] + 1)]


def test_every_block_is_later_than_its_parent(dev: Dev) -> None:
    for _ in range(5):
        dev.send()
        dev.send_across()
        dev("evm_mine", shard=1)
    for shard in (0, 1):
        assert all(parent < child for parent, child in pairwise(times(dev, shard)))
    assert dev("eth_getBlockByNumber", "finalized", False) == dev("eth_getBlockByNumber", "latest", False)


def test_flag_for_repeated_timestamps_lets_blocks_share_a_second() -> None:
    with running("--repeat-timestamps") as dev:
        for _ in range(30):
            dev.send()
        assert time_of(dev) <= time.time()


def test_delivery_timestamp_is_never_before_that_of_its_source_block(dev: Dev) -> None:
    dev("evm_setNextBlockTimestamp", time_of(dev, shard=1) + 100, shard=1)
    dev("evm_increaseTime", DAY)
    dev.send_across()
    assert (dev.balance(RECEIVER, 1), time_of(dev, shard=1)) == (1, time_of(dev))


def test_shard_finalizes_its_blocks_even_if_another_shard_mines_with_an_earlier_timestamp(dev: Dev) -> None:
    dev("evm_increaseTime", DAY)
    dev.send()
    dev("evm_mine", wanted := time_of(dev, shard=1) + 100, shard=1)
    assert (time_of(dev, shard=1), time_of(dev, "finalized")) == (wanted, time_of(dev))


def test_later_blocks_continue_from_an_explicitly_set_block_timestamp(dev: Dev) -> None:
    dev("evm_setNextBlockTimestamp", wanted := time_of(dev) + DAY)
    dev("evm_increaseTime", DAY)
    dev.send()
    dev.send()
    assert times(dev)[-2] == wanted < time_of(dev) < wanted + DAY // 2


def test_each_revert_restores_the_timestamp_set_for_the_next_block(dev: Dev) -> None:
    dev("evm_setNextBlockTimestamp", wanted := time_of(dev) + DAY)
    dev("evm_increaseTime", 50)
    for send in (dev.send, dev.send_across, dev.send):
        snapshot = dev("evm_snapshot")
        send()
        assert time_of(dev) == wanted
        dev("evm_setNextBlockTimestamp", wanted + DAY)
        assert dev("evm_revert", snapshot)


def test_revert_rewinds_the_clock_to_the_snapshot(dev: Dev) -> None:
    before, snapshot = int(dev("evm_increaseTime", DAY), 16), dev("evm_snapshot")
    time.sleep(2)  # The revert must undo at least one whole second.
    assert dev("evm_revert", snapshot)
    assert int(dev("evm_increaseTime", 0), 16) < before


def check_rollup(dev: Dev, folder: Path) -> None:
    """Start a rollup on shard 0, and wait until it has posted a block with a deposit."""
    command = [*COMMAND, "rollup", "start", "--from", "1", "--port", "0", "--rpc", dev.url, "--data-dir", str(folder), "--json"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout is not None
            place = next(line for line in map(json.loads, process.stdout) if "url" in line)
            assert run("rollup", "deposit", place["contract"], "--from", "3", "--amount", "5", "--rpc", dev.url) == 0
            with closing(Client(place["url"])) as rollup:
                wait_until("the deposit", lambda: rollup.call("eth_getBalance", TEST_ACCOUNTS[3].address, "safe") == hex(5 * COIN), process)
        finally:
            process.terminate()


def check_after_ten_thousand_blocks(tmp_path: Path, transactions: int) -> None:
    """Mine empty blocks and then one block per transaction. Check messages, a rollup and a restart."""
    with running("--state", str(tmp_path / "state")) as dev:
        dev("anvil_mine", hex(10_001 - transactions))
        for nonce in range(transactions):
            dev("eth_sendRawTransaction", "0x" + sign(KEY, dev.info["shards"][0]["chainId"], nonce, 21_000, RECEIVER, 1, b"").hex())
        assert time_of(dev) >= time_of(dev, "0x1") + 10_000
        dev.send_across()
        assert (dev.balance(RECEIVER, 1), time_of(dev, shard=1) >= time_of(dev)) == (1, True)
        check_rollup(dev, tmp_path)
        dev("anvil_mine", "0x64")
        last = time_of(dev)
    with running("--state", str(tmp_path / "state")) as dev:
        dev.send(shard=1)
        assert time_of(dev, shard=1) >= last
        dev.send_across()
        assert dev.balance(RECEIVER, 1) == 3
        assert time_of(dev, shard=1) >= time_of(dev) > last


@pytest.mark.long
def test_dev_network_still_works_after_ten_thousand_blocks_advance_its_timestamps(tmp_path: Path) -> None:
    """The transactions alone outrun every allowance for clock drift, and span several crosslinks and the reach of BLOCKHASH."""
    check_after_ten_thousand_blocks(tmp_path, transactions=600)


@pytest.mark.release
def test_dev_network_still_works_after_ten_thousand_transactions(tmp_path: Path) -> None:
    check_after_ten_thousand_blocks(tmp_path, transactions=10_000)
