"""A zk rollup on four nodes, from its setup to its last exit."""

import signal
from contextlib import contextmanager

import pytest

from primitives.dev_accounts import COIN, TEST_ACCOUNTS
from tests.e2e.app_guides import commands_of, replaced
from tests.e2e.harness import balance, lines_of, make_options, running, wait_for
from tests.waiting import HANG_TIMEOUT_SECONDS

OPERATOR, ALICE, BOB = "1", "3", "4"
PROVING_SECONDS_MAX = 2 * HANG_TIMEOUT_SECONDS
"""Limit for a step that creates a proving key or a proof."""


@contextmanager
def background(cluster, *words):
    """Run a command and yield its JSON lines. Kill it afterwards."""
    with cluster.background("zk", *words, "--json") as command:
        yield command.events(PROVING_SECONDS_MAX)
        command.stop(signal.SIGKILL)


@pytest.mark.release
@pytest.mark.timeout(900)
def test_zk_rollup_users_recover_all_funds_after_the_operator_is_killed(tmp_path):
    with running(tmp_path / "network", make_options()) as cluster:
        shard, bob = cluster.client(0, 1), TEST_ACCOUNTS[int(BOB)].address

        def zk(command, *words):
            done = cluster.command("zk", command, contract, *words, "--on", "1", "--json", seconds=PROVING_SECONDS_MAX)
            assert done.returncode == 0, done.stdout + done.stderr
            return lines_of(done)[-1]

        with background(cluster, "start", "--on", "1", "--from", OPERATOR, "--port", "0", "--slots", "1", "--exit-after", "6") as lines:
            contract = next(line for line in lines if "url" in line)["contract"]
            zk("deposit", "--from", ALICE, "--amount", "5")
            zk("deposit", "--from", BOB, "--amount", "1")
            zk("send", "--from", ALICE, "--to", BOB, "--amount", "2.000000001")
            before = balance(shard, bob)
            zk("withdraw", "--from", BOB, "--amount", "2")
            assert balance(shard, bob) == before + 2 * COIN
            early = cluster.command("zk", "exit", contract, "--from", ALICE, "--on", "1")
            assert (early.returncode, "deadline has not passed" in early.stderr) == (1, True)

        for words in (("withdraw", "--from", BOB, "--force"), ("deposit", "--from", ALICE, "--amount", "3")):
            with background(cluster, *words, contract, "--on", "1") as lines:
                assert any(line.get("step") == "included" for line in lines)
        overdue = shard.call("eth_getBlockByNumber", "latest", False)["timestamp"]
        wait_for("deadline", lambda: int(shard.call("eth_getBlockByNumber", "latest", False)["timestamp"], 16) > int(overdue, 16) + 6)
        assert zk("exit", "--from", ALICE)["amount"] == 6 * COIN - 10**9
        assert zk("exit", "--from", BOB)["amount"] == COIN + 10**9
        assert balance(shard, contract) == 0
        assert zk("status", "--of", BOB)["account"] == {"index": 2, "balance": 0, "nonce": 1, "exited": True, "owed": 0}
        cluster.audit()


@pytest.mark.timeout(900)
def test_first_example_of_the_guide_pays_and_withdraws(tmp_path):
    start, *others = commands_of("zk.md")[:6]
    with (
        running(tmp_path / "network", make_options(nodes=1, block_time_ms=300, idle_block_time_ms=300)) as cluster,
        background(cluster, *start[1:], "--port", "0") as lines,
    ):
        contract = next(line for line in lines if "url" in line)["contract"]
        for words in others:
            done = cluster.command(*replaced(words, "0x…rollup…", contract), "--json", seconds=PROVING_SECONDS_MAX)
            assert done.returncode == 0, done.stdout + done.stderr
        fee = COIN // 1000
        assert lines_of(done)[-1]["account"]["balance"] == 4 * COIN - fee
