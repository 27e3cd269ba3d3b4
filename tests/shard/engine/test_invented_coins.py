"""Coins forged by a corrupted committee can be spent on their shard, but not sent or burned beyond the recorded supply."""

from dataclasses import replace

import pytest

from primitives.errors import InvalidTransaction, TransactionReason
from primitives.receipts import ReceiptKind
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from tests.shard.engine.support import GWEI, RICH, Shard, address
from tests.shard.engine.test_delivery import receipt, sent_back

EXPORTER = b"\xe0" * 20
THERE = b"\x99" * 20
_CALL = OUTBOX_CONTRACT.encode_call("transfer", 1, THERE)
_CODE = "6044603360003960006000604460004773" + OUTBOX.hex() + "5af115602d57005b60006000fd"
"""Sends all it has to another shard, or fails."""


@pytest.fixture
def shard():
    code = bytes.fromhex(_CODE)
    code = code[:3] + bytes([len(code)]) + code[4:]
    code = code.replace(b"\x60\x2d\x57", b"\x60" + bytes([len(code) - 6]) + b"\x57")
    return Shard({EXPORTER: code + _CALL})


def begin(shard, supply):
    return shard.engine.begin(shard.root, replace(shard.context(), supply=supply))


def fund(shard, wei):
    """Credit coins to the contract without running its code."""
    block = shard.begin()
    block.deliver(receipt(EXPORTER, wei, ReceiptKind.CREDIT, gas_limit=0))
    shard.finish(block)


def test_transaction_sending_more_than_the_recorded_shard_supply_is_rejected(shard):
    fee = 1_000_000 * GWEI
    block = begin(shard, 10**18)
    for value in (10**18 - fee + 1, RICH // 2):
        with pytest.raises(InvalidTransaction) as refused:
            shard.outbox(block, "transfer", 1, THERE, value=value)
        assert refused.value.reason is TransactionReason.INSUFFICIENT_FUNDS
        shard.nonces[0] -= 1
    assert shard.send(block, 1, THERE, RICH // 2).status == 1, "within the shard they are worth as much as others"
    spent = shard.outbox(block, "transfer", 1, THERE, value=10**17).gas_used
    assert spent
    result = shard.finish(block)
    assert result.sent == 10**17
    assert 10**18 - result.sent - result.burned >= 0
    shard.audit()


def test_transaction_is_rejected_if_its_fee_would_burn_more_than_the_recorded_shard_supply(shard):
    block = begin(shard, 30_000 * GWEI)
    with pytest.raises(InvalidTransaction):
        shard.send(block, 0, THERE, 1, gas=30_001)
    shard.nonces[0] -= 1
    assert shard.send(block, 0, THERE, 1, gas=30_000).status == 1
    with pytest.raises(InvalidTransaction):
        shard.send(block, 0, THERE, 1, gas=21_000)


@pytest.mark.parametrize(("supply", "status"), [(0, 0), (999, 0), (1000, 1), (None, 1)])
def test_delivered_call_exceeding_the_recorded_shard_supply_fails(shard, supply, status):
    fund(shard, 1000)
    block = begin(shard, supply)
    message = receipt(EXPORTER, 5, nonce=1)
    outcome = block.deliver(message)
    result = shard.finish(block)
    assert outcome.status == status
    if status:
        assert result.sent == 1005 + message.fee - result.burned
    else:
        credit = sent_back(shard, result, outcome)
        assert credit == message.amount + message.fee - result.burned
        assert shard.balance(EXPORTER) == 1000
    shard.audit()


def test_supply_check_lets_accounts_send_their_whole_balances_to_other_shards(shard):
    total = shard.supply
    block = begin(shard, total)
    for i in range(3):
        gas = 300_000
        value = shard.balance(address(i)) - gas * 3 * GWEI
        assert shard.send(block, i, OUTBOX, value, _CALL, gas).status == 1
    result = shard.finish(block)
    assert result.sent + result.burned <= total
    shard.audit()
