"""A read of one user's data decodes about as much in busy blocks as in quiet ones, and the cache of block summaries stays correct."""

import gc
import tracemalloc
from functools import partial
from types import SimpleNamespace

import msgspec
import pytest

from shard.engine.fast import FastEngine
from shard.executor.queries import reads
from shard.executor.queries.call_simulation import CallSimulator
from shard.executor.queries.history import AccountHistory
from shard.executor.queries.reads import ShardReader
from shard.executor.store import index, log_search, pages, store, summaries
from shard.executor.store.summaries import BlockSummaries
from shard.views import LogFilter, big
from tests.shard.executor import support
from tests.shard.executor.support import GWEI, address, build, make_executor, make_genesis, outbox_transfer, transfer

GENESIS = make_genesis()
CROWD = 40
EVENT = bytes.fromhex("3360aa5f5fa2")
"""Init code that emits a log with a common first topic, and the sender as the second."""
TOPIC = b"\xaa".rjust(32, b"\0")
OWN = ((TOPIC,), (address(1).rjust(32, b"\0"),))


def no_meter():
    """Never interrupt."""


def emit(sender, nonce):
    return transfer(GENESIS, sender, nonce, b"", 0, 100_000, EVENT, tip=GWEI + nonce)


@pytest.fixture(scope="module")
def chain():
    """Three blocks. In each, one user sends an event and a cross-shard transfer, among many of others. Block 4 is empty."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(support, "ENGINE", FastEngine)
        executor = make_executor(GENESIS)
    for height in range(3):
        nonces = range(height * CROWD, (height + 1) * CROWD)
        own = [emit(1, 2 * height), outbox_transfer(GENESIS, 1, 2 * height + 1, 5)]
        crowd = [emit(0, nonce) for nonce in nonces] + [outbox_transfer(GENESIS, 2, nonce, 5) for nonce in nonces]
        built = build(executor, crowd + own, view=height + 1)
        assert len(built.result.transaction_hashes) == 2 * CROWD + 2
        executor.finalize(built.result.hash)
    executor.finalize(build(executor, view=4).result.hash)
    executor = make_executor(GENESIS, executor.store.database)
    reader = ShardReader(executor)
    sent = reader.outline(2).transaction_hashes[-1]
    return SimpleNamespace(
        store=executor.store,
        reader=reader,
        fees=CallSimulator(executor, reader).fee_history,
        history=AccountHistory(executor, reader, None),
        sent=sent,
        message=reader.outgoing_of(sent)[0].id,
        created=reader.receipt(reader.outline(2).transaction_hashes[-2]).contract_address,
    )


@pytest.fixture
def decoded(monkeypatch):
    """The number of items in each record or index entry that is decoded."""
    counts = []
    sizes = {
        (pages, "_transaction"): lambda _: 1,
        (pages, "_page"): len,
        (store, "_block"): lambda block: len(block.result.transaction_hashes),
        (store, "_outgoing_list"): len,
        (index, "unpack"): len,
        (log_search, "unpack"): len,
    }

    def counted(decode, size, data):
        found = decode(data)
        counts.append(size(found))
        return found

    for (module, name), size in sizes.items():
        monkeypatch.setattr(module, name, partial(counted, getattr(module, name), size))
    return counts


READS = {
    "receipt": lambda it: it.reader.receipt(it.sent),
    "transaction by position": lambda it: it.reader.transaction_at(2, 7),
    "page of receipts": lambda it: it.reader.receipts_at(2, 5, 10),
    "header": lambda it: it.reader.header(2),
    "account": lambda it: it.reader.account(2, address(1)),
    "fee history": lambda it: it.fees(4, 4, (25.0, 75.0), no_meter),
    "logs of a short range": lambda it: it.reader.logs(LogFilter(1, 4, topics=OWN), no_meter),
    "logs by block hash": lambda it: it.reader.logs(LogFilter(block_hash=it.store.canonical(2), topics=OWN), no_meter),
    "messages of a transaction": lambda it: it.reader.outgoing_of(it.sent),
    "message": lambda it: it.reader.outgoing_receipt(it.message),
    "history of an address": lambda it: it.history.search(address(1), 9, 25, no_meter, before=True).receipts,
    "transaction by nonce": lambda it: it.history.sent_by(address(1), 3, no_meter),
}


@pytest.mark.parametrize("read", READS.values(), ids=READS.keys())
def test_repeated_read_decodes_nothing_of_other_transactions(chain, decoded, read):
    chain.store.summaries = BlockSummaries(chain.store)
    first = read(chain)
    decoded.clear()
    assert first
    assert read(chain) == first
    assert sum(decoded) < CROWD / 2


@pytest.mark.parametrize("blocks_max", [0, reads.UNINDEXED_BLOCKS_MAX])
def test_search_for_one_senders_logs_unpacks_only_that_senders_index_entries(chain, decoded, monkeypatch, blocks_max):
    every = chain.reader.logs(LogFilter(1, 4), no_meter)
    monkeypatch.setattr(reads, "UNINDEXED_BLOCKS_MAX", blocks_max)
    decoded.clear()
    found = chain.reader.logs(LogFilter(1, 4, topics=OWN), no_meter)
    assert sum(decoded) < CROWD / 2
    assert list(found) == [log for log in every if log.topics == (TOPIC, OWN[1][0])]
    assert len(found) == 3
    assert list(chain.reader.logs(LogFilter(1, 4, topics=((TOPIC,),)), no_meter)) == [log for log in every if log.topics[0] == TOPIC]


def test_tip_at_a_percentile_is_that_of_the_transaction_which_reaches_it(chain):
    receipts = chain.reader.block_receipts(2)
    base_fee = int.from_bytes(receipts[0].transaction.base_fee)
    by_gas = sorted(int.from_bytes(each.effective_gas_price) - base_fee for each in receipts for _ in range(0, each.gas_used, 100))
    (block,) = chain.fees(1, 2, (0.0, 30.0, 95.0, 100.0), no_meter)
    assert block.rewards == tuple(big(by_gas[int((len(by_gas) - 1) * share)]) for share in (0, 0.3, 0.95, 1))


def test_record_that_is_replaced_during_a_read_is_not_cached(chain):
    old = chain.store.block(chain.store.canonical(2))
    new = msgspec.structs.replace(old, size=old.size + 1)
    stored = [old]

    def read_and_replace(block_hash):
        found, stored[0] = stored[0], new
        if found is old:
            cache.on_replaced(block_hash)
        return found

    cache = BlockSummaries(SimpleNamespace(block=read_and_replace))
    assert [cache.brief(old.result.hash).size for _ in range(2)] == [old.size, new.size]


@pytest.mark.parametrize("kind", ["brief", "tips", "outgoing"])
def test_summaries_stay_within_their_memory_and_count_evictions(chain, monkeypatch, kind):
    monkeypatch.setattr(summaries, "SUMMARIES_BYTES_MAX", 200_000)
    real = chain.store.canonical(2)
    block = chain.store.block(real)
    same_block_everywhere = SimpleNamespace(
        block=lambda _: chain.store.block(real),
        transactions=lambda _: chain.store.transactions(real),
        block_outgoing=lambda _: chain.store.block_outgoing(real),
    )
    cache = BlockSummaries(same_block_everywhere)
    tracemalloc.start()
    try:
        for number in range(150):
            name = number.to_bytes(32)
            other = msgspec.structs.replace(block, result=msgspec.structs.replace(block.result, hash=name))
            getattr(cache, kind)(other if kind == "tips" else name)
        gc.collect()
        held = tracemalloc.get_traced_memory()[0]
    finally:
        tracemalloc.stop()
    assert 70_000 < held <= 200_000
    assert (cache.take_evictions() > 0, cache.take_evictions()) == (True, 0)
