"""A node starts and stops hosting shards while the beacon chain advances, even if executors crash meanwhile."""

from types import SimpleNamespace

import pytest
import trio

from node.core import records
from node.driver import shard_rotation as driver
from node.driver.shard_host import ProcessHost
from node.driver.shard_rotation import ShardRotation
from node.executors.executor import Links
from node.hosting import folders
from primitives.errors import ExecutorLost


class Link:
    """An executor that takes a while to stop."""

    def __init__(self, node):
        self.node = node

    async def start(self, nursery):
        self.node.said.append("start")
        if self.node.failures:
            raise self.node.failures.pop()
        return self.node.head

    async def request(self, request):
        return self.node.head

    async def stop(self):
        self.node.turns_between = self.node.turns - self.node.turns_between
        await trio.sleep(5)
        self.node.said.append("stop")


class Node:
    """A node with one shard, which its validators serve while `is_seated`."""

    def __init__(self, monkeypatch, tmp_path, nursery):
        self.is_seated, self.said, self.failures = True, [], []
        self.head = SimpleNamespace(result=SimpleNamespace(number=1))
        tree = SimpleNamespace(head=SimpleNamespace(info=SimpleNamespace(height=1)))
        self.chain = SimpleNamespace(
            is_lost=False, tree=tree, forks=SimpleNamespace(is_outdated=False), sync=SimpleNamespace(must_skip=False)
        )
        self.beacon = SimpleNamespace(final_state=None)
        self.height, self.turns, self.turns_between = 100, 0, 0
        self.core = SimpleNamespace(
            beacon=self.beacon,
            shards={},
            host=self.host,
            release=self.release,
            context=SimpleNamespace(local=(0,), parameters=SimpleNamespace(shard_count=1), read={}.get),
            has_caught_up=lambda shards: True,
        )
        monkeypatch.setattr(driver, "seated_shards", lambda state, local: frozenset({0} if self.is_seated else ()))
        monkeypatch.setattr(driver, "has_successors", lambda state, shard: True)
        monkeypatch.setattr(trio.to_thread, "run_sync", self.at_once)
        monkeypatch.setattr(folders, "remove", lambda folder: self.said.append("remove"))
        monkeypatch.setattr(folders, "archive", lambda folder, height: self.said.append("set aside"))
        monkeypatch.setattr(folders, "set_aside", lambda folder: self.said.append("set aside"))
        self.links = Links()
        self.process_host = ProcessHost(
            self.core,
            self.links,
            SimpleNamespace(perform_soon=lambda effects: None),
            lambda: None,
            (),
            nursery,
            make_link=lambda shard: Link(self),
            make_pool=lambda: None,
            folder_of=lambda shard: tmp_path / "shard",
            prunes=False,
        )
        state_sync = SimpleNamespace(bring=self.bring, fetch_pool=self.fetch_pool)
        self.moves = ShardRotation(self.core, self.process_host, state_sync, nursery.start_soon, frozenset())

    async def at_once(self, work, *arguments):
        work(*arguments)

    def host(self, shard, head, pool, now):
        self.core.shards[shard] = self.chain
        self.said.append("host")

    def release(self, shard, now, is_resync):
        del self.core.shards[shard]
        self.turns_between, self.kept_votes = self.turns, is_resync
        self.said.append("release")

    async def bring(self, shard, link, is_wanted):
        self.said.append("join")
        while is_wanted():  # noqa: ASYNC110 - the clock jumps
            await trio.sleep(0.5)

    async def fetch_pool(self, shard):
        """Never return, like a peer that sends its pool endlessly."""
        await trio.sleep_forever()

    async def go_on(self, blocks=10):
        """Advance the beacon chain by one block per second."""
        for _ in range(blocks):
            self.beacon.final_state = SimpleNamespace(beacon=1, shards=[SimpleNamespace(height=self.height)])
            self.turns += 1
            self.process_host.after_turn()
            self.moves.after_turn()
            await trio.sleep(1)


@pytest.fixture
async def node(monkeypatch, tmp_path, nursery):
    return Node(monkeypatch, tmp_path, nursery)


async def test_node_stops_and_deletes_a_shard_after_leaving_its_committee(node, autojump_clock):
    await node.go_on(70)
    node.is_seated = False
    await node.go_on(20)
    assert node.said == ["start", "host", "release", "stop", "remove"]
    assert node.turns_between == 2, "first it is written that the shard is gone"


async def test_executor_crash_while_starting_a_shard_is_retried(node, autojump_clock):
    node.failures.append(ExecutorLost("out of memory"))
    await node.go_on()
    assert node.said == ["start", "start", "host"]


async def test_state_sync_stops_when_the_shard_is_no_longer_needed(node, autojump_clock):
    node.head.result.number, node.core.context.read = 0, {records.JUMP_KEY: (50).to_bytes(8, "big")}.get
    await node.go_on()
    assert node.said == ["start", "join"]
    node.is_seated = False
    await node.go_on()
    assert node.said == ["start", "join", "stop", "remove"]
    node.is_seated = True
    await node.go_on()
    assert node.said[4:] == ["start", "join"]


async def test_folder_of_a_shard_with_unusable_state_is_set_aside_before_resyncing(node, autojump_clock):
    await node.go_on(70)
    node.chain.is_lost, node.head.result.number = True, 0
    await node.go_on()
    assert node.said == ["start", "host", "release", "stop", "set aside", "start", "join"]


@pytest.mark.parametrize(("prunes", "fate"), [(True, "remove"), (False, "set aside")])
async def test_outdated_shard_is_resynced_and_the_vote_records_are_kept(node, autojump_clock, prunes, fate):
    await node.go_on(70)
    node.process_host.prunes, node.chain.forks.is_outdated, node.head.result.number = prunes, True, 0
    await node.go_on()
    assert node.said == ["start", "host", "release", "stop", fate, "start", "join"]
    assert node.kept_votes


async def test_outdated_shard_is_not_resynced_by_a_node_outside_its_committee(node, autojump_clock):
    await node.go_on(70)
    node.is_seated, node.chain.forks.is_outdated = False, True
    await node.go_on()
    assert node.said == ["start", "host", "release", "stop", "set aside"]


async def test_repeated_detection_of_an_outdated_shard_starts_only_one_resync(node, autojump_clock):
    await node.go_on(70)
    node.chain.forks.is_outdated, node.head.result.number = True, 0
    for _ in range(2):
        node.moves.after_turn()
    await node.go_on()
    assert node.said.count("release") == 1
