"""A shard that 0.10.0 stored without pages gives the same results as a twin with pages, also after new blocks, a rollback and pruning."""

import subprocess
import sys

import msgspec
import pytest

from primitives.settings.retention import Retention
from shard.database import MemoryDatabase
from shard.executor.store import schema
from shard.pruning.pruner import Pruner
from tests.released.history import ROOT, extract_source
from tests.released.shard_history import CREDITS, FINAL, GENESIS, SENT, build_next, mine
from tests.shard.executor.support import make_executor


@pytest.fixture(scope="module")
def records(tmp_path_factory):
    source = extract_source("31c5f48", tmp_path_factory.mktemp("release"))
    command = [sys.executable, "-P", "-m", "tests.released.shard_history"]
    done = subprocess.run(command, env={"PYTHONPATH": f"{source}:{ROOT}"}, stdout=subprocess.PIPE, check=True)
    return msgspec.msgpack.decode(done.stdout)


@pytest.fixture
def twins(records):
    return make_executor(GENESIS, MemoryDatabase(records)), mine()


def count(executor, table):
    return sum(key.startswith(table) for key in executor.store.database.copy())


def version(executor):
    return executor.store.genesis(GENESIS, 0).version


def results(executor):
    store = executor.store
    found = [executor.outgoing(1, nonce, 1) for nonce in range((FINAL + 2) * SENT)]
    found += [executor.outgoing(1, nonce, 64) for nonce in range(0, (FINAL + 2) * SENT, 23)]
    for height in range(max(1, store.begins), executor.latest.result.number + 1):
        block_hash = store.canonical(height)
        transactions = list(store.transactions(block_hash))
        assert len(transactions) == CREDITS + SENT
        assert dict(store.transactions_at(block_hash, range(1, 200, 3))) == dict(list(enumerate(transactions))[1::3])
        found += [transactions, [store.locate_outgoing(sent.id) for sent in store.block_outgoing(block_hash)]]
    return found


def test_opening_and_reading_keep_the_old_format(twins, records):
    old, new = twins
    assert count(old, b"T") == (FINAL + 1) * (CREDITS + SENT)
    assert results(old) == results(new)
    assert old.store.database.copy() == records
    assert version(old) in schema.SUCCESSORS


@pytest.mark.parametrize("is_executed_again", [False, True])
def test_block_that_the_release_only_executed_becomes_canonical(twins, is_executed_again):
    old, new = twins
    block_hash = build_next(new)
    if is_executed_again:
        assert build_next(old) == block_hash
    for executor in twins:
        executor.finalize(block_hash)
    assert results(make_executor(GENESIS, old.store.database)) == results(new)
    assert version(old) == schema.STORE_VERSION


def test_rollback_removes_single_receipts_and_pages(twins):
    for executor in twins:
        executor.finalize(build_next(executor))
        executor.truncate(executor.store.canonical(1))
    old, new = twins
    assert results(old) == results(new)
    assert (count(old, b"C"), count(old, b"Q"), count(new, b"Q")) == (SENT, 0, 2)


def test_pruning_removes_single_records_and_pages(twins):
    for executor in twins:
        for _ in range(2):
            executor.finalize(build_next(executor))
        executor.set_finalized(FINAL + 2)
        executor.prune_outgoing(1, (FINAL + 1) * SENT)
        assert Pruner(executor).step(Retention(0, 1), budget_ms=10**6).begins == FINAL + 2
        assert [count(executor, table) for table in (b"T", b"O", b"C", b"Q", b"P")] == [3, 1, 0, 2, SENT]
    assert results(twins[0]) == results(twins[1])
