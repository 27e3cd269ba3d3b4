"""A leader delivers calls at the pace of rules 3, faster if that is safe, and slower only for a call that is about to be skipped."""

from dataclasses import replace

import pytest

from primitives.callbacks import Outcome
from primitives.receipts import CrossShardReceipt, ReceiptKind
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shard.engine.reference.messages import FEE_TOO_LOW
from shard.views import small
from tests.shard.executor.crossing import BURNER, Chain
from tests.shard.executor.support import GWEI, LOGGER, address, receipts
from tests.shard.executor.test_optional_usage import calls

GAS = 100_000
TARGET = 10 * GAS
"""At full speed, a block delivers ten calls. Each uses all its gas, unless it is skipped."""
BASE_FEE = GWEI // 100


def new_chain(rules=4, base_fee=BASE_FEE):
    return Chain(rules, shard_count=3, gas_limit=2 * TARGET, receipt_gas_max=GAS, inbound_call_gas_max=GAS, base_fee_initial=base_fee)


def next_fee(chain):
    return small(chain.builder.latest.result.next_base_fee)


def priced(count, skipped_above, first=0, to=BURNER, source=1):
    """Return calls that are skipped once the base fee exceeds this multiple of its first value. A call of `LOGGER` uses little gas."""
    fee = int(skipped_above * BASE_FEE) // 8 * GAS
    return tuple(replace(each, fee=fee) for each in calls(count, to, GAS, source=source, first=first))


def mine(chain, user_gas):
    return chain.mine(*([chain.sign(b"", BURNER, 0, user_gas)] if user_gas else []))


def drain(chain, user_gas):
    """Deliver the backlog beside steady local traffic. Return the number of deliveries in each block, and how many were skipped."""
    counts, skipped = [], 0
    while sum(counts) < sum(map(len, chain.inbound.values())):
        records = mine(chain, user_gas)
        counts.append(len(chain.block.inbound))
        skipped += sum(record.note is not None and record.note.error == FEE_TOO_LOW for record in records)
    return counts, skipped


@pytest.mark.parametrize(
    "inbound",
    [
        {1: priced(70, 1.25)},
        {1: priced(60, 100) + priced(10, 1.25, first=60)},
        {1: priced(1, 0.5) + priced(69, 1.25, first=1)},
        {1: priced(35, 1.25), 2: priced(35, 1.25, source=2)},
    ],
    ids=["one price", "cheap calls far back", "behind a lost call", "two sources"],
)
def test_backlog_does_not_price_itself_out(inbound):
    chain = new_chain()
    chain.inbound = inbound
    lost = sum(8 * each.fee < GAS * BASE_FEE for each in inbound[1])
    assert drain(chain, 7 * GAS)[1] == lost


def test_paused_channel_leaves_half_of_the_spare_gas_to_other_sources():
    chain = new_chain()
    mine(chain, 2 * GAS)
    chain.inbound = {1: priced(60, 0.8), 2: priced(60, 100, source=2)}
    mine(chain, 2 * GAS)
    assert [each.source for each in chain.block.inbound] == [2] * 4


def test_credits_do_not_count_twice_against_the_calls_of_other_sources():
    chain = new_chain()
    chain.inbound[2] = receipts(32, source=2)
    chain.mine()
    chain.inbound[1] = priced(60, 0.8)
    chain.inbound[2] = (*chain.inbound[2], *receipts(32, first=32, source=2), *priced(60, 100, first=64, source=2))
    chain.mine()
    assert sum(each.source == 2 for each in chain.block.inbound) == 32 + 2


@pytest.mark.parametrize(("user_gas", "is_paused"), [(0, True), (8 * GAS, False)])
def test_channel_pauses_only_if_the_fee_can_fall_far_enough_within_the_limit(user_gas, is_paused):
    chain = new_chain()
    mine(chain, user_gas)
    chain.inbound[1] = priced(60, 0.05)
    mine(chain, user_gas)
    assert len(chain.block.inbound) == (1 if is_paused else 10)


def test_paused_channel_delivers_the_transfers_before_its_next_call():
    chain = new_chain()
    chain.inbound[1] = (*priced(1, 1), *receipts(80, first=1), *priced(5, 1, first=81))
    chain.mine()
    assert len(chain.block.inbound) == 81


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


@pytest.mark.parametrize("user_gas", [0, 8 * GAS, TARGET])
def test_backlog_that_arrives_in_time_even_in_full_blocks_drains_at_full_speed(user_gas):
    chain = new_chain()
    chain.inbound[1] = priced(120, 2, to=LOGGER)
    assert drain(chain, user_gas) == ([41, 41, 38], 0)


@pytest.mark.parametrize(
    "sent",
    [priced(400, 2, to=LOGGER), priced(399, 1000, to=LOGGER) + priced(1, 2, first=399)],
    ids=["one price", "one cheap call at the end"],
)
def test_backlog_that_full_blocks_would_price_out_starts_at_the_pace_of_rules_3(sent):
    chain = new_chain()
    chain.inbound[1] = sent
    counts, skipped = drain(chain, 0)
    assert (counts[:3], max(counts), skipped) == ([10] * 3, 41, 0)


def test_light_calls_after_heavy_blocks_do_not_make_the_backlog_look_short():
    chain = new_chain()
    chain.inbound[1] = priced(10, 3) + priced(20, 3, first=10, to=LOGGER) + priced(100, 3, first=30)
    assert drain(chain, 0)[0][:2] == [10, 10]


def test_calls_that_are_too_cheap_wait_for_the_fee_to_fall():
    chain = new_chain()
    chain.inbound[1] = priced(60, 0.5)
    counts, skipped = drain(chain, 0)
    assert counts[:skipped] == [1] * 5, "only the required deliveries are skipped"


@pytest.mark.parametrize("skipped_above", [1.2, 0.5], ids=["about to be skipped", "too cheap"])
def test_calls_keep_the_pace_of_rules_3_if_the_fee_cannot_fall(skipped_above):
    chain = new_chain()
    mine(chain, 9 * GAS)
    chain.inbound[1] = priced(60, skipped_above, to=LOGGER)
    assert drain(chain, 9 * GAS)[0] == [10] * 6


def test_calls_without_a_price_do_not_hold_up_their_channel():
    chain = new_chain()
    chain.inbound[1] = priced(60, 0)
    assert drain(chain, 0) == ([43, 17], 60)


def test_calls_do_not_wait_at_the_lowest_base_fee():
    chain = new_chain(base_fee=7)
    chain.inbound[1] = tuple(replace(each, fee=GAS) for each in priced(60, 1))
    assert drain(chain, 0) == ([10] * 6, 0)


def test_rules_3_never_pause():
    chain = new_chain(rules=3)
    chain.inbound[1] = priced(60, 0.5)
    assert drain(chain, 0)[0] == [10] * 6
