"""Runs under `wake test`, which generates `pytypes` and launches anvil."""

import pytest
from pytypes.contracts.Bank import Bank, Ledger
from wake.development.transactions import Halt
from wake.testing import Account, chain, must_revert, read_storage_variable, write_storage_variable


@pytest.fixture
def bank():
    with chain.connect():
        yield Bank.deploy()


def test_call_trace_shows_inner_calls_and_events(bank):
    sent = bank.deposit(value=5)
    assert (sent.return_value, sent.events) == (5, [Bank.Deposited(chain.accounts[0].address, 5)])
    assert sent.console_logs == [["deposit of", 5]]
    assert [call.function_name for call in sent.call_trace.subtraces][-2:] == ["credit", "balanceOf"]


def test_failing_transaction_has_its_error_and_call_trace(bank):
    with must_revert(Ledger.Overdrawn(0, 1)) as failure:
        bank.withdraw(1)
    (inner,) = failure.value.tx.call_trace.subtraces
    assert (inner.function_name, inner.status) == ("debit", False)


def test_sends_stay_free_after_a_halt_has_filled_a_block(bank):
    with must_revert(Halt):
        bank.halt()
    assert not chain.txs[-1].call_trace.status
    assert bank.deposit(value=1).effective_gas_price == 0


def test_long_transaction_has_a_call_trace(bank):
    assert bank.digest(60).call_trace.status


def test_reverting_call_and_estimate_report_the_error(bank):
    for kind in ("call", "estimate", "access_list"):
        with must_revert(Ledger.Overdrawn):
            bank.withdraw(1, request_type=kind)


def test_access_list_names_the_inner_contract(bank):
    listed, _ = bank.deposit(value=1, request_type="access_list")
    assert bank.ledger().address in listed


def test_snapshot_restores_state_and_nonces(bank):
    with chain.snapshot_and_revert():
        bank.deposit(value=5)
    assert (bank.balance, bank.deposit(value=2).return_value) == (0, 2)


def test_transactions_wait_in_the_pending_block_without_automine(bank):
    with chain.change_automine(False):
        sent = [bank.deposit(value=1, from_=owner, confirmations=0, gas_limit=200_000) for owner in chain.accounts[:2]]
        assert chain.blocks["pending"].gas_used > 100_000
        assert bank.ledger().balanceOf(chain.accounts[1], block="pending") == 1
        chain.mine()
    assert [(each.block.number, each.return_value) for each in sent] == [(chain.blocks["latest"].number, 1)] * 2


def test_any_account_can_send(bank):
    for sender in (Account.new(), Account("0x" + "ab" * 20), Account(1), Account(0), Account(bank.ledger().address)):
        sender.balance = 9
        assert bank.deposit(value=9, from_=sender).return_value == 9
        assert sender.balance == 0


def test_code_nonce_and_storage_can_be_edited(bank):
    copy = Account.new()
    copy.code = bank.ledger().code
    copy.nonce = 7
    write_storage_variable(Ledger(copy), "balanceOf", 3, keys=[bank.address])
    assert (Ledger(copy).balanceOf(bank), read_storage_variable(Ledger(copy), "balanceOf", keys=[bank.address]), copy.nonce) == (3, 3, 7)


def test_time_and_block_fields_can_be_set(bank):
    start = chain.blocks["latest"].timestamp
    chain.mine(lambda timestamp: timestamp + 1000)
    assert bank.time() == start + 1000
    chain.mine_many(3, 10)
    chain.set_next_block_timestamp(start + 5000)
    chain.coinbase = chain.accounts[3]
    chain.block_gas_limit = 5_000_000
    block = bank.deposit().block
    assert (block.timestamp, block.miner, block.gas_limit) == (start + 5000, chain.accounts[3], 5_000_000)
