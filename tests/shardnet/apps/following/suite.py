"""The tests that every application which follows a chain must pass. An application subclasses `Suite` and names its `Application`."""

import threading
from contextlib import closing

import pytest

from shardnet.client.rpc import Client
from tests.shardnet.apps.following.provider import API_KEY, providing
from tests.shardnet.apps.following.stage import OLD_TIMESTAMP, Stage
from tests.waiting import HANG_TIMEOUT_SECONDS

HIGH_BASE_FEE = 500 * 10**9
DAY_SECONDS = 86_400


class Application:
    """Adapts one application to the suite. It acts as the application's users through `stage.chain`."""

    account: str
    """The address from which the application sends its transactions to the followed chain."""
    looks_after_restart = 6
    """After this many reads of its nonce, a restarted application would have sent a duplicate."""

    def __init__(self, stage):
        self.stage = stage

    def start(self):
        """Start the application on `stage.provider.url`, and wait until it is ready. Later calls must reuse its files."""
        raise NotImplementedError

    def kill(self):
        self.stage.kill()

    def begin_work(self):
        """Do something that makes the application send a transaction, and return without waiting for it. Tests repeat this."""
        raise NotImplementedError

    def is_done(self):
        """Return whether the application has finished all work that was begun."""
        raise NotImplementedError

    def work(self):
        self.begin_work()
        self.stage.wait_for("the work", self.is_done)

    def work_across_jump(self, seconds):
        """Begin work while the application is down, move the clock, and let the application finish."""
        self.kill()
        self.begin_work()
        self.stage.jump(seconds)
        self.start()
        self.stage.wait_for("the work", self.is_done)

    def work_to_undo(self):
        """Do something whose blocks are then undone, and wait until the application has seen it."""
        self.work()

    def check_after_reset(self):
        """Assert that the application refuses to continue with its old data, or has recovered."""
        raise NotImplementedError

    def check_after_undo(self):
        self.check_after_reset()

    def check_balances(self):
        """Assert that all coins which the application shows or accepts are backed by the chain as it is now."""
        raise NotImplementedError


@pytest.mark.long
@pytest.mark.timeout(600)
class OnStage:
    """Each test starts on a fresh chain. After each, balances add up, and no output or readable file has a traceback or a credential."""

    adapter: type[Application]

    @pytest.fixture
    def followed(self, dev):
        """The URL of the chain that the tests disturb. Override it for another chain than shard 0 of `dev`."""
        return dev.url

    @pytest.fixture
    def stage(self, dev, followed, tmp_path):
        with closing(Client(followed, timeout=HANG_TIMEOUT_SECONDS)) as client, providing(followed) as provider:
            stage = Stage(dev, client, provider, tmp_path)
            stage.reset()
            if followed != dev.url:
                dev("anvil_reset")
            try:
                yield stage
            finally:
                stage.kill()

    @pytest.fixture
    def application(self, stage):
        application = self.adapter(stage)
        yield application
        application.kill()

    def conclude(self, stage, application):
        application.check_balances()
        assert "Traceback" not in stage.output, stage.output
        for path in stage.folder.rglob("*"):
            if path.is_file() and path.stat().st_mode & 0o044:
                assert not any(secret in path.read_bytes() for secret in (API_KEY.encode(), b"sesame")), path

    def hold_next_transaction(self, stage, application, then):
        """Start work, stop mining just before the application's transaction arrives, and call `then()` before the node responds."""
        held, is_held = [], threading.Event()

        def hold(forward):
            stage.chain.call("evm_setAutomine", False)
            answer = forward()
            held.append(stage.chain.call("eth_getTransactionByHash", answer["result"]))
            then()
            is_held.set()
            return answer

        stage.provider.around_send = hold
        application.begin_work()
        stage.wait_for("a transaction", is_held.is_set)
        return held[0]

    def mine_expensive_block(self, stage):
        stage.chain.call("anvil_setNextBlockBaseFeePerGas", hex(HIGH_BASE_FEE))
        stage.mine()

    def check_nothing_was_wasted(self, stage, application):
        """Assert that no duplicate was sent, which would have failed in a block or stayed in the pool."""
        stage.wait_for("an empty pool", lambda: stage.mine() or not stage.pooled(application.account))
        for number in range(1, int(stage.chain.call("eth_blockNumber"), 16) + 1):
            for receipt in stage.chain.call("eth_getBlockReceipts", hex(number)):
                assert receipt["status"] == "0x1" or receipt["from"].lower() != application.account.lower(), receipt


class Suite(OnStage):
    """Every fault. The gate runs all of them on the relayer, and one on each other application."""

    def test_after_a_chain_reset_the_application_either_recovers_or_refuses_to_continue(self, stage, application):
        application.start()
        application.work()
        application.work()
        stage.reset()
        application.check_after_reset()
        self.conclude(stage, application)

    def test_application_stays_consistent_after_a_reverted_block(self, stage, application):
        application.start()
        application.work()
        snapshot = stage.chain.call("evm_snapshot")
        application.work_to_undo()
        height = int(stage.chain.call("eth_blockNumber"), 16)
        assert stage.chain.call("evm_revert", snapshot)
        stage.mine(height + 4 - int(stage.chain.call("eth_blockNumber"), 16))  # the new chain is longer, so only hashes tell them apart
        application.check_after_undo()
        self.conclude(stage, application)

    def test_application_works_with_a_provider_that_lacks_old_blocks(self, stage, application):
        stage.mine(20)
        stage.provider.first_block, stage.provider.log_blocks_max = 15, 5
        application.start()
        application.work()
        application.kill()
        stage.mine(12)
        application.start()
        application.work()
        self.conclude(stage, application)

    def test_application_replaces_a_transaction_stuck_below_a_rising_base_fee(self, stage, application):
        application.start()
        stuck = self.hold_next_transaction(stage, application, lambda: self.mine_expensive_block(stage))

        def is_done():
            self.mine_expensive_block(stage)
            return application.is_done()

        stage.wait_for("the work at a high base fee", is_done)
        assert stage.chain.call("eth_getTransactionReceipt", stuck["hash"]) is None, "it was too cheap"
        self.check_nothing_was_wasted(stage, application)
        self.conclude(stage, application)

    def test_application_works_through_provider_rate_limits(self, stage, application):
        stage.provider.limit_every = 7
        application.start()
        application.work()
        application.work()
        assert stage.provider.limited >= 2
        assert "rate limit" not in stage.output
        self.conclude(stage, application)

    def test_application_killed_while_sending_does_not_duplicate_its_transaction(self, stage, application):
        """The application dies after the node has taken its transaction, and before it learns so."""
        application.start()
        held = self.hold_next_transaction(stage, application, application.kill)
        requests = stage.provider.count("eth_getTransactionCount")
        application.start()
        wanted = requests + application.looks_after_restart
        stage.wait_for("a look at the nonce", lambda: stage.provider.count("eth_getTransactionCount") >= wanted)
        assert [each["nonce"] for each in stage.pooled(application.account)] == [held["nonce"]]
        stage.chain.call("evm_setAutomine", True)
        stage.mine()
        stage.wait_for("the work", application.is_done)
        self.check_nothing_was_wasted(stage, application)
        self.conclude(stage, application)

    def test_application_works_on_an_old_clock_and_after_jumps_in_time(self, stage, application):
        """The first jump overtakes the machine's clock. No block shows a jump."""
        assert int(stage.dev("eth_getBlockByNumber", "latest", False)["timestamp"], 16) < OLD_TIMESTAMP + DAY_SECONDS
        application.start()
        application.work()
        stage.jump(10_000 * DAY_SECONDS)
        application.work()
        application.work_across_jump(900)
        self.conclude(stage, application)
