"""A rollup's sequencer and its verifier on shard 0 of `dev`."""

import json
from contextlib import closing, suppress

import pytest

from primitives.dev_accounts import COIN, TEST_ACCOUNTS
from shard.contracts.artefacts import artefact
from shard.database import MemoryDatabase
from shard.rollup.rules import PostedBlock
from shardnet.apps.rollup.contract import NAME, Settlement, Terms, address_of, gas_limit_on
from shardnet.apps.rollup.ledger import Ledger
from shardnet.client.rpc import Client, ShardClient, Unreachable
from shardnet.client.sender import Fees, TransactionSender, load_account
from shardnet.client.tracker import run_steps
from tests.shardnet.apps.following.suite import Application, OnStage, Suite

SEQUENCER, VERIFIER, USER = TEST_ACCOUNTS[1:4]
FRIEND = "0x" + "77" * 20
BOND, WINDOW_SECONDS, CHAIN_ID = 10 * COIN, 10**6, 990_001


class Rollup(Application):
    settlement: Settlement

    def call(self, account, method, *arguments, value=0):
        data = "0x" + artefact(NAME).call(method, arguments).hex()
        self.stage.chain.call(
            "eth_sendTransaction", {"from": account.address, "to": self.settlement.address, "value": hex(value), "data": data}
        )

    def deposit(self):
        self.call(USER, "deposit", USER.address, value=COIN)

    def check_contract(self):
        """Assert that the contract holds the deposits and the open bonds. Return the number of deposits, which are of one coin each."""
        state, coins = self.settlement.state(), int(self.stage.chain.call("eth_getBalance", self.settlement.address, "latest"), 16)
        assert coins == state.deposits * COIN + (state.batches - state.settled) * BOND
        return state.deposits


class Sequencer(Rollup):
    account = SEQUENCER.address

    def start(self):
        options = ("--from", 1, "--port", 0, "--window", WINDOW_SECONDS, "--window-blocks", 1, "--rpc", self.stage.provider.url, "--json")
        self.process = self.stage.start("rollup", "start", *options, ready='{"url"')
        told = [json.loads(line) for line in self.process.output.splitlines() if line.startswith('{"url"')]
        assert told, self.process.output
        self.url, self.settlement = told[0]["url"], Settlement(self.stage.client, 0, told[0]["contract"])

    def ask(self, method, *arguments):
        with closing(Client(self.url)) as client, suppress(Unreachable):  # while it rebuilds its blocks
            return client.call(method, *arguments)
        return None

    def balance(self, address, tag="latest"):
        return int(self.ask("eth_getBalance", address, tag) or "-1", 16)

    def begin_work(self):
        self.deposit()

    def is_done(self):
        newest = self.settlement.newest()
        return newest is not None and newest.last.taken == self.settlement.state().deposits

    def work_to_undo(self):
        self.work()
        with closing(Client(self.url)) as client:
            sender = TransactionSender(ShardClient(client))
            self.paid = sender.send(
                sender.sign(load_account(USER.key), 0, bytes.fromhex(FRIEND[2:]), COIN // 2, b"", 21_000, Fees(10**10, 10**10))
            )
        self.stage.wait_for("the payment", lambda: self.balance(FRIEND) == COIN // 2)

    def check_after_undo(self):
        """The deposit is gone. The payment that came after it is executed again, because the earlier deposit covers it."""
        self.stage.wait_for("a rebuilt block", lambda: (self.ask("eth_getTransactionReceipt", self.paid) or {}).get("blockNumber") == "0x2")
        assert self.balance(USER.address) < COIN // 2
        self.work()

    def check_after_reset(self):
        assert self.process.wait() == 1
        assert "there is no rollup at" in self.process.output
        self.start()
        assert self.balance(USER.address) == 0
        self.work()

    def check_balances(self):
        blocks = [self.ask("eth_getBlockByNumber", hex(number), False) for number in range(int(self.ask("eth_blockNumber"), 16) + 1)]
        burned = sum(int(block["gasUsed"], 16) * int(block["baseFeePerGas"], 16) for block in blocks if self.has_payment(block))
        assert sum(map(self.balance, (USER.address, FRIEND, self.account))) + burned == self.check_contract() * COIN

    def has_payment(self, block):
        return getattr(self, "paid", None) in block["transactions"]


class Verifier(Rollup):
    """The test is the sequencer. It posts a true batch and a false one, and the verifier must remove only the false one."""

    account, looks_after_restart = VERIFIER.address, 2
    ledger = None

    def create(self):
        self.ledger = Ledger(MemoryDatabase(), CHAIN_ID, gas_limit_on(self.stage.client, 0), has_fee_floor=True)
        terms = Terms(CHAIN_ID, bytes.fromhex(SEQUENCER.address[2:]), self.ledger.entry(0).id, WINDOW_SECONDS, 1, BOND)
        run_steps(Settlement.deploy(self.stage.client, 0, SEQUENCER.key, terms))
        self.settlement = Settlement(self.stage.client, 0, address_of(terms))

    def start(self):
        if self.ledger is None:
            self.create()
        self.stage.start("rollup", "watch", self.settlement.address, "--from", 2, "--rpc", self.stage.provider.url, ready="watching")

    def post(self, deposits, is_true):
        previous = self.ledger.entry(self.ledger.head).output
        entry = self.ledger.add(PostedBlock(self.settlement.head().timestamp, bytes(20), tuple(deposits), ()))
        output = entry.output if is_true else entry.output._replace(hash=b"\x66" * 32)
        self.ledger.truncate(previous.number + is_true)
        self.call(SEQUENCER, "post", tuple(previous), [entry.data], [output.id], tuple(output), value=BOND)

    def begin_work(self):
        self.deposit()
        self.post(self.settlement.deposits(self.ledger.head), is_true=True)
        self.post((), is_true=False)

    def is_done(self):
        return self.settlement.state().batches == self.ledger.head

    def check_after_undo(self):
        self.ledger.truncate(1)
        self.work()

    def check_after_reset(self):
        self.stage.wait_for("a complaint", lambda: "there is no rollup at" in self.stage.output)
        self.create()
        self.work()

    def check_balances(self):
        assert self.check_contract() == self.ledger.head
        assert self.settlement.state().head == self.ledger.entry(self.ledger.head).id
        gained = int(self.stage.chain.call("eth_getBalance", self.account, "latest"), 16) - 10_000 * COIN
        assert self.ledger.head * BOND // 4 < gained < self.ledger.head * BOND // 2


@pytest.mark.release
class TestSequencerWithEveryFault(Suite):
    adapter = Sequencer


class TestSequencer(OnStage):
    adapter = Sequencer
    test_kill_while_sending = Suite.test_application_killed_while_sending_does_not_duplicate_its_transaction

    def test_withdrawal_is_paid_although_the_node_has_pruned_earlier_blocks(self, stage, application):
        application.start()
        application.work()
        application.kill()
        stage.mine(3)
        stage.provider.first_block = application.settlement.head().number - 1
        application.start()
        words = (application.settlement.address, "--from", 3, "--to", FRIEND, "--amount", 0.5, "--rpc", stage.provider.url)
        withdrawal = stage.start("rollup", "withdraw", *words, ready="the challenge window then takes about")
        application.deposit()  # which is posted at once
        stage.wait_for("the post", lambda: "the challenge window ends in about" in withdrawal.output)
        stage.chain.call("evm_increaseTime", 2 * WINDOW_SECONDS)
        stage.mine()
        assert withdrawal.wait() == 0, stage.output
        assert int(stage.chain.call("eth_getBalance", FRIEND, "latest"), 16) == COIN // 2


@pytest.mark.release
class TestVerifierWithEveryFault(Suite):
    adapter = Verifier


class TestVerifier(OnStage):
    adapter = Verifier
    test_reverted_block = Suite.test_application_stays_consistent_after_a_reverted_block
