"""A leader slows a backlog only if the rising base fee would otherwise skip its calls or callbacks."""

from dataclasses import replace

import pytest

from primitives.callbacks import Outcome
from primitives.receipts import CrossShardReceipt, ReceiptKind
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shard.engine.reference.messages import FEE_TOO_LOW
from shard.views import small
from tests.shard.executor.crossing import BURNER, Chain
from tests.shard.executor.support import GWEI, address
from tests.shard.executor.test_optional_usage import calls

GAS = 100_000
TARGET = 10 * GAS
"""At full speed, a block delivers ten calls. Each uses all its gas, unless it is skipped."""
BASE_FEE = GWEI // 100


def new_chain():
    return Chain(shard_count=3, gas_limit=2 * TARGET, receipt_gas_max=GAS, inbound_call_gas_max=GAS, base_fee_initial=BASE_FEE)


def next_fee(chain):
    return small(chain.builder.latest.result.next_base_fee)


def priced(count, skipped_above, first=0):
    """Return calls that are skipped once the base fee exceeds this multiple of its first value."""
    fee = int(skipped_above * BASE_FEE) // 8 * GAS
    return tuple(replace(each, fee=fee) for each in calls(count, BURNER, GAS, first=first))


def drain(chain, user_gas):
    """Deliver the backlog beside steady local traffic. Return the number of deliveries in each block, and how many were skipped."""
    counts, skipped = [], 0
    while sum(counts) < sum(map(len, chain.inbound.values())):
        records = chain.mine(*([chain.sign(b"", BURNER, 0, user_gas)] if user_gas else []))
        counts.append(len(chain.block.inbound))
        skipped += sum(record.note is not None and record.note.error == FEE_TOO_LOW for record in records)
    return counts, skipped


@pytest.mark.parametrize(
    "inbound",
    [
        {1: priced(70, 1.25)},
        {1: priced(60, 100) + priced(10, 1.25, first=60)},
        {1: priced(1, 0.5) + priced(69, 1.25, first=1)},
        {1: priced(35, 1.25), 2: tuple(replace(each, source=2) for each in priced(35, 1.25))},
    ],
    ids=["one price", "cheap calls far back", "behind a lost call", "two sources"],
)
def test_backlog_does_not_price_itself_out(inbound):
    chain = new_chain()
    chain.inbound = inbound
    lost = sum(8 * each.fee < GAS * BASE_FEE for each in inbound[1])
    assert drain(chain, 7 * GAS)[1] == lost


def test_slowed_backlog_leaves_another_source_its_share():
    chain = new_chain()
    chain.inbound[1] = priced(200, 1.25)
    for _ in range(3):
        chain.mine(chain.sign(b"", BURNER, 0, 7 * GAS))
    assert len(chain.block.inbound) <= 3
    chain.inbound[2] = calls(6, gas=22_000, source=2)
    chain.mine(chain.sign(b"", BURNER, 0, 7 * GAS))
    assert sum(each.source == 2 for each in chain.block.inbound) == 6


@pytest.mark.long
def test_backlog_does_not_price_out_the_callbacks_behind_it():
    chain = new_chain()
    data = OUTBOX_CONTRACT.encode_call("callWithCallback", 1, BURNER, 0, GAS, GAS, address(0), b"")
    (record,) = chain.mine(chain.sign(data, value=10**16, gas=TARGET))
    (call_id,) = [log.topics[1] for log in record.logs]
    while next_fee(chain) < 9 * BASE_FEE:  # A burst of local traffic brings the fee close to skipping the callback.
        chain.mine(chain.sign(b"", BURNER, 0, 2 * TARGET))
    result = CrossShardReceipt(
        1, 0, 120, ReceiptKind.RESULT, OUTBOX, address(0), 0, GAS, 0, address(0), Outcome(call_id, True, b"").encode()
    )
    chain.inbound[1] = (*priced(120, 1000), result)
    assert drain(chain, 6 * GAS)[1] == 0


@pytest.mark.parametrize(
    ("skipped_above", "user_gas"),
    [(20, 8 * GAS), (1.6, 8 * GAS), (1.01, 0), (0.5, 8 * GAS)],
    ids=["far from the limit", "arrives just in time", "the fee does not rise", "lost already"],
)
def test_backlog_that_is_not_in_danger_drains_at_full_speed(skipped_above, user_gas):
    chain = new_chain()
    chain.inbound[1] = priced(60, skipped_above)
    counts, _ = drain(chain, user_gas)
    assert counts == ([10] * 6 if skipped_above > 1 else [43, 17])


def test_backlog_keeps_full_speed_if_users_alone_fill_the_target():
    chain = new_chain()
    chain.inbound[1] = priced(60, 1.5)
    assert drain(chain, TARGET)[0][:4] == [10] * 4
