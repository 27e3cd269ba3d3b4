"""A node starts and stops hosting shards while the beacon chain advances, even if executors crash meanwhile."""

from types import SimpleNamespace
from unittest.mock import AsyncMock, Mock

import pytest
import trio

from node.core import records
from node.driver import replacement
from node.driver import shard_rotation as driver
from node.driver.shard_host import ProcessHost
from node.driver.shard_rotation import ShardRotation
from node.executors.executor import Links
from node.hosting import folders
from primitives.errors import ExecutorLost, StartupRefused
from primitives.receipts import EMPTY_CHANNEL, Summary

SUMMARY = Summary(0, 0, (EMPTY_CHANNEL,) * 2, (EMPTY_CHANNEL,) * 2).encode()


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

    async def hold(self):
        self.node.said.append("hold")

    async def resume(self, moved_to):
        self.node.said.append(f"resume in {moved_to.name}")

    async def stop(self):
        self.node.turns_between = self.node.turns - self.node.turns_between
        await trio.sleep(5)
        self.node.said.append("stop")


class Node:
    """A node with one shard, which its validators serve while `is_seated`."""

    def __init__(self, monkeypatch, tmp_path, nursery):
        self.is_seated, self.said, self.failures = True, [], []
        self.head = SimpleNamespace(result=SimpleNamespace(number=1, summary=SUMMARY))
        tree = SimpleNamespace(head=SimpleNamespace(info=SimpleNamespace(height=1)))
        self.chain = SimpleNamespace(
            number=0,
            is_lost=False,
            tree=tree,
            forks=SimpleNamespace(is_outdated=False, mark_outdated=lambda: None),
            sync=SimpleNamespace(must_skip=False, ranges=SimpleNamespace(last=0), executed_ms=0),
            validation=SimpleNamespace(lacks_head_reference=False),
            position=lambda: SimpleNamespace(final=tree.head.info.height, proven=self.height),
        )
        self.beacon = SimpleNamespace(final_state=None)
        self.height, self.turns, self.turns_between = 100, 0, 0
        self.core = SimpleNamespace(
            beacon=self.beacon,
            shards={},
            host=self.host,
            release=self.release,
            context=SimpleNamespace(local=(0,), archived_shards=(), parameters=SimpleNamespace(shard_count=1), read={}.get),
            production=SimpleNamespace(is_sole_producer=False),
            has_caught_up=lambda shards: True,
        )
        monkeypatch.setattr(driver, "seated_shards", lambda state, local: frozenset({0} if self.is_seated else ()))
        monkeypatch.setattr(driver, "has_successors", lambda state, shard: True)
        monkeypatch.setattr(trio.to_thread, "run_sync", self.at_once)
        monkeypatch.setattr(folders, "remove", lambda folder: self.said.append("remove"))
        monkeypatch.setattr(folders, "discard_download", lambda folder: self.discarded.append(folder))
        monkeypatch.setattr(folders, "switch", self.switch)
        monkeypatch.setattr(folders, "archive", lambda folder, height: self.said.append("set aside"))
        monkeypatch.setattr(folders, "set_aside", lambda folder: self.said.append("set aside"))
        self.links, self.subscriptions = Links(), []
        self.discarded, self.downloaded, self.unserved = [], None, None
        self.process_host = ProcessHost(
            self.core,
            self.links,
            SimpleNamespace(perform_soon=lambda effects: None),
            lambda: None,
            (),
            nursery,
            make_link=lambda shard, folder: Link(self),
            make_pool=lambda: None,
            folder_of=lambda shard: tmp_path / "shard",
            prunes=False,
            subscribe=lambda shard, is_on: self.subscriptions.append(is_on),
        )
        outgoing = SimpleNamespace(complete=self.complete, fetch=self.fetch)
        state_sync = SimpleNamespace(bring=self.bring, fetch_pool=self.fetch_pool, outgoing=outgoing, paused={})
        self.moves = ShardRotation(self.core, self.process_host, state_sync, nursery.start_soon, frozenset())

    async def at_once(self, work, *arguments, **options):
        return work(*arguments)

    def switch(self, folder, height):
        self.said.append("switch and archive" if height else "switch and delete")
        self.chain.forks.is_outdated = False

    async def complete(self, shard, link, is_followed):
        """Find no receipt missing."""

    async def fetch(self, shard, link, sent, older):
        return self.unserved

    def host(self, shard, head, pool, now):
        self.core.shards[shard] = self.chain
        self.said.append("host")

    def release(self, shard, now, is_resync):
        del self.core.shards[shard]
        self.turns_between, self.kept_votes = self.turns, is_resync
        self.said.append("release")

    async def bring(self, shard, link, is_wanted, above=0):
        self.said.append("join")
        while is_wanted() and self.downloaded is None:  # noqa: ASYNC110 - the clock jumps
            await trio.sleep(0.5)
        return self.downloaded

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
    monkeypatch.setattr(replacement, "FREE_BYTES_MIN", 0)
    return Node(monkeypatch, tmp_path, nursery)


async def test_node_stops_and_deletes_a_shard_after_leaving_its_committee(node, autojump_clock):
    await node.go_on(70)
    node.is_seated = False
    await node.go_on(20)
    assert node.said == ["start", "host", "release", "stop", "remove"]
    assert node.turns_between == 2, "first it is written that the shard is gone"


async def test_database_that_is_newer_than_the_beacon_state_is_not_deleted(node, autojump_clock):
    await node.go_on()
    node.is_seated, node.chain.validation.lacks_head_reference = False, True
    await node.go_on(20)
    assert node.said == ["start", "host"]
    node.chain.validation.lacks_head_reference = False
    await node.go_on(20)
    assert node.said[-1] == "remove"


async def test_spare_executors_are_closed_once_the_node_has_caught_up(node, autojump_clock):
    node.links.spares = Mock(close=AsyncMock())
    node.core.has_caught_up = lambda shards: False
    await node.go_on()
    node.links.spares.close.assert_not_awaited()
    node.core.has_caught_up = lambda shards: True
    await node.go_on()
    node.links.spares.close.assert_awaited()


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


@pytest.mark.parametrize(
    ("prunes", "unserved", "fate"),
    [(True, None, "switch and delete"), (False, None, "switch and archive"), (True, "receipts", "switch and archive")],
)
async def test_outdated_database_is_replaced_only_by_a_complete_download(node, autojump_clock, prunes, unserved, fate):
    await node.go_on(70)
    node.process_host.prunes, node.chain.forks.is_outdated, node.unserved = prunes, True, unserved
    await node.go_on(100)
    assert node.said == ["start", "host", "start", "join"]
    node.downloaded = node.head
    await node.go_on(20)
    assert node.said[4:] == ["release", "stop", "hold", fate, "resume in shard", "host"]
    assert node.subscriptions == [False], "following the new database subscribes again"
    assert node.kept_votes


@pytest.mark.parametrize(("failure", "discards"), [(ExecutorLost("out of memory"), 0), (StartupRefused("damaged"), 1)])
async def test_download_that_cannot_be_opened_is_retried_while_the_shard_keeps_running(node, autojump_clock, failure, discards):
    await node.go_on()
    node.failures.append(failure)
    node.chain.forks.is_outdated = True
    await node.go_on()
    assert node.said == ["start", "host", "start", "start", "join"]
    assert len(node.discarded) == discards


async def test_download_of_an_earlier_run_is_deleted_once_the_shard_has_caught_up(node, autojump_clock):
    await node.go_on()
    assert not node.discarded
    node.chain.tree.head.info.height = node.height
    await node.go_on()
    assert len(node.discarded) == 1


async def test_outdated_shard_is_not_resynced_by_a_node_outside_its_committee(node, autojump_clock):
    await node.go_on(70)
    node.is_seated, node.chain.forks.is_outdated = False, True
    await node.go_on()
    assert node.said == ["start", "host", "release", "stop", "set aside"]


async def test_repeated_detection_of_an_outdated_shard_starts_only_one_resync(node, autojump_clock):
    await node.go_on(70)
    node.chain.forks.is_outdated = True
    for _ in range(2):
        node.moves.after_turn()
    await node.go_on()
    assert node.said.count("join") == 1
