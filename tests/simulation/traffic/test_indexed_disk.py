"""The disk of a replay behaves like the simulator's plain one."""

from random import Random

from shardnet.simulator.storage import CrashingDatabase
from shardnet.simulator.traffic.indexed_disk import IndexedDisk


def test_scans_agree_with_a_plain_disk_after_writes_deletions_and_crashes():
    rng = Random(1)
    keys = [bytes([table, *rest]) for table in range(3) for rest in ((), (0,), (0, 1), (1,), (1, 0), (1, 9), (255,), (255, 3))]
    indexed = IndexedDisk(None, 0)
    plain = CrashingDatabase()
    for step in range(1000):
        batch = [(rng.choice(keys), rng.choice([None, rng.randbytes(1)])) for _ in range(4)]
        for disk in (indexed, plain):
            disk.write_batch(batch, sync=step % 7 == 0)
            if step % 50 == 0:
                disk.crash(1)
        scan = *sorted(rng.sample(keys, 2)), step % 2 == 0
        assert list(indexed.iterate(*scan)) == list(plain.iterate(*scan))
