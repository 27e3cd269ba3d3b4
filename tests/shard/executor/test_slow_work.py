"""The block of a long view runs slow transactions after the ordinary ones, and gas estimates report those that are too slow for it."""

from types import SimpleNamespace

import msgspec
import pytest

from node.core.building.builder import Builder
from node.core.production.network.limits import AdaptiveLimits
from primitives.hashing import keccak256
from shard.executor.blocks.timers import Clocks
from shard.executor.building.open_block import OpenBlock
from shard.executor.queries.call_simulation import CallSimulator
from shard.executor.queries.reads import ShardReader
from shard.pool import Pool, PoolLimits
from shard.pool.repeats import FLOOD_COPIES_MIN
from shard.results import FillProgress
from shard.transactions import decode_transaction
from tests.shard.executor.queries.test_reads import request
from tests.shard.executor.support import LOOP, Clock, context, make_executor, slow_work, transfer
from tests.shard.executor.test_executor import GENESIS
from tests.shard.pool.test_slow_queue import send


class Execution:
    """Executes transactions whose bytes are their duration in ms, in decimal."""

    gas_used, is_replaying, now_ms = 0, False, 0

    def gas_used_at_most(self, gas_limit):
        return self.gas_used + gas_limit

    def is_plain_transfer(self, transaction):
        return False

    def apply(self, transaction, sender, meter, charge):
        for _ in range(int(transaction.raw)):
            self.now_ms += 1
            meter()


def run(candidates, postponed=(), **fields):
    """Build the block of a long view. Return its transactions, and the hashes of the too slow and of the postponed transactions."""
    execution = Execution()
    clock = lambda: execution.now_ms / 1000  # noqa: E731
    decode = lambda raw: SimpleNamespace(raw=raw, hash=raw, to=None, gas_limit=1_000_000)  # noqa: E731
    work = slow_work(2000, postponed, is_dev=not fields, **fields)
    block = OpenBlock(execution, 30_000_000, 10_000, 500 if fields else None, 125, decode, Clocks(clock, clock), work)
    block.offer(candidates)
    block.work(250, is_last=True)
    block.work_on_slow()
    return block.transactions, *block.take_rejected()[1:]


def test_new_slow_transaction_runs_after_ordinary_and_older_slow_transactions():
    included, too_slow, _ = run([(b"2000", b"alice"), (b"1", b"alice"), (b"2", b"bob")], postponed=[(b"300", b"carol")])
    assert (included, too_slow) == ([b"2", b"300", b"2000", b"1"], ())


def test_transaction_is_not_marked_too_slow_if_another_one_used_part_of_its_time():
    slow, endless = (b"600", b"alice"), (b"9000", b"bob")
    assert run([], [slow, endless]) == ([b"600"], (), (keccak256(b"9000"),))
    assert run([], [endless, slow]) == ([], (keccak256(b"9000"),), ())


def test_fast_transaction_is_not_postponed_if_the_block_budget_expires_mid_run():
    assert run([], [(b"2490", b"alice"), (b"20", b"alice")]) == ([b"2490"], (), ())


ENDLESS = ((b"9000", b"mallory"),)


def test_repeats_run_only_in_a_block_with_no_other_slow_transaction():
    flood = {"repeats": ENDLESS, "repeat_senders": frozenset({b"mallory", b"eve"})}
    assert run([], **flood) == ([], (keccak256(b"9000"),), ())
    assert run([], [(b"300", b"alice")], **flood) == ([b"300"], (), ())
    assert run([(b"9001", b"eve"), (b"300", b"alice")], **flood)[:2] == ([b"300"], ()), "also if both time out in this block"


def test_transaction_that_starts_in_the_first_second_may_run_until_it_proves_too_slow():
    assert run([], [(b"900", b"alice"), *ENDLESS], repeats=()) == ([b"900"], (keccak256(b"9000"),), ())
    assert run([], [(b"1100", b"alice"), *ENDLESS], repeats=()) == ([b"1100"], (), (keccak256(b"9000"),))


def test_candidate_runs_once_although_the_block_is_also_offered_it():
    quick, slow = (b"1", b"alice"), (b"300", b"bob")
    assert run([quick, slow], [slow, quick], repeats=()) == ([b"1", b"300"], (), (keccak256(b"300"),))


def test_ordinary_transactions_leave_bytes_for_the_oldest_slow_transaction():
    large, ordinary = b"300".zfill(4000), [(str(number).encode().zfill(4000), bytes([number])) for number in (1, 2)]
    assert run(ordinary, [(large, b"alice")], reserved_gas=1_000_000)[0] == [ordinary[0][0], large]


def test_transaction_that_does_not_fit_beside_messages_is_not_dropped_and_holds_nobody_back():
    pool, execution = Pool(PoolLimits()), Execution()
    large, later = send(pool, 1, raw=b"300", hash=keccak256(b"300"), gas=29_000_000), send(pool, 2, raw=b"3000", gas=2_000_000)
    ordinary = SimpleNamespace(raw=b"1", hash=b"1", to=None, gas_limit=1_000_000)
    decode = {b"1": ordinary, b"300": pool.get(large).transaction, b"3000": pool.get(later).transaction}.get
    core = SimpleNamespace(now=SimpleNamespace(monotonic_ms=0), parameters=GENESIS.parameters)
    builder, firsts = Builder(core, 0, pool, SimpleNamespace(cpu_limit_ms=2000), AdaptiveLimits(core)), []
    execution.gas_used = 2_000_000
    for view in range(4 * pool.limits.slow_attempts_max):
        work = builder._slow_work(SimpleNamespace(epoch=0, view=view), 0, {})
        firsts.append(work.candidates[0][0] if work.reserved_gas else None)
        block = OpenBlock(execution, 30_000_000, 10_000, 500, 125, decode, Clocks(lambda: 0, lambda: 0), work)
        block.offer([(b"1", b"bob")])
        block.work(250, is_last=True)
        assert block.transactions == [b"1"]
        block.work_on_slow()
        builder.drop_rejected(FillProgress(0, False, 0, *block.take_rejected()))
        if firsts[-1] == b"3000":
            pool.on_block({pool.get(later).sender: (1, 0)}, 0, [later])
    assert firsts[:4] == [None, b"300", None, b"3000"]
    assert pool.get(large) is not None


def test_slow_transactions_do_not_displace_others_from_a_dev_block():
    sent = [(b"200", b"alice"), (b"201", b"bob"), (b"202", b"carol"), (b"1", b"dave"), (b"2", b"dave")]
    assert run(sent)[0] == [raw for raw, _ in sent]


@pytest.mark.parametrize("work_ms_max", [None, 500])
@pytest.mark.parametrize("is_dev", [False, True])
def test_limit_on_cpu_time_does_not_decide_how_slow_transactions_run(work_ms_max, is_dev):
    executor, endless = make_executor(GENESIS), transfer(GENESIS, 0, 0, LOOP, 0, 200_000)
    long_view = msgspec.structs.replace(context(work_ms_max=work_ms_max), slow_work=slow_work(60_000, [endless], is_dev=is_dev))
    assert executor.build(executor.latest.result.hash, long_view, [], 1000).too_slow == (() if is_dev else (keccak256(endless[0]),))


def test_ordinary_transactions_leave_block_space_for_the_oldest_slow_transaction():
    executor, whole_block = make_executor(GENESIS), transfer(GENESIS, 0, 0, gas=GENESIS.parameters.gas_limit)
    work = slow_work(2000, (whole_block,), is_dev=True, reserved_gas=GENESIS.parameters.gas_limit)
    long_view = msgspec.structs.replace(context(), slow_work=work)
    built = executor.build(executor.latest.result.hash, long_view, [transfer(GENESIS, 1, 0)], 1000)
    assert built.result.transaction_hashes[0] == keccak256(whole_block[0])


def test_slow_transaction_that_runs_out_of_gas_is_mined_and_marked_too_slow():
    executor, pool = make_executor(GENESIS), Pool(PoolLimits())
    endless, transfer_with_exact_gas = transfer(GENESIS, 0, 0, LOOP, 0, 200_000), transfer(GENESIS, 1, 0)
    long_view = msgspec.structs.replace(context(work_ms_max=500), slow_work=slow_work(60_000, (endless, transfer_with_exact_gas)))
    built = executor.build(executor.latest.result.hash, long_view, [], 1000)
    assert (len(built.result.transaction_hashes), built.too_slow) == (2, (keccak256(endless[0]),))
    transaction = decode_transaction(endless[0])
    pool.add(transaction, endless[1], 0, 10**30, 0)
    core = SimpleNamespace(now=SimpleNamespace(monotonic_ms=0), parameters=GENESIS.parameters)
    Builder(core, 0, pool, None, AdaptiveLimits(core)).drop_rejected(built)
    assert len(pool) == 1
    copies = [send(pool, number, to=LOOP, gas=200_000) for number in range(FLOOD_COPIES_MIN)]
    assert [entry.pooled.hash for entry in pool.slow.repeats.find()] == copies[::-1]


def test_gas_estimate_over_the_time_limit_returns_an_actionable_error():
    executor = make_executor(GENESIS, clock=Clock(step=0.01))
    estimate = CallSimulator(executor, ShardReader(executor)).estimate_gas("latest", request(LOOP), lambda: None)
    assert estimate.gas is None
    assert estimate.failure.error == (
        "execution too slow for this network: the transaction takes more than 2 s of processor time, "
        "so split its work into smaller transactions"
    )
