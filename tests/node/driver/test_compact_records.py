"""The compact format of the node's store. `tests/simulation/test_compact_store.py` compares both formats on drawn histories."""

from contextlib import closing
from functools import cache

import pytest

from node.core import records
from node.driver import compact_records
from node.driver.compact_records import CompactRecords
from node.driver.store import NodeStore
from primitives.errors import StartupRefused
from primitives.forks import GENESIS_VERSION
from primitives.upgrades import known_versions
from shard.database import LevelDatabase, MemoryDatabase
from shardnet.simulator.world import World

ROOT = b"\7" * 32
BEACON = 2


class Recording(MemoryDatabase):
    def __init__(self):
        super().__init__()
        self.batches = []

    def write_batch(self, items, sync):
        self.batches.append(list(items))
        super().write_batch(self.batches[-1], sync)


@cache
def history():
    """Return the batches that a simulated node writes."""
    world = World(1, 1, BEACON, "none", executors="stand-in")
    database = Recording()
    world.nodes[0].store.records = CompactRecords(database)
    assert world.run_until_finalized(12)
    return [[(records.GENESIS_KEY, ROOT)], *database.batches]


def write(database, batches, *, is_requested):
    view = CompactRecords(database, is_requested=is_requested)
    for batch in batches:
        view.write_batch(batch, sync=False)
    return view


def contents(view, reverse=False):
    return [item for item in view.iterate(b"\0", b"\xff", reverse) if item[0] != records.GENESIS_KEY]


def full():
    return write(MemoryDatabase(), history(), is_requested=False)


def test_without_the_setting_every_batch_is_written_as_it_is():
    database = Recording()
    assert not write(database, history(), is_requested=False).is_compact
    assert database.batches == history()


def test_marker_changes_in_the_batch_of_the_first_compact_record():
    database = Recording()
    write(database, history(), is_requested=True)
    first = next(number for number, batch in enumerate(database.batches) if batch != history()[number])
    marking = [number for number, batch in enumerate(database.batches) if records.GENESIS_KEY in dict(batch)]
    assert marking == [0, first]
    assert any(key.startswith(b"r\xff") for key, _ in database.batches[first])


def test_store_with_both_formats_reads_like_a_full_one_and_stays_compact_without_the_setting():
    database = MemoryDatabase()
    third = len(history()) // 3
    write(database, history()[:third], is_requested=False)
    write(database, history()[third:-third], is_requested=True)
    before = database.copy()
    view = write(database, history()[-third:], is_requested=False)
    assert contents(view) == contents(full()) == contents(view, reverse=True)[::-1]
    assert all(view.get(key) == value for key, value in contents(full()))
    assert view.get(records.reference_key(0, ROOT)) is None
    assert {key[:2] for key in before if key[:1] == b"r"} == {b"r\0", b"r\xff"}
    assert {key[:2] for key in database.copy().keys() - before.keys() if key[:1] == b"r"} == {b"r\xff"}


@pytest.mark.parametrize(("block_bytes_max", "is_shared"), [(compact_records.SHARED_BLOCK_BYTES_MAX, True), (1000, False)])
def test_crosslinked_certificates_are_stored_once_unless_the_block_is_large(block_bytes_max, is_shared, monkeypatch):
    monkeypatch.setattr(compact_records, "SHARED_BLOCK_BYTES_MAX", block_bytes_max)
    database = MemoryDatabase()
    view = write(database, history(), is_requested=True)
    keys = [b"c" + key[1:] for key, _ in database.iterate(b"x", b"y")]
    assert {len(database.get(key)) < len(view.get(key)) for key in keys} == {is_shared}
    assert contents(view) == contents(full())


def test_upgrade_of_the_network_keeps_the_mark():
    database = MemoryDatabase()
    view = write(database, history(), is_requested=True)
    assert records.marked_version(view.get(records.GENESIS_KEY)) == GENESIS_VERSION
    for version, is_known in ((32, True), (99, False)):
        write(database, [[(records.GENESIS_KEY, records.genesis_marker(ROOT, version))]], is_requested=False)
        assert database.get(records.GENESIS_KEY) == ROOT + bytes([records.COMPACT_MARK, version, BEACON])
        if is_known:
            assert NodeStore(database, ROOT, "folder").is_compact
        else:
            with pytest.raises(StartupRefused, match="version 99"):
                NodeStore(database, ROOT, "folder")
    assert records.COMPACT_MARK not in known_versions()


def test_marked_store_gets_large_table_blocks_without_the_setting(tmp_path):
    def table_bytes(name, marker):
        with closing(LevelDatabase(tmp_path / name)) as database:
            database.write_batch([(records.GENESIS_KEY, marker)], sync=False)
            NodeStore(database, ROOT, name)
            database.write_batch(contents(full()), sync=False)
            database.reclaim()
            database.await_reclaim()
        return sum(table.stat().st_size for table in (tmp_path / name).glob("*.ldb"))

    assert table_bytes("compact", records.compact_marker(ROOT, BEACON)) < 0.95 * table_bytes("full", ROOT)


def test_reference_that_is_written_again_replaces_its_copy_in_the_full_format():
    root = bytes(32)
    key = records.reference_key(0, root)
    database = MemoryDatabase({key: b"old"})
    store = CompactRecords(database, is_requested=True)
    store.write_batch([(records.beacon_root_key(2, root), bytes(8)), (key, b"new")], sync=False)
    assert (store.get(key), database.get(key)) == (b"new", None)
