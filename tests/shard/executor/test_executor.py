"""Building, executing and finalizing blocks: two executors agree, and each wrong header field is rejected with its reason."""

import dataclasses

import msgspec
import pytest

from primitives.blocks import ExtraData, ShardBlock
from primitives.errors import BlockReason, Interrupted, InvalidBlock, StartupRefused
from primitives.hashing import keccak256
from primitives.headers import ShardHeader
from primitives.receipts import EMPTY_CHANNEL, ReceiptKind, Summary
from shard.database import LevelDatabase, MemoryDatabase
from shard.engine.list_root import list_root
from shard.executor.building.builder import AHEAD_MS_MAX, MANY_CANDIDATES
from shard.executor.building.ordinary_pass import OVERRUNS_MAX
from shard.executor.store.store import FORK_RETENTION_HEIGHTS
from shard.time_limits import LIGHT_GAS, TRANSACTION_TIMEOUT_MS
from tests.shard.executor.support import (
    COINBASE,
    GWEI,
    LOGGER,
    LOOP,
    ROOM_MS,
    SHARDS,
    Clock,
    address,
    build,
    context,
    make_executor,
    make_genesis,
    outbox_transfer,
    receipts,
    reference,
    transfer,
)

GENESIS = make_genesis()


@pytest.fixture
def executor():
    return make_executor(GENESIS)


def without_time(result):
    return {name: getattr(result, name) for name in result.__struct_fields__ if name != "execution_ms"}


def committing(block, **change):
    """Return the block with a different body and a header that commits to it."""
    block = dataclasses.replace(block, **change)
    root = list_root([*(receipt.transaction_bytes(GENESIS.parameters.receipt_form) for receipt in block.inbound), *block.transactions])
    header = dataclasses.replace(ShardHeader.decode(block.header), transactions_root=root)
    return dataclasses.replace(block, header=header.encode()).encode()


def recorded(source_receipts):
    """Return the channel totals that the beacon chain records for these receipts."""
    return EMPTY_CHANNEL.add(source_receipts, GENESIS.parameters.receipt_form)


def inbound_of(**by_source):
    totals = [EMPTY_CHANNEL] * (SHARDS + 1)
    for name, sent in by_source.items():
        totals[int(name[1:])] = recorded(sent)
    return tuple(totals)


def test_second_executor_reproduces_the_result_of_a_built_block(executor):
    other = make_executor(GENESIS)
    candidates = [transfer(GENESIS, 0, 0), transfer(GENESIS, 1, 0, LOGGER, 0, 100_000), transfer(GENESIS, 0, 1)]
    parent = executor.head().result.hash
    assert parent == other.head().result.hash
    for view in range(1, 4):
        built = build(executor, candidates if view == 1 else (), parent, view)
        result = other.execute(built.block, reference(), COINBASE, {})
        assert without_time(result) == without_time(built.result)
        assert executor.execute(built.block, reference(), COINBASE, {}) == built.result
        parent = result.hash
    assert executor.latest.result.number == 0
    blocks = executor.finalize(parent)
    assert blocks == tuple(msgspec.structs.replace(block, senders_recovered=0) for block in other.finalize(parent))
    assert [block.number for block in blocks] == [1, 2, 3]
    assert len(blocks[0].transaction_hashes) == 3
    assert executor.result(blocks[0].hash).senders[address(0)][0] == 2
    assert executor.finalize(parent) == ()
    assert executor.head().result.number == other.head().result.number == 3
    assert executor.blocks(2, 5) == (executor.body(blocks[1].hash), executor.body(blocks[2].hash))


@pytest.mark.parametrize(
    ("change", "reason"),
    [
        ({"number": 2}, BlockReason.WRONG_HEIGHT),
        ({"parent_hash": b"\5" * 32}, BlockReason.WRONG_PARENT),
        ({"timestamp": 999}, BlockReason.BAD_TIMESTAMP),
        ({"timestamp": 2**63}, BlockReason.BAD_TIMESTAMP),
        ({"parent_beacon_block_root": b"\5" * 32}, BlockReason.BAD_REFERENCE),
        ({"prev_randao": b"\5" * 32}, BlockReason.BAD_RANDAO),
        ({"coinbase": b"\5" * 20}, BlockReason.WRONG_PROPOSER),
        ({"gas_limit": 29_999_999}, BlockReason.BAD_HEADER),
        ({"base_fee_per_gas": GWEI}, BlockReason.BAD_HEADER),
        ({"uncles_hash": b"\5" * 32}, BlockReason.BAD_HEADER),
        ({"withdrawals_root": b"\5" * 32}, BlockReason.BAD_HEADER),
        ({"difficulty": 1}, BlockReason.BAD_HEADER),
        ({"nonce": b"\1" * 8}, BlockReason.BAD_HEADER),
        ({"blob_gas_used": 1}, BlockReason.BAD_HEADER),
        ({"excess_blob_gas": 1}, BlockReason.BAD_HEADER),
        ({"gas_used": 30_000_001}, BlockReason.BAD_HEADER),
        ({"extra_data": b""}, BlockReason.BAD_HEADER),
        ({"extra_data": ExtraData(2, 0, 1, 0, 0).encode()}, BlockReason.BAD_HEADER),
        ({"extra_data": ExtraData(1, 0, 1, 0, 8).encode()}, BlockReason.BAD_HEADER),
        ({"extra_data": ExtraData(1, 0, 1, 0, 2).encode()}, BlockReason.BAD_INBOUND),
        ({"transactions_root": b"\5" * 32}, BlockReason.BAD_BODY),
        ({"gas_used": 20_999}, BlockReason.BAD_STATE_ROOT),
        ({"receipts_root": b"\5" * 32}, BlockReason.BAD_STATE_ROOT),
        ({"logs_bloom": b"\5" * 256}, BlockReason.BAD_STATE_ROOT),
        ({"requests_hash": b"\5" * 32}, BlockReason.BAD_STATE_ROOT),
        ({"state_root": b"\5" * 32}, BlockReason.BAD_STATE_ROOT),
    ],
    ids=lambda value: next(iter(value)) if isinstance(value, dict) else value.code,
)
def test_each_wrong_header_field_is_rejected_with_its_reason(executor, change, reason):
    block = ShardBlock.decode(build(executor, [transfer(GENESIS, 0, 0)]).block)
    header = dataclasses.replace(ShardHeader.decode(block.header), **change)
    with pytest.raises(InvalidBlock) as raised:
        make_executor(GENESIS).execute(dataclasses.replace(block, header=header.encode()).encode(), reference(), COINBASE, {})
    assert raised.value.reason is reason


def test_body_that_does_not_match_the_header_is_rejected(executor):
    built = build(executor, [transfer(GENESIS, 0, 0)])
    block = ShardBlock.decode(built.block)
    swapped = dataclasses.replace(block, transactions=(transfer(GENESIS, 1, 0)[0],)).encode()
    for each in (executor, make_executor(GENESIS)):
        with pytest.raises(InvalidBlock) as raised:
            each.execute(swapped, reference(), COINBASE, {})
        assert raised.value.reason is BlockReason.BAD_BODY
    assert executor.execute(built.block, reference(), COINBASE, {}) == built.result


@pytest.mark.parametrize(
    "raw", [b"\x02\xc0", transfer(GENESIS, 0, 1)[0], transfer(GENESIS, 0, 0, value=10**30)[0]], ids=["malformed", "nonce", "funds"]
)
def test_invalid_transaction_makes_the_block_invalid(executor, raw):
    block = ShardBlock.decode(build(executor).block)
    with pytest.raises(InvalidBlock) as raised:
        executor.execute(committing(block, transactions=(raw,)), reference(), COINBASE, {})
    assert raised.value.reason is BlockReason.BAD_TRANSACTION


def test_undecodable_block_is_rejected_as_malformed(executor):
    for data in (b"", b"\xff" * 100, ShardBlock(b"\xc0", (), ()).encode()):
        with pytest.raises(InvalidBlock) as raised:
            executor.execute(data, reference(), COINBASE, {})
        assert raised.value.reason is BlockReason.MALFORMED


def test_endless_transaction_is_postponed_and_other_transactions_are_included():
    executor = make_executor(GENESIS, clock=Clock(step=0.0001))
    endless = transfer(GENESIS, 0, 0, LOOP, 0, 20_000_000)
    after_it = transfer(GENESIS, 0, 1)
    others = [transfer(GENESIS, i, 0) for i in (1, 2)]
    built = build(executor, [others[0], endless, after_it, others[1]], budget_ms=200)
    assert list(ShardBlock.decode(built.block).transactions) == [raw for raw, _ in others]
    assert (built.too_slow, built.postponed) == ((), (keccak256(endless[0]),))
    assert built.rejected == ()


class Patience:
    """A meter that interrupts after a given number of checks."""

    def __init__(self, left):
        self.left = left

    def __call__(self):
        self.left -= 1
        if self.left < 0:
            raise Interrupted("patience")


def test_execution_interrupted_at_any_point_leaves_no_state_and_succeeds_on_retry():
    call = dataclasses.replace(receipts(1)[0], kind=ReceiptKind.CALL, to=LOGGER, gas_limit=100_000, fee=10**6 * GWEI)
    made = build(
        make_executor(GENESIS),
        [transfer(GENESIS, 0, 0), transfer(GENESIS, 1, 0, LOGGER, 0, 100_000)],
        available={1: (call,)},
        inbound=inbound_of(s1=(call,)),
    )
    assert len(ShardBlock.decode(made.block).inbound) == 1
    block, named = made.block, reference(inbound=inbound_of(s1=(call,)))
    database = MemoryDatabase()
    executor = make_executor(GENESIS, database)
    before = database.copy()
    for patience in range(1000):
        try:
            result = executor.execute(block, named, COINBASE, {1: (call,)}, Patience(patience))
            break
        except Interrupted:
            assert database.copy() == before
    assert patience >= 2, "at least once in the call from another shard and once in the transaction"
    assert without_time(result) == without_time(made.result)
    assert executor.execute(block, named, COINBASE, {1: (call,)}, Patience(0)) == result, "what is known needs no work"


LOOPS = pytest.mark.parametrize("gases", [(20_000_000,) * 2, (20_000_000, 19_000_000)], ids=["equal", "falling"])


def loops(gases):
    return [transfer(GENESIS, i, 0, LOOP, 0, gas) for i, gas in enumerate(gases)]


@LOOPS
def test_second_endless_transaction_does_not_delay_ordinary_transactions(gases):
    executor, endless = make_executor(GENESIS, clock=Clock(step=0.0001)), loops(gases)
    others = [transfer(GENESIS, 2, 0, LOGGER, 0, 1_000_000), transfer(GENESIS, 3, 0)]
    built = build(executor, [*endless, *others], budget_ms=GENESIS.parameters.build_budget_ms)
    assert list(ShardBlock.decode(built.block).transactions) == [others[1][0], others[0][0]]
    assert built.postponed == (keccak256(endless[0][0]),), "the second one was stopped early, because the block was due"
    assert built.rejected == ()


@LOOPS
def test_discarded_transactions_do_not_use_up_the_time_budget_of_a_block(gases):
    executor, asked = make_executor(GENESIS, clock=Clock(step=0.0001)), context(work_ms_max=100)
    parent, other = executor.latest.result.hash, transfer(GENESIS, 3, 0)
    filled = executor.fill(parent, asked, [*loops(gases), other], 40)
    while filled.waiting:
        filled = executor.fill(parent, asked, (), 40)
    assert not filled.is_full
    assert filled.worked_ms < 10
    assert list(ShardBlock.decode(executor.build(parent, asked, (), 40).block).transactions) == [other[0]]


def test_endless_transactions_do_not_keep_cheap_ones_out_of_a_block():
    clock = Clock(step=0.0001)
    executor, asked = make_executor(make_genesis(senders=5 + OVERRUNS_MAX), clock=clock), context()
    parent = executor.latest.result.hash
    for endless in (transfer(GENESIS, 4 + i, 0, LOOP, 0, 20_000_000) for i in range(OVERRUNS_MAX + 1)):
        assert executor.fill(parent, asked, [endless], ROOM_MS).waiting == 0
    assert clock.seconds < (OVERRUNS_MAX + 0.1) * TRANSACTION_TIMEOUT_MS / 1000
    light, heavy = (transfer(GENESIS, 3, nonce, LOGGER, 0, LIGHT_GAS + nonce) for nonce in (0, 1))
    built = executor.build(parent, asked, [light, heavy], ROOM_MS)
    assert built.result.transaction_hashes == (keccak256(light[0]),)
    assert build(executor, [heavy], built.result.hash, 2).result.transaction_hashes == (keccak256(heavy[0]),)


def test_contract_that_timed_out_twice_does_not_delay_calls_to_other_contracts():
    executor = make_executor(make_genesis(senders=5 + OVERRUNS_MAX), clock=Clock(step=0.0001))
    flood = [transfer(GENESIS, 4 + i, 0, LOOP, 0, 20_000_000) for i in range(OVERRUNS_MAX + 1)]
    other = transfer(GENESIS, 0, 0, LOGGER, 0, 21_000_000)
    assert build(executor, [*flood, other], budget_ms=ROOM_MS).result.transaction_hashes == (keccak256(other[0]),)


@pytest.mark.parametrize(("own_share", "is_slow"), [(0.4, False), (0.6, True)])
def test_transaction_that_timed_out_because_of_machine_load_is_not_postponed(own_share, is_slow):
    clock = Clock(step=0.0001)
    executor = make_executor(GENESIS, clock=clock, worked=lambda: clock.seconds * own_share)
    endless = transfer(GENESIS, 0, 0, LOOP, 0, 20_000_000)
    built = build(executor, [endless], budget_ms=200)
    assert ShardBlock.decode(built.block).transactions == ()
    assert built.postponed == ((keccak256(endless[0]),) if is_slow else ())


def test_plain_transfer_is_never_postponed_as_too_slow():
    executor = make_executor(GENESIS, clock=Clock(step=0.2))
    transfers = [transfer(GENESIS, 0, 0), transfer(GENESIS, 0, 1)]
    built = build(executor, transfers, budget_ms=10_000)
    assert list(ShardBlock.decode(built.block).transactions) == [raw for raw, _ in transfers]
    assert built.postponed == ()


def test_executor_defers_half_of_a_large_transaction_batch_to_idle_time():
    executor = make_executor(GENESIS, clock=Clock(step=0.0001))
    transfers = [transfer(GENESIS, 0, nonce) for nonce in range(MANY_CANDIDATES)]
    asked = context()
    parent = executor.latest.result.hash
    assert not executor.builder.work_ahead(), "no block is open"
    assert executor.fill(parent, asked, transfers, 10_000).waiting == MANY_CANDIDATES // 2
    while executor.builder.work_ahead():
        pass
    assert executor.fill(parent, asked, (), 0).waiting == 0
    assert len(executor.build(parent, asked, (), 0).result.transaction_hashes) == MANY_CANDIDATES


def test_executor_stops_working_on_an_abandoned_block():
    clock = Clock(step=0.0001)
    executor, asked = make_executor(GENESIS, clock=clock), context()
    transfers = [transfer(GENESIS, 0, nonce) for nonce in range(MANY_CANDIDATES)]
    assert executor.fill(executor.latest.result.hash, asked, transfers, 10_000).waiting
    clock.seconds += AHEAD_MS_MAX / 1000
    assert not executor.builder.work_ahead()


def test_zero_time_budget_builds_an_empty_block():
    executor = make_executor(GENESIS, clock=Clock(step=0.01))
    built = build(executor, [transfer(GENESIS, 0, 0)], budget_ms=0)
    assert built.result.transaction_hashes == ()
    assert built.postponed == ()


def test_block_building_reports_rejected_transactions_except_those_with_a_nonce_gap(executor):
    low, high = transfer(GENESIS, 0, 0), transfer(GENESIS, 0, 2)
    poor = transfer(GENESIS, 1, 0, value=10**30)
    built = build(executor, [low, high, poor])
    assert [(r.hash, r.code) for r in built.rejected] == [(keccak256(poor[0]), "insufficient_funds")]
    again = build(executor, [low], built.result.hash, 2)
    assert [(r.hash, r.code) for r in again.rejected] == [(keccak256(low[0]), "nonce_too_low")]


def test_block_is_limited_by_gas_and_bytes():
    genesis = make_genesis(gas_limit=10_000_000, block_bytes_max=65_536, inbound_bytes_max=65_536)
    executor = make_executor(genesis)
    hungry = [transfer(genesis, i, 0, gas=6_000_000) for i in (0, 1)]
    assert len(build(executor, hungry).result.transaction_hashes) == 2, "gas is counted as used, so both fit"
    big = [transfer(genesis, i, 0, gas=2_000_000, data=bytes(30_000)) for i in range(3)]
    built = build(executor, big)
    assert len(built.result.transaction_hashes) == 2
    assert len(built.block) <= 65_536
    block = ShardBlock.decode(built.block)
    over = committing(block, transactions=tuple(raw for raw, _ in big))
    with pytest.raises(InvalidBlock, match="limit is 65536"):
        make_executor(genesis).execute(over, reference(), COINBASE, {})


def test_inbound_receipts_precede_transactions_in_a_block_and_must_be_proven(executor):
    sent = receipts(3)
    view = {"inbound": inbound_of(s1=sent)}
    built = build(executor, [transfer(GENESIS, 0, 0)], available={1: sent}, **view)
    block = ShardBlock.decode(built.block)
    assert block.inbound == sent
    assert Summary.decode(built.result.summary).incoming[1] == recorded(sent)
    whole = make_executor(GENESIS)
    assert without_time(whole.execute(built.block, reference(**view), COINBASE, {})) == without_time(built.result), "it folds by itself"

    longer = {"inbound": inbound_of(s1=(*sent, *receipts(2, first=3)))}
    part = build(make_executor(GENESIS), available={1: sent}, **longer)
    with pytest.raises(InvalidBlock) as raised:
        make_executor(GENESIS).execute(part.block, reference(**longer), COINBASE, {})
    assert raised.value.reason is BlockReason.BAD_INBOUND
    for proven in ({1: sent}, None):
        result = make_executor(GENESIS).execute(part.block, reference(**longer), COINBASE, proven)
        assert without_time(result) == without_time(part.result)


def test_a_forged_receipt_is_refused(executor):
    sent = receipts(2)
    view = {"inbound": inbound_of(s1=sent)}
    built = build(executor, available={1: receipts(2, amount=6)}, **view)
    for proven in ({}, {1: sent}):
        with pytest.raises(InvalidBlock) as raised:
            make_executor(GENESIS).execute(built.block, reference(**view), COINBASE, proven)
        assert raised.value.reason is BlockReason.BAD_INBOUND


def test_inbound_receipts_over_the_byte_limit_are_deferred_to_later_blocks():
    genesis = make_genesis(block_bytes_max=65_536, inbound_bytes_max=65_536)
    sent = tuple(dataclasses.replace(receipt, data=bytes(4096)) for receipt in receipts(30))
    view = {"inbound": inbound_of(s1=sent)}
    built = build(make_executor(genesis), [transfer(genesis, 0, 0)], available={1: sent}, **view)
    assert len(built.block) <= 65_536
    assert len(built.result.transaction_hashes) == 1
    assert ShardBlock.decode(built.block).inbound == sent[: 65_536 // (4096 + 384)]
    assert make_executor(genesis).execute(built.block, reference(**view), COINBASE, {1: sent}).hash == built.result.hash


def test_outgoing_receipts_match_the_accumulator_and_are_pruned(executor):
    first = build(executor, [outbox_transfer(GENESIS, 0, nonce, value=10 + nonce) for nonce in range(3)])
    summary = Summary.decode(first.result.summary)
    assert executor.outgoing(1, 0, 10) is None, "not final"
    (block,) = executor.finalize(first.result.hash)
    assert block.sent == {1: (0, 3)}
    bundle = executor.outgoing(1, 0, 10)
    assert [receipt.amount for receipt in bundle.receipts] == [10, 11, 12]
    assert bundle.accumulator_after(GENESIS.parameters.receipt_form) == summary.outgoing[1].accumulator
    page = executor.outgoing(1, 1, 1)
    assert (page.first_nonce, len(page.receipts)) == (1, 1)
    executor.prune_outgoing(1, 2)
    assert executor.outgoing(1, 2, 9).receipts == bundle.receipts[2:]
    executor.prune_outgoing(1, 3)
    assert executor.outgoing(1, 2, 1) is None


def test_finalizing_a_block_prunes_competing_blocks_of_the_same_height(executor):
    winner, loser = build(executor, [transfer(GENESIS, 0, 0)]), build(executor, view=2)
    assert winner.result.hash != loser.result.hash
    executor.finalize(winner.result.hash)
    with pytest.raises(AssertionError, match="never replaced"):
        executor.finalize(loser.result.hash)
    assert executor.body(loser.result.hash) == loser.block
    for view in range(3, FORK_RETENTION_HEIGHTS + 5):
        executor.finalize(build(executor, view=view).result.hash)
    assert executor.body(loser.result.hash) is None
    assert executor.body(winner.result.hash) == winner.block


def test_truncation_removes_only_blocks_that_are_not_crosslinked(executor):
    hashes = [executor.latest.result.hash]
    for view in range(1, 4):
        hashes.append(build(executor, [transfer(GENESIS, 0, view - 1)]).result.hash)
        executor.finalize(hashes[-1])
    executor.set_finalized(1)
    undone = executor.truncate(hashes[1])
    assert [block.hash for block in undone] == [hashes[3], hashes[2]]
    assert executor.head().result.hash == hashes[1]
    assert executor.blocks(2, 1) == ()
    with pytest.raises(AssertionError, match="crosslinked"):
        executor.truncate(hashes[0])
    other = build(executor, view=9)
    assert [block.number for block in executor.finalize(other.result.hash)] == [2]


@pytest.mark.parametrize("kind", ["memory", "level"])
def test_restarted_executor_resumes_at_the_same_head(tmp_path, kind):
    database = LevelDatabase(tmp_path / "db") if kind == "level" else MemoryDatabase()
    executor = make_executor(GENESIS, database)
    built = build(executor, [transfer(GENESIS, 0, 0)])
    executor.finalize(built.result.hash)
    executor.set_finalized(1)
    pending = build(executor, [transfer(GENESIS, 0, 1)], view=2)
    head = executor.head()
    executor.close()
    database = LevelDatabase(tmp_path / "db") if kind == "level" else MemoryDatabase(database.copy())
    again = make_executor(GENESIS, database)
    assert again.head() == head
    assert (head.result, head.finalized_number) == (built.result, 1)
    assert again.result(pending.result.hash) == pending.result
    assert [block.hash for block in again.finalize(pending.result.hash)] == [pending.result.hash]
    again.close()


class CrashingDatabase(MemoryDatabase):
    """Records the disk contents that a crash after each batch would leave."""

    def __init__(self):
        super().__init__()
        self.crashes = []

    def write_batch(self, items, sync):
        super().write_batch(items, sync)
        self.crashes.append(self.copy())


def test_executor_recovers_from_a_crash_after_any_write():
    database = CrashingDatabase()
    executor = make_executor(GENESIS, database)
    steps = [executor.latest.result.hash]
    blocks = []
    for view in range(1, 4):
        blocks.append(build(executor, [transfer(GENESIS, 0, view - 1), outbox_transfer(GENESIS, 1, view - 1, 5)], view=view))
        executor.finalize(blocks[-1].result.hash)
        steps.append(blocks[-1].result.hash)
    executor.set_finalized(2)
    executor.truncate(steps[2])
    executor.finalize(steps[3])
    assert len(database.crashes) == 10
    for left in database.crashes:
        again = make_executor(GENESIS, MemoryDatabase(left))
        assert again.latest.result.hash in steps
        for block in blocks:
            again.execute(block.block, reference(), COINBASE, {})
        again.finalize(steps[3])
        assert again.latest.result.number == 3
        assert len(again.outgoing(1, 0, 9).receipts) == 3
        assert again.blocks(1, 3) == tuple(block.block for block in blocks)


def test_database_of_another_network_or_shard_is_refused():
    database = MemoryDatabase()
    make_executor(GENESIS, database)
    with pytest.raises(StartupRefused, match="another network"):
        make_executor(make_genesis(chain_id_base=1), database)
    with pytest.raises(StartupRefused, match="mixed up"):
        make_executor(GENESIS, database, shard=1)


def test_building_on_an_unexecuted_parent_is_rejected(executor):
    with pytest.raises(InvalidBlock) as raised:
        executor.build(b"\5" * 32, context(), (), ROOM_MS)
    assert raised.value.reason is BlockReason.WRONG_PARENT


def test_block_with_many_transactions_executes_correctly_when_senders_are_recovered_in_threads(executor):
    built = build(executor, [transfer(GENESIS, i, nonce) for i in range(4) for nonce in range(6)])
    other = make_executor(GENESIS)
    assert without_time(other.execute(built.block, reference(), COINBASE, {})) == without_time(built.result)
    assert len(built.result.transaction_hashes) == 24
    assert len(other.user_transactions(built.result.hash)) == 24
    other.close()
