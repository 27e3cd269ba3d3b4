"""The bridge's relayer between `dev` and anvil, which is the chain that misbehaves."""

import json
import stat
from contextlib import closing

import pytest

from primitives.dev_accounts import COIN, TEST_ACCOUNTS
from shardnet.apps.bridge.chain import BridgedChain
from shardnet.apps.bridge.settings import read_settings
from shardnet.apps.bridge.side import LOCKBOX, MODEL, Side
from shardnet.client.rpc import Client
from tests.shardnet.apps.following.suite import Application, Suite
from tests.shardnet.dev.real_anvil import running_real_anvil

COINS, FRIEND = "0x" + "00" * 20, "0x" + "77" * 20
USER = TEST_ACCOUNTS[1]


class Relayer(Application):
    account = TEST_ACCOUNTS[0].address
    out = back = 0
    """The coins that the user has sent each way."""

    def up(self):
        url = self.stage.folder / "url"
        url.touch(mode=0o600)
        url.write_text(self.stage.provider.url + "\n")
        options = () if self.stage.processes else ("--confirmations", 2)  # a restart keeps them
        return self.stage.start("bridge", "up", "--to", "@url", "--rpc", self.stage.dev.url, *options, ready="the bridge is open")

    def start(self):
        output = self.up().output
        assert "after 2 confirmations\nthe bridge is open" in output, output
        settings = read_settings(self.stage.folder / ".shardnet")
        here, there = BridgedChain(self.stage.dev.client, 0), BridgedChain(self.stage.client)
        self.home, self.away = Side(here, there.id, settings), Side(there, here.id, settings)

    @property
    def token(self):
        return self.away.chain.read(LOCKBOX, self.away.lockbox, "tokenOf", COINS)

    @property
    def minted(self):
        return (self.token and self.away.chain.read(MODEL, self.token, "totalSupply")) or 0

    @property
    def paid(self):
        return self.stage.dev.balance(bytes.fromhex(FRIEND[2:]))

    def send_back(self):
        self.away.chain.transact(USER.key, LOCKBOX, self.away.lockbox, "send", self.token, FRIEND, COIN)

    def begin_work(self):
        if self.out:
            self.send_back()
            self.stage.mine(2)
            self.back += COIN
        self.home.chain.transact(USER.key, LOCKBOX, self.home.lockbox, "send", COINS, USER.address, 3 * COIN, value=3 * COIN)
        self.out += 3 * COIN

    def is_done(self):
        return (self.minted, self.paid) == (self.out - self.back, self.back)

    def work_to_undo(self):
        self.send_back()
        self.stage.mine()
        self.stage.wait_for_calls("eth_blockNumber", 2)

    def check_after_undo(self):
        assert self.paid == 0
        self.work()

    def check_after_reset(self):
        self.stage.wait_for("a complaint", lambda: "is not connected" in self.stage.output)
        self.kill()
        again = self.up()
        assert "has no record of the 1 message that the bridge delivered from it" in again.output
        assert again.wait() == 1

    def check_balances(self):
        locked = self.stage.dev.balance(bytes.fromhex(self.home.lockbox[2:]))
        assert (locked, self.paid) == (self.out - self.back, self.back)
        assert self.minted == (locked if self.away.witness else 0)


@pytest.fixture(scope="module")
def anvil():
    with running_real_anvil() as url:
        yield url


class TestRelayer(Suite):
    adapter = Relayer

    @pytest.fixture
    def followed(self, anvil):
        return anvil

    def test_status_counts_the_age_of_a_message_by_its_chains_clock(self, stage, application):
        application.start()
        application.work()
        application.kill()
        application.begin_work()
        stage.jump(10_000)
        status = stage.start("bridge", "status", "--rpc", stage.dev.url, "--json")
        assert status.wait() == 0, status.output
        assert [each["oldest"] // 10_000 for each in json.loads(status.output)["directions"]] == [0, 1]

    def test_bridge_sends_nothing_if_the_other_chain_lacks_bls_precompiles(self, stage, application):
        application.start()
        application.kill()
        settings, nonce = stage.folder / ".shardnet" / "bridge.json", stage.dev("eth_getTransactionCount", Relayer.account, "latest")
        assert stat.S_IMODE(settings.stat().st_mode) == 0o600
        state = stage.chain.call("anvil_dumpState")
        with running_real_anvil("--hardfork", "cancun") as url, closing(Client(url)) as cancun:
            cancun.call("anvil_loadState", state)  # an earlier release made this bridge
            settings.write_text(settings.read_text().replace(stage.provider.url, url))
            for words in (("send", "--amount", 1, "--to", 1), ("up", "--to", url, "--name", "new")):
                refused = stage.start("bridge", *words, "--rpc", stage.dev.url, ready="the bridge is open")
                assert (refused.wait(), "lacks the BLS precompiles (EIP-2537)" in refused.output) == (1, True), refused.output
        assert stage.dev("eth_getTransactionCount", Relayer.account, "latest") == nonce
