"""Measures log and receipt queries on a chain of 100,000 blocks, written to LevelDB by the real block store."""

from __future__ import annotations

import gc
import tempfile
import time
import timeit
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from pathlib import Path

import trio

from benchmarks.parameters import new_network_parameters
from benchmarks.statistics import Figure, percentile
from node.rpc.render import render_logs, render_receipts
from primitives.genesis import Genesis, GenesisValidator
from primitives.hashing import keccak256
from primitives.headers import ShardHeader
from primitives.receipts import empty_summary
from shard.database import LevelDatabase
from shard.engine.encoding import bloom_of
from shard.engine.reference import ReferenceEngine
from shard.executor.executor import ShardExecutor
from shard.executor.queries.reads import ShardReader
from shard.executor.store.schema import StateReader, StoredBlock, StoredTransaction
from shard.results import BlockResult
from shard.rollup.replay import replay
from shard.views import Log, LogFilter, big

NAME = "logs"
BLOCKS = 100_000
HITS = 1_000
BLOCKS_PER_BATCH = 500
TOKEN = b"\x70" * 20
OTHERS = 50
TOPIC = keccak256(b"Transfer(address,address,uint256)")
LOGS_MS_MAX = 150.0
RECEIPTS_MS_MAX = 10.0
RECEIPTS = 15
RUNS = 20


def _account(number: int) -> bytes:
    return keccak256(b"account %d" % number)[12:]


def _transaction(height: int, token: bytes) -> StoredTransaction:
    topics = (TOPIC, _account(height).rjust(32, b"\0"), _account(height + 1).rjust(32, b"\0"))
    log = Log(token, topics, height.to_bytes(32, "big"))
    return StoredTransaction(
        raw=bytes(170),
        hash=keccak256(b"transaction %d" % height),
        sender=_account(height),
        to=token,
        status=1,
        gas_used=50_000,
        cumulative_gas_used=50_000,
        effective_gas_price=big(10**9),
        contract_address=None,
        first_log=0,
        logs=(log,),
        logs_bloom=bloom_of([log]),
    )


def make_chain(path: Path, blocks: int, hits: int) -> ShardReader:
    """Create a chain with one token transfer per block. `hits` evenly spaced transfers use `TOKEN`."""
    parameters = new_network_parameters()
    validator = GenesisValidator(public_key=b"\1" * 48, proof_of_possession=b"\2" * 96, stake=1, fee_address=bytes(20))
    genesis = Genesis(parameters=parameters, timestamp=1, seed=bytes(32), validators=(validator,))
    database = LevelDatabase(path)
    executor = ShardExecutor(database, genesis, 0, ReferenceEngine(parameters, 0, StateReader(database), replay), time.monotonic)
    parent = ShardHeader.decode(executor.latest.result.header)
    summary = empty_summary(parameters.shard_count).encode()
    made: list[StoredBlock] = []
    for height in range(1, blocks + 1):
        is_hit = height % (blocks // hits) == 0
        transaction = _transaction(height, TOKEN if is_hit else _account(height % OTHERS))
        header = replace(
            parent, parent_hash=parent.hash(), number=height, timestamp=height + 1, logs_bloom=transaction.logs_bloom, gas_used=50_000
        )
        result = BlockResult(
            hash=header.hash(),
            parent=header.parent_hash,
            number=height,
            timestamp=header.timestamp,
            header=header.encode(),
            summary=summary,
            gas_used=50_000,
            base_fee=big(header.base_fee_per_gas),
            next_base_fee=big(header.base_fee_per_gas),
            transaction_hashes=(transaction.hash,),
            senders={},
            execution_ms=1,
            supply=b"",
        )
        block = StoredBlock(result, 0, {}, 700)
        executor.store.put_block(block, bytes(700), (transaction,), (), {})
        made.append(block)
        if len(made) == BLOCKS_PER_BATCH or height == blocks:
            executor.store.make_canonical(made)
            executor.chain.latest = made[-1]
            made = []
        parent = header
    return ShardReader(executor)


def _median(work: Callable[[], object]) -> float:
    return percentile(timeit.repeat(work, setup=gc.enable, timer=time.monotonic, repeat=RUNS, number=1), 0.5)


def measure_logs() -> list[Figure]:
    """Time log queries over the whole chain and single receipt lookups, including JSON rendering."""
    with tempfile.TemporaryDirectory(prefix="shardnet-bench-") as folder:
        started = time.monotonic()
        reader = make_chain(Path(folder) / "shard", BLOCKS, HITS)
        built = time.monotonic() - started
        last = BLOCKS
        filters = {
            "one address": LogFilter(1, last, addresses=(TOKEN,)),
            "address and topic": LogFilter(1, last, addresses=(TOKEN,), topics=((TOPIC,),)),
            "one account's transfers": LogFilter(1, last, topics=((TOPIC,), (_account(77).rjust(32, b"\0"),))),
        }

        def logs(log_filter: LogFilter) -> None:
            trio.run(render_logs, reader.logs(log_filter, lambda: None))

        names = [keccak256(b"transaction %d" % height) for height in range(1, BLOCKS, BLOCKS // RECEIPTS)][:RECEIPTS]

        def receipts() -> None:
            found = [receipt for receipt in map(reader.receipt, names) if receipt is not None]
            assert len(found) == RECEIPTS
            trio.run(render_receipts, found)

        assert len(reader.logs(filters["one address"], lambda: None)) == HITS
        figures = [
            Figure(NAME, f"eth_getLogs over {BLOCKS:,} blocks, {name}", 1000 * _median(partial(logs, log_filter)), "ms", LOGS_MS_MAX)
            for name, log_filter in filters.items()
        ]
        figures.append(Figure(NAME, f"{RECEIPTS} receipts", 1000 * _median(receipts), "ms", RECEIPTS_MS_MAX))
        size = sum(file.stat().st_size for file in Path(folder).rglob("*") if file.is_file())
        figures.append(Figure(NAME, "making the chain, a block", 1000 * built / BLOCKS, "ms"))
        return [*figures, Figure(NAME, "its database", size / 1e6, "MB")]
