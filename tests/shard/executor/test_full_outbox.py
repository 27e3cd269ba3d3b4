"""Transactions and deliveries wait for room in Outbox, share it, and cost little unpaid work meanwhile."""

import pytest

from primitives.errors import Interrupted
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shard.engine.reference.block import ReferenceBlock
from shard.executor.building import ordinary_pass
from shard.outbox import Space, direct_need
from tests.shard.executor import support
from tests.shard.executor.proposer import CATCHES, FAKES, PASSES, WRAPS, Proposer, repeated
from tests.shard.executor.support import GWEI

NOBODY = b"\x99" * 20
HIGH = 2 * GWEI


def test_transfers_wait_without_being_executed_and_each_is_counted_once():
    chain = Proposer()
    for number in range(25):
        chain.send(number % 3)
    chain.send(4, NOBODY, b"")
    assert [(chain.mine(), chain.refusals) for _ in range(3)] == [((0, 11, 10), 0), ((0, 10, 10), 0), ((0, 5, 5), 0)]
    assert chain.failed == []
    assert [(each.name, each.labels, each.value) for each in chain.observed] == [("transactions_deferred", {"shard": "0"}, 15)]


@pytest.mark.parametrize(
    "call", [("send", 1, NOBODY, 0, 10**5), ("sendWithCallback", 1, NOBODY, 10**5, 10**5), ("callWithCallback", 1, NOBODY, 0, 10**5, 10**5)]
)
@pytest.mark.parametrize(("lacking", "counts"), [(0, [2, 0]), (1, [1, 1])])
def test_need_of_a_direct_call_is_exact(call, lacking, counts):
    data = OUTBOX_CONTRACT.encode_call(*call, NOBODY, bytes(333))
    size = 384 + 333 + 8 * ("Callback" in call[0])
    assert direct_need(OUTBOX, data).size_bytes == size
    chain = Proposer(outbox_bytes_per_block_max=2 * size - lacking)
    for _ in range(2):
        chain.send(0, data=data, value=10**18)
    assert ([chain.mine()[2] for _ in counts], chain.failed) == (counts, [])


@pytest.mark.parametrize("contract", [PASSES, WRAPS, CATCHES], ids=["passes", "wraps", "catches"])
@pytest.mark.parametrize("is_long", [False, True])
def test_contract_call_waits_whatever_it_does_with_the_error_and_is_refused_only_once(contract, is_long):
    chain = Proposer()
    chain.is_long = is_long
    for sender in range(3):
        chain.send(sender, contract, repeated(6))
    assert chain.mine() == (0, 1, 6)
    assert [(chain.mine(), chain.refusals) for _ in range(2)] == [((0, 1, 6), 0)] * 2
    assert chain.failed == []


def test_faked_error_and_closed_channel_fail_at_once():
    chain = Proposer()
    chain.send(0, PASSES, repeated(9))
    failing = [chain.send(1, FAKES), chain.send(2, data=OUTBOX_CONTRACT.encode_call("transfer", support.SHARDS, NOBODY))]
    chain.mine()
    assert chain.failed == failing


def test_transaction_over_the_limit_fails_at_once_in_an_empty_outbox():
    chain = Proposer(outbox_bytes_per_block_max=1024)
    large = OUTBOX_CONTRACT.encode_call("send", 1, NOBODY, 0, 10**5, NOBODY, bytes(641))
    failing = [chain.send(0, PASSES, repeated(3)), chain.send(1, data=large, value=10**18)]
    chain.mine()
    assert chain.failed == failing


def test_transaction_over_the_limit_fails_although_outbox_is_never_empty():
    chain = Proposer()
    excessive = chain.send(0, PASSES, repeated(11))
    chain.receive(1)
    chain.mine()
    assert chain.failed == [excessive]


@pytest.mark.parametrize("is_slow", [False, True])
def test_large_transaction_gets_a_turn_among_higher_tips_and_deliveries(is_slow):
    chain = Proposer()
    chain.receive(20)
    for _ in range(20):
        chain.send(1, tip=HIGH)
    large = chain.send(0, PASSES, repeated(9))
    if is_slow:
        chain.is_long = True
        chain.pool.postpone(large, 0)
    assert [chain.mine() for _ in range(2)] == [(5, 5, 10), (1, 1, 10)]
    assert (chain.outcomes[large], chain.failed) == (1, [])


def test_large_transactions_take_only_every_second_block():
    chain = Proposer()
    chain.receive(30)
    for sender in range(3):
        chain.send(sender, PASSES, repeated(9))
    assert [chain.mine()[:2] for _ in range(4)] == [(10, 0), (1, 1), (10, 0), (1, 1)]


def test_slow_transaction_keeps_its_attempts_and_blocks_nobody_while_mandatory_deliveries_leave_no_room():
    chain = Proposer()
    chain.is_long = True
    whole = chain.send(0, PASSES, repeated(10))
    chain.pool.postpone(whole, 0)
    for _ in range(chain.pool.limits.slow_attempts_max + 2):
        chain.receive(2)
        chain.send(1)
        assert chain.mine() == (2, 1, 3)
    assert chain.mine() == (0, 1, 10)


def test_interrupted_measurement_does_not_make_a_transaction_slow(monkeypatch):
    def interrupt(*_):
        raise Interrupted("build_budget_ms", "")

    monkeypatch.setattr(ReferenceBlock, "measure_outbox_need", interrupt)
    chain = Proposer()
    chain.send(0, PASSES, repeated(6))
    waiting = chain.send(1, PASSES, repeated(6))
    chain.mine()
    assert chain.pool.deferred.turn((0, 2), 0, {}, Space(10, 10**5)).pooled.hash == waiting
    assert (chain.mine(), chain.failed) == ((0, 1, 6), [])


def test_estimate_of_an_unmeasurable_need_grows_quickly_but_stays_within_reach(monkeypatch):
    monkeypatch.setattr(ReferenceBlock, "measure_outbox_need", lambda *_: Space())
    chain = Proposer()
    waiting = chain.send(0, PASSES, repeated(8))
    estimates = []
    for left in (2, 3, 6):
        chain.send(1, PASSES, repeated(10 - left), tip=HIGH)
        monkeypatch.setattr(chain.pool.deferred, "turn", lambda *_: None)
        chain.mine()
        estimates.append(chain.executor.builder._outbox_needs[waiting].messages)
    assert estimates == [3, 6, 8]


def test_refused_runs_are_bounded_in_a_block_and_fail_nobody(monkeypatch):
    monkeypatch.setattr(ordinary_pass, "REFUSED_MS_MIN", 63)
    chain = Proposer(senders=31)
    for sender in range(30):
        chain.send(sender, PASSES, repeated(1))
    monkeypatch.setattr(ordinary_pass, "BURST_REFUSALS", 30)  # as if each called another function
    local = chain.send(30, support.LOGGER, gas=2_000_000)
    chain.mine()
    assert (chain.refusals, chain.outcomes[local]) == (2 * ordinary_pass.OVERRUNS_MAX, 1)
    assert ([chain.mine()[2] for _ in range(2)], chain.failed) == ([10, 10], [])


@pytest.mark.parametrize("contract", [PASSES, CATCHES], ids=["passes", "catches"])
def test_optional_deliveries_wait_for_room(contract):
    chain = Proposer()
    chain.receive(14, contract)
    assert ([chain.mine() for _ in range(2)], chain.failed) == ([(10, 0, 10), (4, 0, 4)], [])


@pytest.mark.parametrize(("deliveries", "transfers", "block"), [(12, 12, (5, 5, 10)), (12, 2, (8, 2, 10)), (2, 12, (2, 8, 10))])
def test_deliveries_and_users_each_get_half_and_what_the_others_leave(deliveries, transfers, block):
    chain = Proposer()
    chain.receive(deliveries)
    for _ in range(transfers):
        chain.send(0)
    assert (chain.mine(), chain.failed) == (block, [])


def test_calls_of_a_contract_get_the_users_share_once_one_is_measured():
    chain = Proposer()
    chain.receive(30)
    for _ in range(12):
        chain.send(0, PASSES, repeated(1))
    assert [chain.mine()[:2] for _ in range(3)] == [(10, 0), (5, 5), (5, 5)]


def test_outbox_of_one_message_serves_users_and_deliveries():
    chain = Proposer(receipts_per_block_max=1)
    chain.receive(2)
    chain.send(0)
    assert ([chain.mine()[:2] for _ in range(3)], chain.failed) == ([(1, 0), (1, 0), (0, 1)], [])
