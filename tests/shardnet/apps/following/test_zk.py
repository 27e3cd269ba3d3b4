"""A zk rollup's operator on shard 0 of `dev`, with batches of one slot."""

import json
import shutil
from contextlib import closing

import psutil
import pytest

from primitives.dev_accounts import COIN, TEST_ACCOUNTS
from primitives.errors import UserError
from shard.contracts.artefacts import artefact
from shardnet.apps.zk.contract import ACCOUNT_FEE_WEI, FEE_WEI, NAME, ZkContract
from shardnet.apps.zk.proving.key_file import key_path
from shardnet.apps.zk.replica import Replica
from shardnet.apps.zk.wallet import Wallet
from tests.shardnet.apps.following.suite import Application, OnStage, Suite
from tests.shardnet.apps.zk.keys import shared_key

OPERATOR, USER = TEST_ACCOUNTS[1], TEST_ACCOUNTS[3]
DELEGATE = "0x" + "de" * 20
REVERTS, WRITES_STORAGE = "0x5f5ffd", "0x60015f55"
"""Code that accepts no coins, and code that needs more gas than a payout has."""


class Operator(Application):
    account = OPERATOR.address

    def __init__(self, stage):
        super().__init__(stage)
        self.key = key_path(stage.folder / ".shardnet" / "rollups", 1)
        self.key.parent.mkdir(parents=True)
        shutil.copy(key_path(shared_key(1), 1), self.key)

    def launch(self, *options):
        words = ("--from", 1, "--port", 0, "--slots", 1, "--rpc", self.stage.provider.url, "--json", *options)
        self.process = self.stage.start("zk", "start", *words, ready='{"url"')

    def start(self, *options):
        self.launch(*options)
        told = [json.loads(line) for line in self.process.output.splitlines() if line.startswith('{"url"')]
        assert told, self.process.output
        self.url, self.contract = told[0]["url"], ZkContract(self.stage.client, 0, told[0]["contract"])
        self.wallet = Wallet(self.contract, USER.key)

    def begin_work(self):
        fees = FEE_WEI + ACCOUNT_FEE_WEI * (self.contract.state().accounts == 0)
        data = "0x" + artefact(NAME).call("deposit", (self.wallet.signer.key,)).hex()
        self.stage.chain.call(
            "eth_sendTransaction", {"from": USER.address, "to": self.contract.address, "value": hex(COIN + fees), "data": data}
        )

    def is_done(self):
        state = self.contract.state()
        return state.taken == state.queued

    def begin_transfer(self):
        """Hand the operator a transfer from the user to itself, and return once that is acknowledged."""
        with closing(self.wallet.send(self.url, USER.address.lower(), 1)) as steps:
            assert next(steps).name == "acknowledged"

    def wait_for_transfer(self):
        self.stage.wait_for("the transfer", lambda: Replica(self.contract).ledger.account(1).nonce == 1)

    def work_across_jump(self, seconds):
        """The overdue deposit must overtake an acknowledged transfer, which would fill the batch."""
        [prover] = psutil.Process(self.process.process.pid).children()
        prover.suspend()
        try:
            self.begin_transfer()
            self.kill()
        finally:
            prover.kill()
        super().work_across_jump(seconds)
        assert "left out" not in self.process.output

    def work_to_undo(self):
        self.begin_transfer()
        self.wait_for_transfer()

    def check_after_undo(self):
        """The operator posts the transfer again."""
        self.wait_for_transfer()

    def check_after_reset(self):
        assert self.process.wait() == 1
        assert "there is no rollup at" in self.process.output
        self.start()
        assert self.contract.coins() == 0
        self.work()

    def check_balances(self):
        accounts = Replica(self.contract).ledger.accounts.values()
        assert self.contract.coins() == sum(each.balance for each in accounts) > 0


@pytest.mark.release
class TestOperatorWithEveryFault(Suite):
    adapter = Operator


class TestOperator(OnStage):
    adapter = Operator
    test_rising_base_fee = Suite.test_application_replaces_a_transaction_stuck_below_a_rising_base_fee

    def test_acknowledged_transfer_survives_kill_9_of_operator_and_prover(self, stage, application):
        application.start()
        application.work()
        [prover] = psutil.Process(application.process.process.pid).children()
        prover.suspend()  # So no proof of the transfer exists before the kill.
        try:
            application.begin_transfer()
            application.kill()
        finally:
            prover.kill()
        assert application.contract.state().batches == 1
        application.start()
        psutil.Process(application.process.process.pid).children()[0].kill()
        application.wait_for_transfer()
        self.conclude(stage, application)

    def test_batch_with_an_invalid_proof_is_rejected_and_a_failed_payout_stays_claimable(self, stage, application):
        application.start("--lie-at", 1)
        application.work()
        events = [json.loads(line).get("event", "") for line in application.process.output.splitlines()]
        assert "no audit" in events[0]
        assert "could steal everything" in events[1]
        [rejected] = [each for each in events if "rejected the false batch 1 (invalid proof)" in each]
        assert stage.chain.call("eth_getTransactionReceipt", rejected.split()[-1])["status"] == "0x0"
        assert application.contract.coins() == Replica(application.contract).ledger.account(1).balance == COIN

        stage.chain.call("anvil_setCode", USER.address, "0xef0100" + DELEGATE[2:])
        stage.chain.call("anvil_setCode", DELEGATE, REVERTS)
        with pytest.raises(UserError, match="does not accept coins"):
            list(application.wallet.withdraw(application.url, COIN // 2))
        assert application.contract.owed(USER.address) == COIN // 2
        stage.chain.call("anvil_setCode", DELEGATE, WRITES_STORAGE)
        assert [step.name for step in application.wallet.withdraw(application.url, 1)] == ["acknowledged", "sent", "included", "paid"]
        self.conclude(stage, application)

    def test_damaged_proving_key_prevents_startup(self, stage, application):
        with application.key.open("r+b") as file:
            file.seek(1_000_000)
            file.write(b"damage")
        application.launch()
        assert application.process.wait() == 1
        assert "is damaged: restore it" in stage.output
        assert "Traceback" not in stage.output
        assert stage.nonce(OPERATOR.address) == 0
