"""The order of a round of pruning in a running node, and what interrupts it."""

from types import SimpleNamespace

import pytest
import trio

from node.core import records
from node.core.chains.beacon.records import decode_block
from node.core.history.bounds import beacon_begins
from node.driver.pruning import Pruning
from node.driver.store import NodeStore
from node.executors.requests import work
from primitives.errors import Busy, ExecutorLost
from primitives.settings.retention import Retention
from shard.database import MemoryDatabase
from shard.results import PruneStep
from tests.node.core.history.support import make_store, run

REFERENCED = 9


class Node:
    """A node with one shard, whose rounds take three steps. It is its own executor link."""

    def __init__(self):
        self.store = NodeStore(MemoryDatabase(make_store().database.copy()), b"root", "store")
        self.requests, self.links, self.rounds = [], {0: self}, trio.Event()
        self.during = None
        """Coroutine function that runs once, during the next step."""
        self.pruning = Pruning(run().parameters, self.store, self.links, Retention(5, 4), self.on_step, lambda shard: 77)

    def on_step(self, step):
        if step.chain == run().beacon and step.is_done:
            self.rounds.set()

    async def request(self, request):
        if isinstance(request, work.Head):
            return SimpleNamespace(begins=0)
        self.requests.append(request)
        during, self.during = self.during, None
        if during is not None:
            await during()
        root = decode_block(self.store.read(records.beacon_block_key(run().beacon, REFERENCED)))[1]
        return PruneStep(len(self.requests) % 3 == 0, 1, root, 1.0)


async def test_pruning_keeps_referenced_beacon_blocks_and_states_being_downloaded(autojump_clock):
    node = Node()
    await node.pruning.prune()
    assert [request.fetched for request in node.requests] == [77] * 3
    assert beacon_begins(node.store.read) == REFERENCED


@pytest.mark.parametrize("event", ["revert", "new shard"])
async def test_pruning_deletes_nothing_if_a_revert_or_executor_change_happens_during_the_round(event, autojump_clock):
    node = Node()

    async def happen():
        if event == "revert":
            await node.store.hold()
            await node.store.resume()
        else:
            node.links[1] = object()

    node.during = happen
    with pytest.raises(Busy):
        await node.pruning.prune()
    assert beacon_begins(node.store.read) == 0


async def test_pruning_resumes_after_an_executor_crash(nursery, autojump_clock):
    node = Node()

    async def fail():
        raise ExecutorLost("killed")

    node.during = fail
    nursery.start_soon(node.pruning.run)
    await node.rounds.wait()
    assert beacon_begins(node.store.read) == REFERENCED
