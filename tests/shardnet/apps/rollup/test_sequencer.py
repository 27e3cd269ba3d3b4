"""A sequencer resumes correctly after downtime or an idle period."""

from types import SimpleNamespace

import pytest
from msgspec.structs import replace

from primitives.errors import UserError
from shard.rollup.rules import PostedBlock
from shardnet.apps.rollup import poster as module
from shardnet.apps.rollup.admission import BATCH_GAS
from shardnet.apps.rollup.poster import SUBSIDY_GAS, Poster, PostingAborted, Subsidy
from tests.shard.engine.support import address
from tests.shardnet.apps.rollup.lab import BOND, SEQUENCER, USER, VERIFIER
from tests.shardnet.apps.rollup.node import DirectSettlement, secret

COIN = 10**18


def poster_of(lab):
    return Poster(DirectSettlement(lab.node, lab.contract), lab.ledger, secret(SEQUENCER), None, lambda _: None)


def transfers(lab, count):
    return [lab.transaction(USER, address(9), 1) for _ in range(count)]


def test_unposted_blocks_that_omit_an_overdue_deposit_are_rebuilt(lab):
    """A deposit arrived while the sequencer was stopped with unposted blocks. The contract would never accept those blocks."""
    poster = poster_of(lab)
    lab.block(deposits=lab.queue)
    poster.step()
    promised = transfers(lab, 2)
    for transaction in promised:
        lab.block(transaction)
    lab.deposit(VERIFIER, COIN)
    lab.skip(601)
    poster = poster_of(lab)
    assert poster.catch_up() == promised
    assert lab.ledger.head == poster.posted == 1
    lab.block(*promised, deposits=lab.queue[1:])
    poster.step()
    assert poster.posted == 2


def test_sequencer_keeps_unposted_blocks_while_no_deposit_is_overdue(lab):
    lab.block(deposits=lab.queue)
    lab.deposit(VERIFIER, COIN)
    lab.skip(200)
    poster = poster_of(lab)
    assert poster.catch_up() == []
    poster.step()
    assert poster.posted == 1


def test_poster_aborts_if_a_full_batch_omits_an_overdue_deposit(lab):
    poster = poster_of(lab)
    lab.block(deposits=lab.queue)
    poster.step()
    lab.deposit(VERIFIER, COIN)
    lab.skip(601)
    for transaction in transfers(lab, 15):
        lab.block(transaction)
    poster.step()
    assert poster.posted == 1
    lab.block(*transfers(lab, 1))
    with pytest.raises(PostingAborted, match="omit a deposit"):
        poster.step()


def test_idle_sequencer_posts_often_enough_to_avoid_being_replaced(lab):
    poster = poster_of(lab)
    lab.block(deposits=lab.queue)
    poster.step()
    assert not poster.is_silent
    lab.skip(3001)
    poster.step()
    assert poster.is_silent
    lab.block()
    poster.step()
    assert not poster.is_silent
    lab.skip(1000)
    assert lab.post(lab.block(), i=USER, previous=lab.ledger.entry(2).output).status == 0


def test_heartbeats_pause_if_the_block_interval_makes_each_due_at_once(lab, monkeypatch):
    local = SimpleNamespace(monotonic=lambda: 0)
    monkeypatch.setattr("shardnet.apps.rollup.poster.time", local)
    monkeypatch.setattr("shardnet.apps.rollup.poster.HOLD_SECONDS", 0)
    monkeypatch.setattr(DirectSettlement, "silence", lambda _: 3000)
    poster = poster_of(lab)
    lab.block(deposits=lab.queue)
    poster.step()
    poster.step()
    assert poster.is_silent
    lab.block()
    poster.step()
    for seconds, is_silent in ((2999, False), (3000, True)):
        local.monotonic = lambda seconds=seconds: seconds
        poster.step()
        assert (poster.posted, poster.is_silent) == (2, is_silent)


def test_poster_settles_all_due_batches_in_one_step(lab):
    poster = poster_of(lab)
    made = [lab.block(deposits=lab.queue), *(lab.block(lab.withdrawal(USER, COIN, address(9))) for _ in range(3))]
    for block in made:
        assert lab.post(block).status == 1
    lab.wait(30)
    poster.step()
    assert lab.world.balance(address(9)) == 3 * COIN
    assert lab.contract.ask("settled") == poster.follower.finalized == 4


def test_poster_aborts_and_adopts_a_batch_posted_by_another_account(lab):
    poster = poster_of(lab)
    mine = lab.block(deposits=lab.queue)
    lab.ledger.truncate(0)
    lab.skip(3601)
    other = lab.block(lab.transaction(USER, address(9), 1), deposits=lab.queue)
    assert lab.post(other, i=VERIFIER).status == 1
    lab.ledger.truncate(0)
    assert lab.ledger.add_posted(mine.data) == mine
    with pytest.raises(PostingAborted, match="somebody else"):
        poster.step()
    poster = poster_of(lab)
    poster.catch_up()
    assert lab.ledger.entry(1).data == other.data


def test_poster_does_not_build_on_another_accounts_false_output(lab):
    """That output is of a state that its poster chose, so the poster could prove each batch on top of it false."""
    first = lab.block(deposits=lab.queue)
    lab.block(*transfers(lab, 1))
    lab.skip(3601)
    assert lab.post(first, i=USER, lie_at=0).status == 1
    poster = poster_of(lab)
    poster.catch_up()
    with pytest.raises(UserError, match="rollup watch"):
        poster.step()
    assert lab.contract.ask("count") == 1
    assert lab.challenge(0, 0).status == 1
    poster.step()
    assert lab.contract.ask("head") == lab.ledger.entry(2).id


def test_invalid_block_posted_by_another_account_leaves_no_gap_in_the_ledger(lab):
    first = lab.block(deposits=lab.queue)
    lab.ledger.truncate(0)
    lab.skip(3601)
    assert lab.post(replace(first, data=b"no block"), i=USER).status == 1
    lab.deposit(VERIFIER, COIN)
    lab.skip(400)
    poster = poster_of(lab)
    assert poster.catch_up() == []
    assert lab.ledger.head == poster.posted == 0


def test_deliberately_dishonest_poster_keeps_posting_after_its_own_false_output(lab, monkeypatch):
    monkeypatch.setattr("shardnet.apps.rollup.poster.HOLD_SECONDS", 0)
    poster = Poster(DirectSettlement(lab.node, lab.contract), lab.ledger, secret(SEQUENCER), 1, lambda _: None)
    lab.block(deposits=lab.queue)
    poster.step()
    lab.block(*transfers(lab, 1))
    poster.step()
    assert lab.contract.ask("count") == 2


@pytest.mark.parametrize("lacks", ["batches are not settled yet", "lacks the 1 coin for a bond"])
def test_poster_spends_no_gas_while_it_lacks_the_bond_or_has_too_many_open_batches(lab, monkeypatch, lacks):
    """A deposit becomes overdue meanwhile. The promised blocks are abandoned only once posting is possible again."""
    poster = poster_of(lab)
    lab.block(deposits=lab.queue)
    poster.step()
    if "batches" in lacks:
        monkeypatch.setattr(module, "OPEN_MAX", 1)
    else:
        lab.world.pay(SEQUENCER, address(9), lab.world.balance(address(SEQUENCER)) - BOND // 2)
    monkeypatch.setattr(module, "BLOCKS_MAX", 2)
    promised = transfers(lab, 2)
    for transaction in promised:
        lab.block(transaction)
    lab.deposit(VERIFIER, COIN)
    lab.skip(3001)
    coins = lab.world.balance(address(SEQUENCER))
    with pytest.raises(UserError, match=lacks):
        poster.step()
    assert (lab.world.balance(address(SEQUENCER)), poster.is_silent) == (coins, False)
    lab.wait(9)
    with pytest.raises(PostingAborted):
        poster.step()
    assert poster_of(lab).catch_up() == promised


def test_a_batch_that_does_not_cover_its_fixed_cost_waits_for_more_blocks(lab, monkeypatch):
    monkeypatch.setattr("shardnet.apps.rollup.poster.time", SimpleNamespace(monotonic=lambda: lab.world.time))
    poster = poster_of(lab)
    lab.block(deposits=lab.queue)
    poster.step()
    lab.block(*transfers(lab, 1))
    poster.step()
    assert poster.posted == 1
    lab.node.base_fee = 7
    lab.block(*transfers(lab, 1))
    poster.step()
    assert poster.posted == 3
    lab.node.base_fee = 10**9
    lab.block(*transfers(lab, 1))
    lab.skip(10)
    poster.step()
    assert poster.posted == 4


def test_batch_is_posted_after_its_wait_although_the_shards_clock_stands_still(lab, monkeypatch):
    local = SimpleNamespace(monotonic=lambda: 0)
    monkeypatch.setattr("shardnet.apps.rollup.poster.time", local)
    poster = poster_of(lab)
    lab.block(deposits=lab.queue)
    poster.step()
    lab.block(*transfers(lab, 1))
    for seconds, posted in ((0, 1), (9, 1), (10, 2)):
        local.monotonic = lambda seconds=seconds: seconds
        poster.step()
        assert poster.posted == posted


def test_blocks_ahead_of_the_shards_clock_are_rebuilt(lab):
    """A revert can take the clock back, and earlier releases used the machine's clock."""
    poster = poster_of(lab)
    lab.ledger.add(PostedBlock(lab.world.time + 60, bytes(20), tuple(lab.queue), ()))
    (promised,) = transfers(lab, 1)
    lab.ledger.add(PostedBlock(lab.world.time + 61, bytes(20), (), (promised,)))
    with pytest.raises(PostingAborted, match="ahead of the shard's clock"):
        poster.step()
    poster = poster_of(lab)
    assert (poster.catch_up(), lab.ledger.head) == ([promised], 1)
    poster.step()
    assert poster.posted == 1


def test_rollup_blocks_are_dropped_if_the_shard_reverts_their_deposit(lab):
    """The folder may be one of an earlier release, which names no chain."""
    poster = poster_of(lab)
    lab.block(deposits=lab.queue)
    lab._queue(0, VERIFIER, address(VERIFIER), COIN, 0, 0, bytes(20), b"")
    lab.block(deposits=lab.queue[1:])
    (promised,) = transfers(lab, 1)
    lab.block(promised)
    with pytest.raises(PostingAborted, match="undone a deposit"):
        poster.step()
    assert (poster_of(lab).catch_up(), lab.ledger.head) == ([promised], 1)


def test_poster_delays_unprofitable_batches_after_its_subsidy_is_spent(lab, monkeypatch):
    monkeypatch.setattr("shardnet.apps.rollup.poster.time", SimpleNamespace(monotonic=lambda: lab.world.time))
    monkeypatch.setattr("shardnet.apps.rollup.poster.SUBSIDY_GAS", BATCH_GAS * 3 // 2)
    poster = poster_of(lab)
    lab.block(deposits=lab.queue)
    poster.step()
    assert (poster.posted, poster.batch_gas) == (1, 0)
    lab.block(*transfers(lab, 1))
    lab.skip(10)
    poster.step()
    assert (poster.posted, poster.batch_gas) == (2, BATCH_GAS)
    lab.deposit(VERIFIER, COIN)
    lab.block(deposits=lab.queue[1:])
    lab.skip(10)
    poster.step()
    assert poster.posted == 2
    lab.skip(170)
    poster.step()
    assert (poster.posted, poster.batch_gas) == (3, BATCH_GAS)
    lab.node.base_fee = 7  # the next transfer's tip repays the debt
    lab.block(lab.transaction(USER, address(9), 1, tip=10**9))
    poster.step()
    assert (poster.posted, poster.batch_gas) == (4, 0)


def test_posting_subsidy_refills_over_time_up_to_its_limit():
    left = Subsidy(0)
    left.charge(SUBSIDY_GAS + BATCH_GAS, 10**6)
    assert [left.is_spent(10**6 + seconds) for seconds in (179, 181)] == [True, False]
