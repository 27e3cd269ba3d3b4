"""Transactions that wait for room in Outbox pay nothing, so they must not take room, turns or time from others."""

import pytest

from node.core.production.developer.limits import RuleLimits
from primitives.forks import GENESIS_VERSION
from shard.executor.building import ordinary_pass, outbox_room
from shard.outbox import Space
from shard.pool import deferred, draw, slow
from tests.shard.executor.proposer import GROWS, PASSES, SHRINKS, Proposer, repeated
from tests.shard.executor.support import GWEI, LOGGER

HIGH = 2 * GWEI
BLOCK_GAS = 30_000_000


def parked(count):
    """Return a busy chain with `count` calls that need all of Outbox, and so never fit beside a mandatory delivery."""
    chain = Proposer(senders=count + 1)
    chain.receive(60)
    for sender in range(count):
        chain.send(sender, PASSES, repeated(10), tip=HIGH)
    chain.mine()
    return chain


def test_calls_that_never_fit_do_not_hide_a_transfer(monkeypatch):
    for name in ("LARGE_MAX", "SKIPPED_MAX", "DEMAND_EXTRA_MAX"):
        monkeypatch.setattr(draw, name, 2)
    chain = parked(8)
    chain.send(8)
    assert chain.mine() == (9, 1, 10)
    assert "outbox_large_max" in chain.limits_hit


@pytest.mark.parametrize(("passed_over_max", "blocks"), [(1024, 3), (3, 5)])
def test_calls_that_never_fit_take_no_turns(monkeypatch, passed_over_max, blocks):
    monkeypatch.setattr(deferred, "PASSED_OVER_MAX", passed_over_max)
    chain = parked(5)
    fitting = chain.send(5, PASSES, repeated(6))
    for _ in range(blocks):
        chain.mine()
    assert chain.outcomes[fitting] == 1
    assert ("outbox_passed_over_max" in chain.limits_hit) == (passed_over_max == 3)


def test_call_whose_need_has_grown_waits_for_no_more_than_it_needs():
    chain = Proposer()
    chain.receive(40)
    chain.send(0, GROWS, repeated(0))
    assert [chain.mine() for _ in range(4)] == [(10, 0, 10), (4, 0, 4), (10, 0, 10), (3, 1, 10)]


def test_burst_of_calls_that_send_does_not_stop_other_calls(monkeypatch):
    monkeypatch.setattr(ordinary_pass, "REFUSED_MS_MIN", 125)
    monkeypatch.setattr(outbox_room, "NEEDS_MAX", 2)
    chain = Proposer(senders=21)
    chain.send(20)
    chain.mine()
    for sender in range(20):
        chain.send(sender, PASSES, repeated(1), gas=95_000)
    local = chain.send(20, LOGGER, b"", gas=50_000)
    assert (chain.mine(), chain.refusals, chain.outcomes[local]) == ((0, 11, 10), ordinary_pass.BURST_REFUSALS, 1)
    assert (chain.mine(), chain.failed) == ((0, 10, 10), [])
    assert chain.limits_hit == {"outbox_refused_ms_max", "outbox_needs_max"}


def test_refused_large_calls_do_not_keep_others_from_their_function(monkeypatch):
    monkeypatch.setattr(ordinary_pass, "REFUSED_MS_MIN", 125)
    chain = Proposer()
    chain.receive(1)
    for sender in range(ordinary_pass.BURST_REFUSALS):
        chain.send(sender, PASSES, repeated(10), tip=HIGH)
    chain.send(5, PASSES, repeated(1))
    assert chain.mine() == (1, 1, 2)


def test_transfers_that_lack_gas_reserve_no_room():
    chain = Proposer()
    chain.receive(20)
    chain.mine()
    for _ in range(5):
        chain.send(0, gas=BLOCK_GAS)
    assert chain.mine() == (10, 0, 10)


def test_transfers_that_lack_gas_do_not_hide_one_that_can_run(monkeypatch):
    monkeypatch.setattr(draw, "COMPARED_MIN", 1)
    chain = Proposer(senders=9)
    chain.receive(20)
    chain.mine()
    for sender in range(8):
        chain.send(sender, gas=BLOCK_GAS)
    chain.send(8)
    assert (chain.mine(), chain.limits_hit) == ((5, 1, 6), {"outbox_demand_reads_max"})


def test_call_over_the_limit_takes_no_reserved_room_and_waits_once_it_can_fit(monkeypatch):
    monkeypatch.setattr(RuleLimits, "keeps_sending_order", False)
    monkeypatch.setattr(slow, "LIGHT_GAS", BLOCK_GAS)  # Only the slow call runs in the extra time.
    chain = Proposer()
    chain.is_long = True
    reserving = chain.send(0, PASSES, repeated(6))
    chain.pool.defer(reserving, Space(6, 6 * 384), Space.of_block(chain.genesis.parameters.limits(GENESIS_VERSION)))
    chain.pool.postpone(reserving, 0)
    chain.send(1, SHRINKS, repeated(0))
    chain.send(2, LOGGER, b"", gas=90_000)
    assert chain.mine() == (0, 2, 6)
    chain.is_long = False
    chain.receive(1)
    assert [chain.mine() for _ in range(2)] == [(1, 0, 1), (0, 1, 9)]
