"""Drawn networks with real executors pass all checks when their shards' databases are compact, and hold few states in memory."""

import pytest

from shard.executor.store.schema import RING_LOG_TABLE
from shardnet.simulator import drawn, world
from shardnet.simulator.executors import ReferenceDisk
from tests.shard.compact.support import shorten_memory, shorten_rings


@pytest.mark.release
@pytest.mark.parametrize("seed", range(1, 13))
def test_network_with_compact_shards_passes_all_checks(seed, monkeypatch):
    disks = []

    def new_disk(*arguments):
        disks.append(ReferenceDisk(*arguments, is_compact=True))
        return disks[-1]

    shorten_rings(monkeypatch)
    shorten_memory(monkeypatch)
    monkeypatch.setattr(world, "ReferenceDisk", new_disk)
    monkeypatch.setattr(drawn, "FLOODED_SHARE", 0)  # A flood needs the stand-in executor.
    monkeypatch.setattr(drawn.DrawnNetwork, "executors", "fast")
    assert drawn.run_drawn(seed, 4, views=30).violations == []
    assert any(key.startswith(RING_LOG_TABLE) for disk in disks for key in disk.copy())
