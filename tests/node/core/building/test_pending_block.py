"""A block is assembled incrementally during its view."""

from types import SimpleNamespace

from msgspec.structs import replace

from node.core.building.pending_block import (
    BUSY_TRANSACTIONS,
    CANDIDATES_WAITING_MAX,
    FILL_MS,
    PAUSE_MS,
    RESTART_WORKED_MS_MAX,
    SEAL_MS,
    PendingBlock,
)
from shard.outbox import Space
from shard.results import BuildContext, FillProgress
from tests.node.support import make_core, solo_genesis
from tests.shard.transactions.signing import transaction

TRANSFER = transaction()


class Draw:
    """A pool draw that yields numbered transactions."""

    is_held_back = False

    def __init__(self, count):
        self.left = list(range(count))

    def __bool__(self):
        return bool(self.left)

    def take(self, count, sending_max):
        taken, self.left = self.left[:count], self.left[count:]
        return [SimpleNamespace(transaction=replace(TRANSFER, raw=number), sender=b"s") for number in taken]


def context(timestamp=100, available=None):
    return BuildContext(b"", b"", 0, 7, 0, timestamp, available or {})


def assemble(count, **given):
    return PendingBlock(0, b"p", context(**given), Draw(count), Space(500, 200_000))


def numbers(build):
    return [raw for raw, _ in build.candidates]


def test_pending_block_is_extended_only_when_new_transactions_arrive():
    block = assemble(2)
    build = block.next(0)
    assert (numbers(build), build.is_sealed, build.budget_ms) == ([0, 1], False, FILL_MS)
    assert [each.raw for each in build.checked] == [0, 1]
    block.filled(FillProgress(0, False, 1.0, (), ()))
    assert block.next(0) is None
    block._draw.left = [2]
    assert numbers(block.next(0)) == [2]


def test_block_with_many_transactions_pauses_between_build_steps_until_it_is_due():
    block = assemble(BUSY_TRANSACTIONS)
    block.next(100)
    block.filled(FillProgress(BUSY_TRANSACTIONS // 2, False, 1.0, (), ()))
    block._draw.left = [1, 2]
    assert block.next(99 + PAUSE_MS) is None
    now_ms = 100 + PAUSE_MS
    assert numbers(block.next(now_ms)) == [1, 2]
    block.filled(FillProgress(2, False, 1.0, (), ()))
    assert block.next(now_ms).candidates == ()
    block.filled(FillProgress(0, False, 1.0, (), ()))
    block._draw.left = [3]
    assert block.next(now_ms) is None
    block.seal_by(now_ms + 250)
    build = block.next(now_ms)
    assert (numbers(build), build.is_sealed) == ([3], True)


def test_pending_block_limits_the_candidates_queued_at_the_executor():
    block = assemble(CANDIDATES_WAITING_MAX + 5)
    assert len(block.next(0).candidates) == CANDIDATES_WAITING_MAX
    block.filled(FillProgress(CANDIDATES_WAITING_MAX - 2, False, 1.0, (), ()))
    assert len(block.next(0).candidates) == 2
    block.filled(FillProgress(CANDIDATES_WAITING_MAX, False, 1.0, (), ()))
    build = block.next(0)
    assert (build.candidates, build.is_sealed) == ((), False)


def test_full_block_is_not_sealed_before_it_is_due():
    block = assemble(5)
    block.next(0)
    block.filled(FillProgress(3, True, 1.0, (), ()))
    assert block.next(0) is None
    block.seal_by(10)
    build = block.next(10)
    assert (build.candidates, build.is_sealed, build.budget_ms) == ((), True, SEAL_MS)


def test_due_block_is_sealed_once_the_pool_is_empty_or_the_sealing_deadline_passes():
    few, many = assemble(3), assemble(3 * CANDIDATES_WAITING_MAX)
    for block in (few, many):
        block.seal_by(250)
    build = few.next(0)
    assert (numbers(build), build.is_sealed, build.budget_ms) == ([0, 1, 2], True, 250)
    assert not many.next(0).is_sealed
    many.filled(FillProgress(0, False, 1.0, (), ()))
    assert not many.next(100).is_sealed
    many.filled(FillProgress(0, False, 1.0, (), ()))
    assert many.next(250).is_sealed


def test_new_receipts_restart_a_block_build_only_if_little_work_would_be_lost():
    more = context(available={1: (b"receipt",)})
    block = assemble(0)
    assert not block.lacks_receipts(context())
    assert block.lacks_receipts(more)
    block.filled(FillProgress(0, False, RESTART_WORKED_MS_MAX + 1.0, (), ()))
    assert not block.lacks_receipts(more)


def test_only_a_developers_block_is_rebuilt_for_a_changed_time():
    developer = make_core(genesis=solo_genesis()).shards[0].policy
    assert [developer.is_outdated(context(100), context(time), 0) for time in (99, 100, 101, 3_700)] == [True, False, False, True]
    assert not make_core().shards[0].policy.is_outdated(context(100), context(3_700), 0)
