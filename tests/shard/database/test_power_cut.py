"""After a power cut every store holds all that was written before the newest synced batch."""

import pytest
import trio

from node.core.effects import Persist
from node.driver.store import NodeStore
from primitives.errors import StartupRefused
from shard.database import LevelDatabase, MemoryDatabase
from shard.database.level import WRITE_BUFFER_BYTES
from tests.shard.database.power_cut import cut_power
from tests.shard.executor.support import make_executor, make_genesis

FULL_LOG = f"[(b'~', bytes({WRITE_BUFFER_BYTES + 1024 * 1024}))]"
"""A batch after which LevelDB begins a new log."""

BATCHES = f"""
import os, sys
from pathlib import Path
from shard.database import LevelDatabase
database = LevelDatabase(Path(sys.argv[1]))
database.write_batch([(b"below", b"1")], sync=False)
database.write_batch({FULL_LOG}, sync=False)
database.write_batch([(b"pointer", b"2")], sync=True)
database.write_batch([(b"later", b"3")], sync=False)
os._exit(0)
"""

SHARD = f"""
import os, sys
from pathlib import Path
from shard.database import LevelDatabase
from tests.shard.executor.support import build, make_executor, make_genesis, transfer
genesis, database = make_genesis(), LevelDatabase(Path(sys.argv[1]))
executor = make_executor(genesis, database)
built = build(executor, [transfer(genesis, 0, 0)])
database.write_batch({FULL_LOG}, sync=False)
executor.finalize(built.result.hash)
print(built.result.hash.hex())
sys.stdout.flush()
os._exit(0)
"""

NODE = f"""
import os, sys
from pathlib import Path
import trio
from node.core.effects import Persist
from node.driver.store import NodeStore
async def main():
    store = NodeStore.open(Path(sys.argv[1]), b"root")
    await store.write([Persist(b"below", b"1", durable=False)])
    await store.write([Persist(*item, durable=False) for item in {FULL_LOG}])
    await store.write([Persist(b"pointer", b"2")])
    os._exit(0)
trio.run(main)
"""


def test_a_synced_batch_makes_all_batches_before_it_durable(tmp_path):
    cut_power(BATCHES, tmp_path / "db")
    database = LevelDatabase(tmp_path / "db")
    assert (database.get(b"below"), database.get(b"pointer"), database.get(b"later")) == (b"1", b"2", None)
    database.close()


def test_finalized_shard_block_survives_a_power_cut(tmp_path):
    newest = cut_power(SHARD, tmp_path / "db").strip()
    executor = make_executor(make_genesis(), LevelDatabase(tmp_path / "db"))
    assert executor.latest.result.hash.hex() == newest
    assert executor.latest.result.number == 1
    assert executor.body(executor.latest.result.hash) is not None
    executor.close()


def test_missing_head_block_refuses_startup_with_a_remedy():
    database = MemoryDatabase()
    executor = make_executor(make_genesis(), database)
    database.write_batch([(b"R" + executor.latest.result.hash, None)], sync=False)
    with pytest.raises(StartupRefused, match="move the folder aside"):
        make_executor(make_genesis(), database)


def test_durable_write_also_protects_earlier_writes_from_a_power_cut(tmp_path):
    cut_power(NODE, tmp_path / "db")

    async def main():
        store = NodeStore.open(tmp_path / "db", b"root")
        assert (store.read(b"below"), store.read(b"pointer")) == (b"1", b"2")
        await store.write([Persist(b"more", b"3")])
        store.close()

    trio.run(main)
