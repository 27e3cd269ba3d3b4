"""A limited scan of the node's store."""

import threading

import trio

from node.core.effects import Persist
from node.driver.store import NodeStore
from shard.database import MemoryDatabase


class HeldDatabase(MemoryDatabase):
    """Delays each write until `may_write` is set."""

    def __init__(self):
        super().__init__()
        self.may_write = threading.Event()
        self.may_write.set()

    def write_batch(self, items, sync):
        self.may_write.wait()
        super().write_batch(items, sync)


async def test_limited_scan_returns_the_first_records_also_during_a_write():
    database = HeldDatabase()
    store = NodeStore(database, bytes(32), "the store")
    await store.write([Persist(b"o" + bytes([number]), b"old") for number in (2, 4, 6, 8, 10)])
    database.may_write.clear()
    async with trio.open_nursery() as nursery:
        nursery.start_soon(store.write, [Persist(b"o\2", None), Persist(b"o\4", None), Persist(b"o\7", b"new"), Persist(b"o\77", b"new")])
        try:
            while store.read(b"o\2") is not None:
                await trio.lowlevel.checkpoint()
            assert list(store.scan(b"o", b"", 3)) == [b"o\6", b"o\7", b"o\10"]
        finally:
            database.may_write.set()
