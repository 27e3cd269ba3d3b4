"""A sequencer's chain never promises a block that the shard could not verify, and resumes from its ledger after a restart."""

import threading
from contextlib import asynccontextmanager, suppress

import pytest
import trio
import trio.testing

from node.executors.inline import InlineExecutor
from node.executors.requests.calls import Call, EstimateGas
from node.executors.requests.reads import Account
from primitives.errors import InvalidTransaction
from primitives.receipts import CrossShardReceipt, ReceiptKind
from primitives.rules import VERSIONS
from shard.database import MemoryDatabase
from shard.engines import ROLLUP_ENGINE, make_engine
from shard.rollup.rules import BASE_FEE_INITIAL, CONTRACT, REFUNDING_CHAIN_ID_MIN, ROLLUP, PostedBlock
from shard.transactions.rlp import creation_address
from shard.views import CallRequest
from shardnet.apps.rollup.admission import BATCH_GAS, TRANSACTION_BYTES_MAX
from shardnet.apps.rollup.backend import RollupReads
from shardnet.apps.rollup.chain import RollupChain
from shardnet.apps.rollup.ledger import Ledger
from shardnet.dev.output.engine import RecordingEngine
from tests.shard.engine.support import COINBASE, address
from tests.shardnet.apps.rollup.lab import CHAIN_ID, GAS, Lab
from tests.waiting import HANG_TIMEOUT_SECONDS

COIN = 10**18
DEPOSITS = (CrossShardReceipt(CONTRACT, ROLLUP, 0, 0, address(0), address(0), 5 * COIN, 0, 0, bytes(20), b""),)
NOW = 1_700_000_000
CODE_BYTES = 24_000


@asynccontextmanager
async def opened(database, has_fee_floor=False, chain_id=CHAIN_ID):
    ledger = Ledger(database, chain_id, GAS, has_fee_floor=has_fee_floor)
    executor = InlineExecutor(ledger.genesis, ROLLUP, database, engine=ROLLUP_ENGINE)
    chain = RollupChain(ledger, executor, COINBASE, lambda event: None, lambda: NOW)
    chain.deposits = DEPOSITS
    async with trio.open_nursery() as nursery:
        await chain.open((await executor.start(nursery)).result)
        try:
            yield chain, ledger, executor
        finally:
            await executor.stop()


def large(i):
    """Return init code of a large contract whose code stops immediately."""
    return bytes([0x60, i, 0x61]) + (CODE_BYTES - 1).to_bytes(2, "big") + b"\x53\x61" + CODE_BYTES.to_bytes(2, "big") + b"\x5f\xf3"


def touching(targets):
    """Return init code that calls each of `targets`."""
    return b"".join(b"\x5f\x5f\x5f\x5f\x5f\x73" + target + b"\x5a\xf1\x50" for target in targets) + b"\x00"


async def test_transaction_that_reads_too_much_state_is_refused_without_blocking_others():
    sign = Lab.__new__(Lab)
    sign.nonces = {}
    async with opened(MemoryDatabase()) as (chain, ledger, executor):
        assert await chain.make_block()
        for i in range(1, 5):
            await chain.submit(sign.transaction(0, None, data=large(i), gas=200_000))
        while await chain.make_block():
            pass
        targets = [creation_address(address(0), nonce) for nonce in range(4)]
        before = chain.heads.latest.number
        with pytest.raises(InvalidTransaction, match="reads over"):
            await chain.submit(sign.transaction(0, None, data=touching(targets), gas=200_000))
        request = CallRequest(address(0), None, None, b"", b"", touching(targets))
        with pytest.raises(InvalidTransaction, match="reads over"):
            await RollupReads(chain, executor).request(EstimateGas("latest", request))
        sign.nonces[0] -= 1
        await chain.submit(sign.transaction(0, None, data=touching(targets[:3]), gas=200_000))
        await chain.submit(sign.transaction(0, address(1), COIN))
        assert await chain.make_block()
        assert ledger.head == before + 1

        # This one reads too much only if it has a gas price, which a trial lacks.
        sly = bytes.fromhex("3a600557005b") + touching(targets)
        for attempt in range(2):
            sign.nonces[0] = 5
            dropped = await chain.submit(sign.transaction(0, None, data=sly, gas=200_000, tip=10**8))
            plain = await chain.submit(sign.transaction(1, address(9), 1))
            assert await chain.make_block()
            assert chain.latest.transaction_hashes == (plain,)
            # The second time, it is not even tried while others wait.
            assert (chain.pool.why_dropped(dropped) is None) == bool(attempt)


async def test_queued_gas_estimates_do_not_block_transaction_submission():
    sign, released = Lab.__new__(Lab), threading.Event()
    sign.nonces = {}
    async with opened(MemoryDatabase()) as (chain, ledger, _), trio.open_nursery() as nursery:
        assert await chain.make_block()
        ledger.reads_too_much = lambda *_: not released.wait(HANG_TIMEOUT_SECONDS)
        for _ in range(10):
            nursery.start_soon(chain.require_fit, CallRequest(address(1), None, None, b"", b"", b""), 100)
        await trio.testing.wait_all_tasks_blocked()
        await chain.submit(raw := sign.transaction(0, address(9), gas=100_000))
        released.set()
        assert ledger.accepted() == [raw]
        assert await chain.make_block()
        await chain.prune()
        assert ledger.accepted() == []


async def test_transaction_stays_pooled_while_its_fee_is_below_the_posting_cost():
    sign = Lab.__new__(Lab)
    sign.nonces = {}
    async with opened(MemoryDatabase()) as (chain, _, _):
        assert await chain.make_block()
        await chain.submit(sign.transaction(0, address(9), data=bytes(5000), gas=100_000))
        chain.posting_price = 10**9
        assert not await chain.make_block()
        assert chain.heads.next_base_fee + chain.heads.tip_min >= chain.posting_price
        chain.posting_price = 10**8
        assert await chain.make_block()


async def test_transaction_must_pay_for_a_whole_batch_when_there_is_no_subsidy():
    sign = Lab.__new__(Lab)
    sign.nonces = {}
    async with opened(MemoryDatabase()) as (chain, _, _):
        assert await chain.make_block()
        chain.posting_price, chain.batch_gas = 10**9, BATCH_GAS
        raw = sign.transaction(0, address(9), tip=10**9)
        with pytest.raises(InvalidTransaction, match="underpriced"):
            await chain.submit(raw)
        assert 21_000 * (chain.heads.next_base_fee + chain.heads.tip_min) > (BATCH_GAS + 16 * len(raw)) * 10**9
        await chain.submit(raw, was_accepted=True)
        assert not await chain.make_block()
        chain.batch_gas = 0
        assert await chain.make_block()


async def test_largest_accepted_transaction_fits_in_a_block():
    sign = Lab.__new__(Lab)
    async with opened(MemoryDatabase()) as (chain, _, _):
        assert await chain.make_block()
        for size in range(TRANSACTION_BYTES_MAX - 100, 0, -1):
            sign.nonces = {}
            with suppress(InvalidTransaction):
                await chain.submit(raw := sign.transaction(0, address(9), data=bytes(size), gas=250_000))
                break
        assert len(raw) >= TRANSACTION_BYTES_MAX - 1
        assert await chain.make_block()


def returning(code):
    """Init code of a contract with this short code."""
    return bytes([0x60, len(code), 0x80, 0x60, 9, 0x5F, 0x39, 0x5F, 0xF3]) + code


async def test_inbound_call_that_reads_too_much_state_does_not_block_later_deposits():
    sign = Lab.__new__(Lab)
    sign.nonces = {}
    async with opened(MemoryDatabase()) as (chain, ledger, executor):
        assert await chain.make_block()
        targets = [creation_address(address(0), nonce) for nonce in range(4)]
        calls = [[target] for target in targets] + [targets]
        for init in [*map(large, range(1, 5)), *(returning(touching(each)) for each in calls)]:
            await chain.submit(sign.transaction(0, None, data=init, gas=200_000))
        while await chain.make_block():
            pass
        before = ledger.head
        callers = [creation_address(address(0), nonce) for nonce in range(4, 9)]
        chain.deposits += tuple(
            CrossShardReceipt(CONTRACT, ROLLUP, nonce, 2, address(1), to, 0, 40_000, COIN, address(1), b"")
            for nonce, to in enumerate(callers, 1)
        )
        chain.deposits += (CrossShardReceipt(CONTRACT, ROLLUP, 6, 0, address(2), address(2), COIN, 0, 0, bytes(20), b""),)
        while await chain.make_block():
            pass
        assert ledger.head > before + 1
        assert ledger.entry(ledger.head).output.taken == 7
        assert int.from_bytes((await executor.request(Account("latest", address(2)))).balance, "big") == COIN
        # the one that reads all of them has failed, and its coins go back to the shard
        assert [(each.to, each.amount) for each in ledger.withdrawals(0, 9)] == [(address(1), COIN)]


async def test_pending_call_sees_pooled_transactions_and_the_current_time():
    sign = Lab.__new__(Lab)
    sign.nonces = {}
    async with opened(MemoryDatabase()) as (chain, _, executor):
        assert await chain.make_block()
        later = chain.latest.timestamp + 3000
        chain.now = lambda: later
        code = bytes.fromhex("435f52" + "42602052" + "600140604052" + "60605ff3")  # returns the number, the time and the hash of block 1
        await chain.submit(sign.transaction(0, None, data=returning(code), gas=200_000))
        reads, request = RollupReads(chain, executor), CallRequest(address(1), creation_address(address(0), 0), None, b"", b"", b"")
        outcome = await reads.request(Call("latest", request, reads.next_block()))
        assert outcome.output == (2).to_bytes(32, "big") + later.to_bytes(32, "big") + chain.latest.hash


async def test_sequencer_produces_no_empty_block_until_the_next_block_is_due():
    async with opened(MemoryDatabase()) as (chain, ledger, _):
        assert await chain.make_block()
        assert not await chain.make_block()
        chain.is_due = True
        assert await chain.make_block()
        assert not await chain.make_block()
        assert ledger.head == 2


async def test_restart_replays_ledger_blocks_that_the_executor_lacks():
    database = MemoryDatabase()
    async with opened(database) as (chain, _, _):
        assert await chain.make_block()
        latest = chain.heads.latest
    state = MemoryDatabase({key: value for key, value in database.copy().items() if key[:1] in b"Yys"})
    async with opened(state) as (chain, _, executor):
        assert chain.heads.latest == latest
        account = await executor.request(Account("latest", address(0)))
        assert int.from_bytes(account.balance, "big") == 5 * COIN
        assert not await chain.make_block()


async def test_block_production_pauses_at_the_limit_of_unposted_blocks(monkeypatch):
    """Each transaction reserves a whole block's gas. A deposit queued behind them all would be posted too late and stop the sequencer."""
    monkeypatch.setattr("shardnet.apps.rollup.chain.UNPOSTED_MAX", 3)
    sign = Lab.__new__(Lab)
    sign.nonces = {}
    async with opened(MemoryDatabase()) as (chain, ledger, _):
        assert await chain.make_block()
        for _ in range(5):
            await chain.submit(sign.transaction(0, address(9), 1, gas=GAS))
        while await chain.make_block():
            pass
        assert ledger.head == 3
        chain.deposits += (CrossShardReceipt(CONTRACT, ROLLUP, 1, 0, address(2), address(2), COIN, 0, 0, bytes(20), b""),)
        assert await chain.make_block()
        assert chain.taken == 2
        chain.posted = ledger.head
        while await chain.make_block():
            pass
        assert ledger.head == 7


async def test_sequencer_continues_from_valid_blocks_posted_by_another_account():
    """Such blocks may have their parent's timestamp, or one in the future."""
    database, later = MemoryDatabase(), NOW + 3600
    ledger = Ledger(database, CHAIN_ID, GAS)
    for timestamp, deposits in ((0, ()), (later, DEPOSITS), (later, ())):
        assert ledger.add(PostedBlock(timestamp, bytes(20), deposits, ()))
    async with opened(database) as (chain, ledger, _):
        chain.is_due = True
        assert await chain.make_block()
        assert chain.heads.latest.number == ledger.head == 4


NETWORK_ENGINES = {
    "node": lambda parameters, shard, reader, _: make_engine("fast", parameters, shard, reader),
    "dev": lambda parameters, shard, reader, _: RecordingEngine(parameters, shard, reader, lambda records: None),
}


@pytest.mark.parametrize("engine", NETWORK_ENGINES)
@pytest.mark.parametrize("version", [2, 3])
async def test_rules_version_3_applies_a_base_fee_floor_to_rollup_blocks_and_challenges(version, engine):
    has_floor = VERSIONS[version].has_rollup_fee_floor
    async with opened(MemoryDatabase(), has_floor) as (chain, _, _):
        assert await chain.make_block()
        assert chain.heads.base_fee == {2: 218_750_000, 3: BASE_FEE_INITIAL}[version]
        assert (chain.heads.next_base_fee == BASE_FEE_INITIAL) == has_floor
    lab = Lab(engine=NETWORK_ENGINES[engine], rules_version=version)
    lab.deposit(0, COIN)
    assert lab.post(lab.block(deposits=lab.queue)).status == 1
    assert lab.challenge(0, 0).status == 0
    assert lab.post(lab.block(), lie_at=0).status == lab.challenge(1, 0).status == 1


async def test_executor_and_ledger_agree_on_the_refund_of_a_call_to_a_missing_contract():
    call = CrossShardReceipt(CONTRACT, ROLLUP, 0, ReceiptKind.CALL, address(0), b"\xa1" * 20, COIN, 50_000, 10**14, address(0), b"buy")
    async with opened(MemoryDatabase(), chain_id=REFUNDING_CHAIN_ID_MIN) as (chain, ledger, _):
        chain.deposits = (call,)
        assert await chain.make_block()
        assert chain.latest.header == ledger.entry(1).header
        [refund] = ledger.withdrawals(0, 2)
        assert COIN < refund.amount < COIN + call.fee
