"""The background compaction that returns the space of deleted keys."""

import random
import threading
from contextlib import closing

import pytest

from node.driver.write_count import CountingDatabase
from primitives.errors import StorageFailed
from shard.database import LevelDatabase
from tests.shard.database.power_cut import cut_power

COMPACTING = """
import os, sys, time
from pathlib import Path
from shard.database import LevelDatabase
path = Path(sys.argv[1])
database = LevelDatabase(path)
database.write_batch([(b"before", b"1")], sync=False)
database.reclaim()
while len(list(path.glob("*.log"))) < 2:
    time.sleep(0.001)
database.write_batch([(b"during", b"2")], sync=False)
os._exit(0)
"""


def table_bytes(path):
    return sum(file.stat().st_size for file in path.iterdir() if file.suffix in (".ldb", ".log"))


@pytest.fixture
def database(tmp_path):
    database = LevelDatabase(tmp_path)
    yield database
    database.close()


def test_compression_can_be_switched_off_and_on_again(tmp_path):
    items, sizes = [], []
    for number, compresses in enumerate((True, False, True)):
        database = LevelDatabase(tmp_path, compresses=compresses)
        assert list(database.iterate(b"", b"\xff")) == items
        items = [(bytes([key]), bytes([number]) * 10_000) for key in range(100)]
        database.write_batch(items, sync=True)
        database.reclaim()
        database.await_reclaim()
        database.close()
        sizes.append(table_bytes(tmp_path))
    assert sizes[1] > 1_000_000 > 5 * max(sizes[0], sizes[2])


def test_growing_database_has_a_larger_write_buffer_and_opens_with_the_smaller_one(tmp_path):
    items = [(bytes([key]), bytes([key]) * 2**20) for key in range(12)]
    database = LevelDatabase(tmp_path, grows=True)
    for item in items:
        database.write_batch([item], sync=True)
    database.close()
    assert not list(tmp_path.glob("*.ldb"))
    database = LevelDatabase(tmp_path)
    assert list(database.iterate(b"", b"\xff")) == items
    database.close()


@pytest.mark.parametrize(("is_pruned", "files"), [(True, 3), (False, 1)])
def test_store_that_keeps_its_history_has_larger_and_so_fewer_table_files(tmp_path, is_pruned, files):
    rng = random.Random(0)
    with closing(CountingDatabase(tmp_path / "node", "", bytes(32), is_pruned=is_pruned)) as database:
        for _ in range(2):  # The second table overlaps the first, so the compaction must rewrite both.
            database.write_batch([(bytes([key]), rng.randbytes(2**16)) for key in range(80)], sync=False)
            database.reclaim()
            database.await_reclaim()
    assert len(list(tmp_path.glob("node/*.ldb"))) == files


def test_compaction_frees_space_of_deleted_keys_while_writes_continue(database, tmp_path, monkeypatch):
    monkeypatch.setattr("shard.database.level.SLICE_BYTES_MAX", 200_000)
    rng = random.Random(0)
    items = [(b"s" + rng.randbytes(32), rng.randbytes(500)) for _ in range(2000)]
    database.write_batch(items, sync=False)
    database.reclaim()
    database.await_reclaim()
    full = table_bytes(tmp_path)
    database.write_batch([(key, None) for key, _ in items[100:]], sync=False)
    for number in range(5):
        database.reclaim()
        database.write_batch([(bytes([number]), b"new")], sync=False)
    database.await_reclaim()
    assert table_bytes(tmp_path) < full / 4
    database.close()
    database.reopen()
    assert dict(database.iterate(b"", b"\xff")) == dict(items[:100]) | {bytes([number]): b"new" for number in range(5)}


def test_close_waits_for_compaction_and_compaction_works_again_after_reopen(database):
    for number in range(3):
        database.write_batch([(b"key", bytes([number]))], sync=False)
        database.reclaim()
        database.close()
        assert "compaction" not in [thread.name for thread in threading.enumerate()]
        database.reclaim()
        database.reopen()
        assert database.get(b"key") == bytes([number])


def test_disk_error_at_the_end_of_compaction_fails_the_next_write(database, monkeypatch):
    def full():
        raise OSError(28, "No space left on device")

    monkeypatch.setattr(database, "_newest_log", full)
    database.reclaim()
    database.await_reclaim()
    with pytest.raises(StorageFailed, match="make room"):
        database.write_batch([(b"key", b"value")], sync=False)


def test_a_power_cut_during_a_compaction_loses_no_batch(tmp_path):
    cut_power(COMPACTING, tmp_path / "db")
    database = LevelDatabase(tmp_path / "db")
    assert (database.get(b"before"), database.get(b"during")) == (b"1", b"2")
    database.close()
