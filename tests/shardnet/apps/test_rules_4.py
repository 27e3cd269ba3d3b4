"""The bundled applications work under rules 4, both across an upgrade and on a network that was created with these rules."""

from contextlib import ExitStack

import pytest

from primitives.dev_accounts import COIN
from tests.e2e.amsterdam.support import command
from tests.e2e.amsterdam.test_applications import FRIEND, bridging, staging
from tests.shardnet.apps.following import suite, test_payments, test_rollup, test_zk
from tests.shardnet.dev.support import running

pytestmark = [pytest.mark.long, pytest.mark.e2e, pytest.mark.timeout(600)]
RELEASE = pytest.mark.release
OTHERS = [test_rollup.Sequencer, test_zk.Operator, test_payments.Payee, test_payments.Hub]
BEFORE_UPGRADE = ("--rules", "3")


def upgrade(dev):
    assert command(dev, "upgrade", "--rules", 4)[-1]["version"]["rules"] == 4


@pytest.mark.parametrize("options", [BEFORE_UPGRADE, pytest.param(("--rules", "4"), marks=RELEASE)], ids=["upgraded", "created"])
@pytest.mark.parametrize("adapter", [test_rollup.Verifier, *(pytest.param(each, marks=RELEASE) for each in OTHERS)])
def test_application_finishes_a_waiting_transaction_and_continues(adapter, options, tmp_path, monkeypatch):
    monkeypatch.setattr("shardnet.apps.payments.payer.FIRST_LOCK_SECONDS", test_payments.LOCK_SECONDS)
    with running(*options) as dev, staging(dev, tmp_path) as stage, ExitStack() as stack:
        application = adapter(stage)
        if isinstance(application, test_payments.Payee):
            stack.callback(application.users.close)
        application.start()
        application.work()
        suite.Suite().hold_next_transaction(stage, application, lambda: upgrade(dev))
        stage.chain.call("evm_setAutomine", True)
        stage.mine()
        stage.wait_for("the work", application.is_done)
        application.work()
        application.check_balances()


@RELEASE
def test_bridge_between_an_upgraded_and_a_created_network_returns_coins_and_tokens(tmp_path):
    with bridging(tmp_path, *BEFORE_UPGRADE) as (home, away):
        command(home, "bridge", "send", "--amount", 2, "--to", 0, folder=tmp_path)
        upgrade(away)
        token = command(home, "token", "deploy", "--from", 0)[-1]["address"]
        command(home, "bridge", "send", "--token", token, "--amount", 3, "--to", 0, folder=tmp_path)
        command(home, "bridge", "send", "--back", "--token", token, "--amount", 3, "--to", FRIEND, folder=tmp_path)
        command(home, "bridge", "send", "--back", "--amount", 2, "--to", FRIEND, folder=tmp_path)
        assert home.balance(bytes.fromhex(FRIEND[2:])) == 2 * COIN
        assert command(home, "token", "balance", token, FRIEND)[-1]["shards"][0]["balance"] == str(3 * COIN)
