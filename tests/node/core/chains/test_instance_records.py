"""The cost of a restart, and of a committee change, does not grow with the number of past committees."""

from dataclasses import replace

from node.core.chains.instances import OPENINGS_PER_READ_MAX, Instances
from node.core.effects import Persist
from node.core.records import engine_key, instance_key, running_key
from node.driver.store import NodeStore
from shard.database import MemoryDatabase
from tests.node.support import make_core

EPOCHS = 200


class NotedDatabase(MemoryDatabase):
    """Records where each scan starts, and counts the records that scans read."""

    def __init__(self):
        super().__init__()
        self.starts = []
        self.scanned = 0

    def iterate(self, start, stop, reverse=False):
        self.starts.append(start)
        for item in super().iterate(start, stop, reverse):
            self.scanned += 1
            yield item


def restarted(running=EPOCHS):
    """Return shard 0's instances, loaded from a store with two upcoming committees and many past ones, with the core and the database."""
    core, database = make_core(), NotedDatabase()
    chain, store = core.shards[0], NodeStore(database, core.context.genesis.root, "the store")
    first = chain.instances.running
    openings = [replace(first, members=replace(first.members, epoch=epoch)) for epoch in range(1, EPOCHS + 3)]
    database.write_batch([(instance_key(0, opening.members.epoch), opening.encode()) for opening in openings], sync=False)
    database.write_batch([(running_key(0), running.to_bytes(8, "big"))], sync=False)
    core.context.read, core.context.scan = store.read, store.scan
    return Instances(core.context, 0, first, chain.tree.head.info), core, database


def test_a_restart_reads_only_the_upcoming_committees():
    instances, _, database = restarted()
    assert [opening.members.epoch for opening in (instances.running, *instances.next)] == [EPOCHS, EPOCHS + 1, EPOCHS + 2]
    assert database.starts == [instance_key(0, EPOCHS + 1)]


def test_a_new_shard_database_reads_past_committees_only_as_it_reaches_them():
    instances, _, database = restarted(running=0)
    assert database.scanned <= OPENINGS_PER_READ_MAX
    first = instances.running
    # These are not on disk yet: a new one, and one that was announced before.
    for epoch in (EPOCHS + 5, 2 * OPENINGS_PER_READ_MAX):
        instances.announce(replace(first, members=replace(first.members, epoch=epoch)))
    entered = []
    while instances.next:
        instances.enter()
        entered.append(instances.instance.epoch)
    assert entered == [*range(1, EPOCHS + 3), EPOCHS + 5]


def test_committee_change_deletes_old_vote_records_without_a_full_scan():
    instances, core, database = restarted()
    left_over, last, upcoming = (engine_key(0, epoch, b"vote") for epoch in (3, EPOCHS, EPOCHS + 1))
    database.write_batch([(key, b"signed") for key in (left_over, last, upcoming)], sync=False)
    assert instances.engine_records() == {b"vote": b"signed"}
    instances.enter()
    assert instances.engine_records() == {b"vote": b"signed"}
    deleted = [effect.key for effect in core.context.effects if isinstance(effect, Persist) and effect.value is None]
    assert deleted == [left_over, last]
    assert database.starts[-1] == engine_key(0, EPOCHS)
