"""Payment channels on a real network: through a hub across shards, and a payer that cheats while the payee is offline."""

from contextlib import contextmanager

import pytest

from primitives.dev_accounts import TEST_ACCOUNTS
from tests.e2e.app_guides import commands_of, replaced
from tests.e2e.harness import balance, lines_of, make_options, running, wait_for

COIN = 10**18
ALICE, BOB, HUB, TOWER = "3", "4", "5", "6"


class Commands:
    """`shardnet pay` on one network."""

    def __init__(self, cluster):
        self.cluster = cluster

    def run(self, *words):
        done = self.cluster.command("pay", *words, "--json")
        assert done.returncode == 0, done.stdout + done.stderr
        return lines_of(done)

    @contextmanager
    def serving(self, *words):
        """Run a serving command. Yield its URL and the command."""
        with self.cluster.background("pay", *words, "--port", "0", "--json") as server:
            yield server.next_event()["url"], server

    def open(self, url, payer, *words):
        return self.run("open", url, "--from", payer, "--deposit", "10", *words)[-1]["channel"]

    def balance(self, channel, party):
        found = self.run("list", "--from", party)[0]["channels"]
        return next(each["balance"] for each in found if each["channel"] == channel)


@pytest.mark.timeout(300)
def test_payments_cross_shards_and_a_watchtower_defeats_a_cheating_payer(tmp_path):
    with running(tmp_path / "network", make_options(nodes=1, block_time_ms=300, idle_block_time_ms=300)) as cluster:
        pay = Commands(cluster)
        clients = [cluster.client(0, shard) for shard in (0, 1)]
        account = TEST_ACCOUNTS[int(BOB)].address

        def coins_of_bob():
            return int(clients[1].call("eth_getBalance", account, "latest"), 16) // COIN

        before = coins_of_bob()
        with pay.serving("watch", "--from", TOWER) as (tower, watcher):
            with pay.serving("serve", "--from", BOB, "--shard", "1", "--tower", tower) as (bob, _):
                with pay.serving("hub", "--from", HUB) as (hub, _):
                    first, second = pay.open(hub, ALICE), pay.open(bob, HUB, "--home", "1")
                    pay.run("send", first, "--from", ALICE, "--amount", "1", "--count", "2", "--to", bob)
                    assert (pay.balance(first, ALICE), pay.balance(second, BOB)) == (8 * COIN, 2 * COIN)
                    cluster.audit()
                    pay.run("close", second, "--from", HUB)
                wait_for("payout on the other shard", lambda: coins_of_bob() == before + 2)
                direct = pay.open(bob, ALICE, "--period", "20")
                pay.run("send", direct, "--from", ALICE, "--amount", "0.01", "--count", "300")
            cluster.audit()
            pay.run("close", direct, "--silent", "--from", ALICE)
            assert "claimed 3 coins" in watcher.next_event()["event"]
            wait_for("the payee's money", lambda: coins_of_bob() == before + 5)
        cluster.audit()


@pytest.mark.timeout(300)
def test_first_example_of_the_guide_pays_bob_a_coin_on_his_shard(tmp_path):
    serve, opening, listing, send, close = (words[1:] for words in commands_of("payments.md")[:5])
    with running(tmp_path / "network", make_options(nodes=1, block_time_ms=300, idle_block_time_ms=300)) as cluster:
        pay = Commands(cluster)
        shard = cluster.client(0, 1)
        before = balance(shard, TEST_ACCOUNTS[1].address)
        with pay.serving(*serve) as (url, _):
            channel = pay.run(*replaced(opening, "http://127.0.0.1:8700", url))[-1]["channel"]
            assert [each["channel"] for each in pay.run(*listing)[0]["channels"]] == [channel]
            pay.run(*replaced(send, "0x…id…", channel))
            pay.run(*replaced(close, "0x…id…", channel))
        wait_for("payout on the other shard", lambda: balance(shard, TEST_ACCOUNTS[1].address) == before + COIN)
