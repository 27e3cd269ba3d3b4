"""What `zk exit` does and advises while the rollup is not frozen."""

import pytest

from primitives.errors import UserError
from shardnet.apps.zk.contract import FEE_WEI
from shardnet.apps.zk.wallet import Wallet
from tests.shardnet.apps.rollup.node import secret
from tests.shardnet.apps.zk.lab import ALICE, BOB, FREEZE_SECONDS, funded_lab


def paid_out():
    """Return a rollup that has paid Alice's forced withdrawal."""
    lab = funded_lab()
    lab.must(ALICE, "force", value=FEE_WEI)
    lab.post(*lab.requested())
    return lab


def exit_steps(lab):
    return [step.name for step in Wallet(lab.contract, secret(ALICE)).exit()]


@pytest.mark.parametrize("has_other_request", [False, True])
def test_exit_after_a_paid_withdrawal_reports_an_empty_account(has_other_request):
    lab = paid_out()
    if has_other_request:
        lab.deposit(BOB)
    with pytest.raises(UserError, match="has no coins left in the rollup, so there is nothing to exit with"):
        exit_steps(lab)
    assert not lab.contract.state().is_frozen


def test_exit_advises_a_forced_withdrawal_while_the_account_has_a_balance():
    with pytest.raises(UserError, match="run `zk withdraw --force`"):
        exit_steps(funded_lab())


def test_account_with_a_waiting_deposit_is_not_empty():
    lab = paid_out()
    lab.deposit(ALICE)
    with pytest.raises(UserError, match="zk exit can freeze the rollup in"):
        exit_steps(lab)


def test_empty_account_can_still_freeze_an_overdue_rollup(monkeypatch):
    def call(key, method):
        lab.must(ALICE, method)
        yield from ()

    lab = paid_out()
    monkeypatch.setattr(lab.contract, "call", call)
    lab.deposit(BOB)
    lab.world.wait(2 * FREEZE_SECONDS)
    assert exit_steps(lab) == ["frozen", "empty"]
