"""Measures the disk growth of an idle network whose ring buffers are full (docs/reference/performance.md#disk).

Every shard block writes three words to the ring buffers of EIP-4788 and EIP-2935. In the full storage format, their trie nodes are most
of the growth, and get larger until the buffers are full, after 11 idle hours. A real node accepts no edit of these contracts. So a
simulated network, with the real executor and real signatures, starts with full buffers. The records that one node adds are written to
LevelDB, and compacted.
"""

from __future__ import annotations

import random
import tempfile
from collections.abc import Sequence
from contextlib import closing
from pathlib import Path
from typing import NamedTuple
from unittest.mock import patch

from benchmarks.statistics import Figure
from node.driver.compact_records import COMPACT_BLOCK_BYTES
from node.hosting.predeployed import PREDEPLOYED
from primitives.genesis import Genesis, GenesisAccount
from primitives.parameters import Committees, Parameters
from primitives.settings.retention import is_unlimited
from shard import system
from shard.contracts import BEACON_ROOTS, BLOCK_HASHES
from shard.database import Item, LevelDatabase, MemoryDatabase
from shard.database.level import TABLE_BLOCK_BYTES
from shard.engine.origin import HISTORY_SLOTS
from shard.executor.store.schema import STATE_TABLE
from shardnet.cluster.accounts.stored import PUBLIC
from shardnet.cluster.fork_options import fork_parameters
from shardnet.cluster.generation.storage import COMPACT
from shardnet.cluster.layout import Options
from shardnet.simulator.executors.reference import ReferenceDisk, ReferenceExecutor
from shardnet.simulator.world import GENESIS_TIME, World

NAME = "idle-disk"
ENGINE = "fast"
BLOCKS = 300
WARM_UP_BLOCKS = 3.5
"""Idle block times before the measurement. The first blocks come without a pause."""
IDLE_BASE_FEE_WEI = 7
"""The base fee at which empty blocks no longer lower it."""
EXPIRING_SHARD_TABLES = b"LW"
"""Tables of `shard.executor.store.schema` that hold only recent blocks."""
EXPIRING_NODE_TABLES = b"eby"
"""Tables of `node.core.records` that hold only recent blocks and votes."""


class Growth(NamedTuple):
    """Bytes per day by which the databases of a node grow, if it hosts all shards."""

    store: float
    """The node's own store, with the beacon chain and all certificates."""
    shards: float


def _full_ring_buffers() -> dict[bytes, dict[int, int]]:
    """Return the storage of both contracts, by address."""
    noise = random.Random(0)
    times = {time % HISTORY_SLOTS: time for time in range(GENESIS_TIME - HISTORY_SLOTS, GENESIS_TIME)}
    roots = {HISTORY_SLOTS + slot: noise.getrandbits(256) for slot in range(HISTORY_SLOTS)}
    hashes = {slot: noise.getrandbits(256) for slot in range(HISTORY_SLOTS)}
    return {BEACON_ROOTS: times | roots, BLOCK_HASHES: hashes}


def _aged_records(genesis: Genesis, shard: int) -> dict[bytes, bytes]:
    """Return the records of a new shard whose genesis state has full ring buffers, which no genesis file can request."""
    buffers = _full_ring_buffers()
    contracts = system.genesis_contracts(genesis.parameters, shard)
    aged = [each.model_copy(update={"storage": buffers.get(each.address, each.storage)}) for each in contracts]
    disk = ReferenceDisk(genesis, shard, ENGINE)
    with patch.object(system, "genesis_contracts", return_value=aged):
        disk.open()
    return disk.copy()


class _AgedDisk(ReferenceDisk):
    """A shard's database that starts with `records`. Their trie nodes stay outside it, because its scans sort all keys."""

    def __init__(self, genesis: Genesis, shard: int, records: dict[bytes, bytes], *, is_compact: bool) -> None:
        super().__init__(genesis, shard, ENGINE, is_compact)
        self._records = records
        self.write_batch([(key, value) for key, value in records.items() if not key.startswith(STATE_TABLE)], sync=True)

    def get(self, key: bytes) -> bytes | None:
        value = super().get(key)
        return self._records.get(key) if value is None and key.startswith(STATE_TABLE) else value


class _AgedWorld(World):
    """A simulated network with the accounts of `shardnet up`, and the state that a long idle time leaves."""

    def __init__(self, options: Options) -> None:
        parameters = Parameters(
            **fork_parameters(options.fork_options, GENESIS_TIME),
            shard_count=options.shards,
            block_time_ms=options.block_time_ms,
            idle_block_time_ms=options.idle_block_time_ms,
            epoch_length=options.epoch_length,
            committees=Committees(options.chosen_committees),
            base_fee_initial=IDLE_BASE_FEE_WEI,
        )
        self._records: dict[int, dict[bytes, bytes]] = {}
        self._is_compact = options.storage == COMPACT
        super().__init__(1, options.validators, options.shards, "none", signatures="bls", executors=ENGINE, parameters=parameters)
        # Only this node is measured.
        self.nodes[0].settings.is_compact = self._is_compact

    def _make_genesis(self, parameters: Parameters, key_seeds: Sequence[bytes]) -> Genesis:
        funded = [GenesisAccount(address=bytes.fromhex(address[2:]), balance=wei) for address, wei in PUBLIC.balances.items()]
        return super()._make_genesis(parameters, key_seeds).model_copy(update={"accounts": (*funded, *PREDEPLOYED)})

    def new_disk(self, shard: int, node: int = 0) -> ReferenceDisk:
        if shard not in self._records:
            self._records[shard] = _aged_records(self.genesis, shard)
        return _AgedDisk(self.genesis, shard, self._records[shard], is_compact=self._is_compact and node == 0)

    def idle(self, blocks: float) -> None:
        """Let `blocks` idle block times pass."""
        duration_ms = round(blocks * self.genesis.parameters.idle_block_time_ms)
        end_ms = self.now_ms + duration_ms
        self.at(end_ms, lambda: None)
        if not self.run_until(lambda: self.now_ms >= end_ms, duration_ms):
            raise AssertionError(self.checks.violations)


class _Additions:
    """The permanent records that a database gets from now on."""

    def __init__(self, database: MemoryDatabase, expiring: bytes) -> None:
        self._database = database
        self._expiring = expiring
        self._old_keys = set(database.copy())

    def bytes_on_disk(self, *, compresses: bool, block_bytes: int = TABLE_BLOCK_BYTES) -> int:
        """Return the size of the records in a compacted LevelDB."""
        records = self._database.copy().items()
        added: list[Item] = [(key, value) for key, value in records if key not in self._old_keys and key[0] not in self._expiring]
        with tempfile.TemporaryDirectory(prefix="shardnet-bench-") as folder:
            with closing(LevelDatabase(Path(folder), compresses=compresses, block_bytes=block_bytes)) as database:
                database.write_batch(added, sync=False)
                database.reclaim()
                database.await_reclaim()
            return sum(table.stat().st_size for table in Path(folder).glob("*.ldb"))


def measure_growth(options: Options, blocks: int) -> Growth:
    """Return one node's growth, measured over `blocks` idle block times. With `keep`, it is the growth between two rounds of pruning."""
    world = _AgedWorld(options)
    world.idle(WARM_UP_BLOCKS)
    node = world.nodes[0]
    prunes = not is_unlimited(options.keep)
    store = _Additions(node.store.database, EXPIRING_NODE_TABLES)
    shards = []
    for executor in node.executors.values():
        assert isinstance(executor, ReferenceExecutor)
        assert isinstance(executor.store.database, MemoryDatabase)
        if prunes:
            executor.store.stamps.switch_on()
        shards.append(_Additions(executor.store.database, EXPIRING_SHARD_TABLES))
    world.idle(blocks)
    days = blocks * options.idle_block_time_ms / 86_400_000
    store_bytes = store.bytes_on_disk(compresses=True, block_bytes=COMPACT_BLOCK_BYTES if options.storage == COMPACT else TABLE_BLOCK_BYTES)
    return Growth(store_bytes / days, sum(shard.bytes_on_disk(compresses=not prunes) for shard in shards) / days)


def measure_idle_disk() -> list[Figure]:
    """Measure the daily disk growth of an idle default network, in both storage formats."""
    label = "databases of an idle default network, without keep"
    cases = {label: Options(), f"{label}, with compact storage": Options(storage=COMPACT)}
    return [Figure(NAME, name, each.nodes * sum(measure_growth(each, BLOCKS)) / 1e6, "MB per day") for name, each in cases.items()]
