"""Under rules 5, an alias's coins reach its owner, coins for a missing contract return, and a rising base fee skips nothing."""

from dataclasses import replace

import pytest

from primitives.economy import COIN, STAKING
from primitives.receipts import ReceiptKind, alias_of
from shard import system
from shard.contracts import STAKING_CONTRACT
from shard.engine.fast.engine import FastEngine
from shard.engine.reference.engine import ReferenceEngine
from tests.shard.engine.support import GWEI, Shard
from tests.shard.engine.test_bad_destinations import AMOUNT, KINDS, PLAIN, REFUND_TO, SENDER, call
from tests.shard.engine.test_staking import RETURNED, Staker

ALIAS = alias_of(1, SENDER)
GIVING_BACK, DEBTOR, TRIGGERING, REGRETTING, ASKING_ITSELF = (bytes([0xC0 + i]) * 20 for i in range(5))
PAY_ORIGIN = "5f5f5f5f34325af1"
CODES = {
    GIVING_BACK: bytes.fromhex(PAY_ORIGIN),
    DEBTOR: bytes.fromhex(PAY_ORIGIN),
    TRIGGERING: bytes.fromhex(f"5f5f5f5f3473{DEBTOR.hex()}5af1"),
    REGRETTING: bytes.fromhex(f"{PAY_ORIGIN}5f5ffd"),
    # It pays the alias in a frame that reverts, and then has the debtor pay the same amount.
    ASKING_ITSELF: bytes.fromhex(f"5f5f5f5f73{REGRETTING.hex()}5af45f5f5f5f3473{DEBTOR.hex()}5af1"),
}


@pytest.fixture(params=[ReferenceEngine, FastEngine])
def engine(request):
    return request.param


def deliver(shard, *messages, first_nonce=0):
    """Return the last message's outcome, the wei that its sender gets, and the wei besides the unused fee that its refund has."""
    block = shard.begin()
    for nonce, message in enumerate(messages, first_nonce):
        outcome = block.deliver(replace(message, nonce=nonce))
    result = shard.finish(block)
    shard.audit()
    paid = result.burned + result.fees
    assert paid == outcome.gas_used * outcome.effective_gas_price
    sent = [receipt for log in outcome.logs if (receipt := system.receipt_of_log(log, 0))]
    owned = sum(each.amount for each in sent if each.kind == ReceiptKind.CREDIT and each.to == SENDER)
    refund = shard.balance(REFUND_TO) + sum(each.amount for each in sent) - owned
    return outcome, owned, refund - (messages[-1].fee - paid)


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize(("rules", "owned", "refunded"), [(4, 0, 700 + AMOUNT), (5, 700, AMOUNT)])
def test_earlier_coins_of_an_alias_go_to_its_owner_and_the_callees_change_is_refunded(engine, kind, rules, owned, refunded):
    shard = Shard(CODES, engine=engine, rules_version=rules)
    credit = replace(call(ALIAS, ReceiptKind.CREDIT), amount=700, fee=0, gas_limit=0)
    assert deliver(shard, credit, call(GIVING_BACK, kind))[1:] == (owned, refunded)
    assert shard.balance(ALIAS) == 0


@pytest.mark.parametrize("to", [TRIGGERING, ASKING_ITSELF])
def test_payment_that_the_callee_only_triggers_goes_to_the_owner(engine, to):
    assert deliver(Shard(CODES, engine=engine, rules_version=5), call(to, ReceiptKind.CALL))[1:] == (AMOUNT, 0)


@pytest.mark.parametrize(("rules", "owned", "refunded"), [(4, 0, COIN), (5, COIN, 0)])
def test_stake_that_staking_pays_as_the_callee_goes_to_the_owner(engine, rules, owned, refunded):
    def staking(method, *arguments, amount=0):
        message = call(STAKING, ReceiptKind.CALL, STAKING_CONTRACT.encode_call(method, *arguments))
        return replace(message, amount=amount, gas_limit=500_000, fee=500_000 * 10 * GWEI)

    shard = Staker(rules, engine=engine)
    assert deliver(shard, staking("delegate", 7, amount=COIN))[0].status == 1
    shard.settle()
    shard.settle((RETURNED, 1, 7, COIN), wei=COIN)
    assert deliver(shard, staking("settle", 1, 7, ALIAS), first_nonce=1)[1:] == (owned, refunded)


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize(("rules", "amount", "data", "status"), [(4, 9, b"a", 1), (5, 9, b"a", 0), (5, 0, b"a", 1), (5, 9, b"", 1)])
def test_only_coins_with_data_fail_at_an_address_without_code(engine, kind, rules, amount, data, status):
    shard = Shard(engine=engine, rules_version=rules)
    outcome, _, refunded = deliver(shard, replace(call(PLAIN, kind, data), amount=amount))
    assert (outcome.status, shard.balance(PLAIN), refunded) == (status, amount * status, amount * (1 - status))


@pytest.mark.parametrize(("rules", "price", "status", "paid"), [(4, 3 * GWEI, 0, 0), (5, 3 * GWEI, 1, 3 * GWEI), (5, 0, 1, 0)])
def test_cheap_call_runs_at_its_prepaid_price(engine, rules, price, status, paid):
    shard = Shard(engine=engine, rules_version=rules)
    shard.base_fee = 1000 * GWEI
    message = call(PLAIN, ReceiptKind.CALL)
    outcome, *_ = deliver(shard, replace(message, fee=price * message.gas_limit))
    assert (outcome.status, outcome.effective_gas_price) == (status, paid)
