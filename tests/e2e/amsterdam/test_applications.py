"""Each bundled application keeps working while its chain is upgraded to Amsterdam."""

from contextlib import ExitStack, closing, contextmanager
from dataclasses import replace
from types import SimpleNamespace

import pytest

from primitives.dev_accounts import COIN
from shardnet.client.gas import latest_rules
from shardnet.client.rpc import Client
from tests.e2e import harness
from tests.e2e.amsterdam.support import attempt, command, upgrade
from tests.shardnet.apps.following import suite, test_payments, test_rollup, test_zk
from tests.shardnet.apps.following.provider import providing
from tests.shardnet.apps.following.stage import Stage
from tests.shardnet.dev.support import running
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = pytest.mark.timeout(600)
ADAPTERS = [test_rollup.Sequencer, test_rollup.Verifier, test_zk.Operator, test_payments.Payee, test_payments.Hub]
FRIEND = "0x" + "77" * 20


@contextmanager
def staging(dev, folder):
    with closing(Client(dev.url, timeout=HANG_TIMEOUT_SECONDS)) as client, providing(dev.url) as provider:
        stage = Stage(dev, client, provider, folder)
        try:
            yield stage
        finally:
            stage.kill()
        assert "Traceback" not in stage.output, stage.output


@pytest.mark.parametrize("adapter", ADAPTERS)
def test_application_survives_an_upgrade_while_its_transaction_waits(adapter, tmp_path, monkeypatch):
    monkeypatch.setattr("shardnet.apps.payments.payer.FIRST_LOCK_SECONDS", test_payments.LOCK_SECONDS)
    with running() as dev, staging(dev, tmp_path) as stage, ExitStack() as stack:
        application = adapter(stage)
        if isinstance(application, test_payments.Payee):
            stack.callback(application.users.close)
        application.start()
        application.work()
        held = suite.Suite().hold_next_transaction(stage, application, lambda: upgrade(dev))
        stage.chain.call("evm_setAutomine", True)
        stage.mine()
        stage.wait_for("the work", application.is_done)
        if receipt := stage.chain.call("eth_getTransactionReceipt", held["hash"]):
            assert "evmSlotNumber" in stage.chain.call("eth_getBlockByNumber", receipt["blockNumber"], False)
        application.work()
        application.check_balances()


def work(stage, application):
    """Deposit into a rollup and wait for the batch. A real node mines the deposit only after it has responded."""
    nonce = stage.nonce(test_rollup.USER.address)
    application.begin_work()
    stage.wait_for("the work", lambda: stage.nonce(test_rollup.USER.address) > nonce and application.is_done())


@pytest.mark.parametrize("adapter", [test_rollup.Sequencer, test_zk.Operator])
def test_rollup_of_rules_2_pays_a_withdrawal_after_an_upgrade(adapter, tmp_path):
    options = replace(harness.make_options(1), rules=2, epoch_length=4, block_time_ms=250, idle_block_time_ms=250)
    with harness.running(tmp_path / "network", options) as cluster:
        node = SimpleNamespace(url=options.url(0, 0))
        with staging(node, tmp_path) as stage:
            stage.chain.call("dev_impersonateAccount", test_rollup.USER.address)
            application = adapter(stage)
            application.start()
            work(stage, application)
            done = cluster.command("upgrade", "--rules", "3", "--hardfork", "amsterdam", "--yes")
            assert done.returncode == 0, done.stdout + done.stderr
            stage.wait_for("Amsterdam", lambda: latest_rules(stage.chain).prices.has_state_gas)
            work(stage, application)
            application.check_balances()
            words = ("--from", 3, "--amount", 0.5, "--rpc", node.url)
            receiver = test_zk.USER.address if adapter is test_zk.Operator else FRIEND
            before = int(stage.chain.call("eth_getBalance", receiver, "latest"), 16)
            if adapter is test_zk.Operator:
                withdrawal = stage.start("zk", "withdraw", application.contract.address, "--operator", application.url, *words)
            else:
                withdrawal = stage.start(
                    "rollup", "withdraw", application.settlement.address, "--to", FRIEND, *words, ready="window then takes"
                )
                application.deposit()  # which is posted at once
                stage.wait_for("the post", lambda: "the challenge window ends in about" in withdrawal.output)
                stage.chain.call("evm_increaseTime", 2 * test_rollup.WINDOW_SECONDS)
            assert withdrawal.wait() == 0, stage.output
            assert int(stage.chain.call("eth_getBalance", receiver, "latest"), 16) - before == COIN // 2


def test_largest_bundled_contract_is_deployed_in_a_block_of_40_million_gas(tmp_path):
    with running("--hardfork", "amsterdam", "--gas-limit", "40000000") as dev, staging(dev, tmp_path) as stage:
        test_zk.Operator(stage).start()


@contextmanager
def bridging(folder, *options):
    """Yield two networks with a running relayer between them. `options` are those of the second."""
    with running() as home, running("--chain-id-base", "900", *options) as away, staging(home, folder) as stage:
        relayer = stage.start("bridge", "up", "--to", away.url, "--from", 1, "--rpc", home.url, ready="the bridge is open")
        assert not relayer.has_ended, relayer.output
        yield home, away


@pytest.mark.parametrize("options", [(), ("--shards", "1", "--enable-tx-gas-limit")], ids=["through another shard", "with the reservoir"])
def test_bridge_creates_a_token_after_an_upgrade(options, tmp_path):
    with bridging(tmp_path, *options) as (home, away):
        command(home, "bridge", "send", "--amount", 2, "--to", 0, folder=tmp_path)
        upgrade(home)
        upgrade(away)
        token = command(home, "token", "deploy", "--from", 0)[-1]["address"]
        command(home, "bridge", "send", "--token", token, "--amount", 3, "--to", 0, folder=tmp_path)
        command(home, "bridge", "send", "--back", "--token", token, "--amount", 3, "--to", FRIEND, folder=tmp_path)
        command(home, "bridge", "send", "--back", "--amount", 2, "--to", FRIEND, folder=tmp_path)
        assert home.balance(bytes.fromhex(FRIEND[2:])) == 2 * COIN
        # The token's supply is zero again, so minting creates two slots.
        command(home, "bridge", "send", "--amount", 1, "--to", 2, folder=tmp_path)


def test_bridge_locks_nothing_for_a_token_that_it_cannot_create(tmp_path):
    with bridging(tmp_path, "--shards", "1", "--hardfork", "amsterdam") as (home, _):
        done = attempt(home, "bridge", "send", "--amount", 2, "--to", 0, folder=tmp_path)
        assert done.returncode == 1
        assert "use a network with several shards, or with --transaction-gas-cap" in done.stderr
