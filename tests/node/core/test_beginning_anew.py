"""A validator that voted on a shard and then resyncs it from a later state must not contradict its votes."""

import pytest

from consensus.simplex.journal import vote_key
from node.core.effects import Now, Persist, Tick
from node.core.records import engine_key
from primitives.votes import VoteKind
from shard.pool import Pool, PoolLimits
from tests.node.support import first_head, make_core

VOTE = engine_key(0, 0, vote_key(1, VoteKind.NULLIFY, 0))


class Disk(dict):
    def scan(self, prefix, start=b"", count=None):
        return dict([(key, value) for key, value in self.items() if key.startswith(prefix) and key >= start][:count])

    def write(self, effects):
        for effect in effects:
            if isinstance(effect, Persist):
                self[effect.key] = effect.value
        for key in [key for key, value in self.items() if value is None]:
            del self[key]


@pytest.mark.parametrize("is_resync", [True, False])
def test_vote_records_are_kept_for_a_resync_but_deleted_when_the_node_stops_hosting_the_shard(is_resync):
    core, disk = make_core(), Disk()
    core.context.read, core.context.scan = disk.get, disk.scan
    disk.write(core.start())
    for now_ms in range(2_000, 20_000, 1_000):
        disk.write(core.handle(Tick(), Now(now_ms, 1_000_000 + now_ms)))
    assert VOTE in disk
    view = core.shards[0].engine.view
    assert view > 1
    disk.write(core.release(0, core.context.now, is_resync=is_resync))
    assert (VOTE in disk) == is_resync
    assert any(key.startswith(engine_key(0, 0, b"c/")) for key in disk) == is_resync, "a finalization stands for the votes below it"
    disk.write(core.host(0, first_head(core.context.genesis, 0), Pool(PoolLimits()), core.context.now))
    assert core.shards[0].engine.view == (view if is_resync else 1)
