"""A leader slows underpaid calls under rules 5. Under older rules, it holds the base fee while a call is about to be skipped."""

from collections import Counter
from dataclasses import replace

import pytest

from primitives.callbacks import Outcome
from primitives.receipts import CrossShardReceipt, ReceiptKind
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shard.engine.reference.messages import FEE_TOO_LOW
from shard.views import small
from tests.shard.executor.crossing import BURNER, Chain
from tests.shard.executor.support import GWEI, address, receipts
from tests.shard.executor.test_optional_usage import calls

GAS = 100_000
TARGET = 10 * GAS
"""At full speed, a block delivers ten calls. Each uses all its gas, unless it is skipped."""
BASE_FEE = 7 * GWEI // 1000
"""The base fee of the first block, which is an eighth below that of the empty genesis."""


def new_chain(rules=4):
    limits = {"gas_limit": 2 * TARGET, "receipt_gas_max": GAS, "inbound_call_gas_max": GAS}
    return Chain(rules, shard_count=3, base_fee_initial=BASE_FEE * 8 // 7, **limits)


def next_fee(chain):
    return small(chain.builder.latest.result.next_base_fee)


def priced(count, skipped_above, first=0, source=1):
    """Return calls that older rules skip above this multiple of the first base fee. At 8, they prepay exactly that fee."""
    fee = int(skipped_above * BASE_FEE) // 8 * GAS
    return tuple(replace(each, fee=fee) for each in calls(count, BURNER, GAS, source=source, first=first))


def mine(chain, user_gas):
    """Offer local transactions of `GAS` each, of which the block may leave some out. Return the block's records."""
    return chain.mine(*(chain.sign(b"", BURNER, 0, GAS) for _ in range(user_gas // GAS)), takes_all=False)


def drain(chain, user_gas):
    """Deliver the backlog beside steady local traffic. Return how many calls and callbacks were skipped."""
    delivered = skipped = 0
    while delivered < sum(map(len, chain.inbound.values())):
        records = mine(chain, user_gas)
        delivered += len(chain.block.inbound)
        skipped += sum(record.note is not None and record.note.error == FEE_TOO_LOW for record in records)
    return skipped


def contents(chain, user_gas=2 * TARGET):
    """Return the numbers of deliveries and of local transactions in the next block."""
    mine(chain, user_gas)
    return len(chain.block.inbound), len(chain.block.transactions)


@pytest.mark.parametrize("rules", [3, 4])
@pytest.mark.parametrize(
    ("sent", "expected"),
    [
        (priced(12, 1.27), (10, 10)),
        (priced(12, 1.26), (5, 5)),
        (priced(10, 100) + priced(1, 1.26, first=10), (5, 5)),
        (priced(1, 1.26) + priced(11, 100, first=1), (10, 10)),
        (priced(10, 100) + priced(1, 0, first=10), (10, 10)),
    ],
    ids=["safe for two full blocks", "about to be skipped", "behind dear calls", "a required call", "a call without a price"],
)
def test_block_ends_at_the_gas_target_only_while_a_waiting_call_is_about_to_be_skipped(rules, sent, expected):
    chain = new_chain(rules)
    chain.inbound[1] = sent
    assert contents(chain) == expected


def test_transaction_beyond_the_gas_target_waits_and_is_not_rejected():
    chain = new_chain()
    chain.inbound[1] = priced(12, 1)
    built, _ = chain.build(chain.sign(b"", BURNER, 0, TARGET + GAS), takes_all=False)
    assert (built.result.transaction_hashes, built.rejected) == ((), ())


@pytest.mark.parametrize("rules", [4, 5])
def test_transfers_are_never_slowed(rules):
    chain = new_chain(rules)
    chain.inbound[1] = (*priced(2, 1), *receipts(70, first=2), *priced(5, 1, first=72))
    assert contents(chain, 0) == (72, 0)


@pytest.mark.parametrize(
    "inbound",
    [{1: priced(40, 1.3)}, {1: priced(30, 100) + priced(10, 1.3, first=30)}, {1: priced(20, 100), 2: priced(20, 1.3, source=2)}],
    ids=["one price", "cheap calls far back", "two sources"],
)
def test_backlog_beside_local_traffic_does_not_price_itself_out(inbound):
    chain = new_chain()
    chain.inbound = inbound
    assert drain(chain, TARGET) == 0


def test_backlog_does_not_price_out_the_callbacks_behind_it():
    chain = new_chain()
    data = OUTBOX_CONTRACT.encode_call("callWithCallback", 1, BURNER, 0, GAS, GAS, address(0), b"")
    (record,) = chain.mine(chain.sign(data, value=10**16, gas=TARGET))
    (call_id,) = [log.topics[1] for log in record.logs]
    while next_fee(chain) < 13 * BASE_FEE:  # A burst of local traffic brings the fee close to skipping the callback.
        chain.mine(chain.sign(b"", BURNER, 0, 2 * TARGET))
    result = CrossShardReceipt(
        1, 0, 40, ReceiptKind.RESULT, OUTBOX, address(0), 0, GAS, 0, address(0), Outcome(call_id, True, b"").encode()
    )
    chain.inbound[1] = (*priced(40, 1000), result)
    assert drain(chain, 6 * GAS) == 0


@pytest.mark.parametrize(("skipped_above", "expected"), [(8, (10, 10)), (7.9, (5, 15)), (0.5, (5, 15))])
def test_underpaid_calls_leave_three_quarters_of_the_block_to_local_users(skipped_above, expected):
    chain = new_chain(5)
    chain.inbound[1] = priced(12, skipped_above)
    assert contents(chain) == expected


def test_source_that_pays_the_base_fee_takes_the_room_that_underpaid_calls_leave():
    chain = new_chain(5)
    chain.inbound = {1: priced(12, 1), 2: priced(12, 8, source=2)}
    chain.mine()
    assert Counter(each.source for each in chain.block.inbound) == {1: 3, 2: 7}


def test_underpaid_backlog_runs_whole_and_lets_the_base_fee_fall():
    chain = new_chain(5)
    chain.inbound[1] = priced(20, 0.1)
    assert drain(chain, 4 * GAS) == 0
    assert next_fee(chain) < BASE_FEE
