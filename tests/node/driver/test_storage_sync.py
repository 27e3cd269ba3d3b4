"""Copying the storage of a moving contract from a local executor, or from peers that may lie or have nothing."""

from contextlib import asynccontextmanager
from types import SimpleNamespace

import pytest
import trio

from node.driver import storage_sync as carrying
from node.driver.peer_client import PeerClient
from node.driver.storage_sync import RECOPY_BLOCKS, StorageSync
from node.driver.trie_download import EMPTY_RESPONSES_MAX
from node.executors.requests import work
from p2p.messages import StateNodes, decode_request
from primitives.errors import EncodingReason, ExecutorLost
from primitives.headers import EMPTY_CODE_HASH
from primitives.parameters import Parameters
from shard.database import MemoryDatabase
from shard.executor.store.stamps import is_whole
from shard.results import Leaving, MovingStorage, RequiredStorage
from shard.sync.moving import StorageCopies
from shard.sync.nodes import join
from shard.sync.serving import read_parts
from tests.shard.sync.test_storage import Contract
from tests.waiting import HANG_TIMEOUT_SECONDS

HERE, HOME = 0, 1
ADDRESS = b"\x11" * 20


class Executor:
    """An executor stub for the source or the target shard of a move."""

    def __init__(self, contract):
        self.contract, self.database = contract, MemoryDatabase()
        store = SimpleNamespace(database=self.database, stamps=None)
        self.copies = StorageCopies(SimpleNamespace(store=store, parameters=Parameters(), shard=0))
        self.found, self.losses, self.asked = MovingStorage((), ()), 0, []

    async def request(self, request):
        await trio.lowlevel.checkpoint()
        self.asked.append(type(request))
        match request:
            case work.StorageUnderWay():
                return self.found
            case work.CopyStorage(wanted, asked, nodes, requests, begins):
                if self.losses:
                    self.losses -= 1
                    raise ExecutorLost("it ended before it answered")
                return self.copies.step(wanted, asked, nodes, requests, begins)
            case work.StateParts(wanted, _):
                return join(read_parts(self.contract.nodes.get, wanted, 4_000))


class Node:
    """A node that hosts the target shard, and the source if `has_home`. A peer without a scripted response is honest."""

    def __init__(self, names=(), has_home=False, **kinds):
        self.contract = Contract(400)
        self.links = {HERE: Executor(self.contract)} | ({HOME: Executor(self.contract)} if has_home else {})
        self.names, self.kinds, self.blamed, self.asked = list(names), kinds, [], []
        self.told, self.observed = (), []
        self.heads = {chain: SimpleNamespace(info=SimpleNamespace(height=1, root=object())) for chain in (*self.links, 2)}
        chains = [SimpleNamespace(number=chain, tree=SimpleNamespace(head=head)) for chain, head in self.heads.items()]
        parameters = SimpleNamespace(shard_count=2)
        core = SimpleNamespace(chains=chains, beacon=chains[-1], context=SimpleNamespace(parameters=parameters))
        penalize = lambda peer, reason: self.blamed.append((peer, reason))  # noqa: E731
        asker = PeerClient(lambda shard: self.names, self.request, lambda *observed: None, penalize)
        self.carrier = StorageSync(core, self.links, asker, lambda *observed: self.observed.append(observed), penalize, self.leaving)

    @property
    def wanted(self):
        return RequiredStorage(ADDRESS, self.contract.code, self.contract.root, HOME)

    @property
    def is_here(self):
        return is_whole(self.links[HERE].database, self.contract.root, self.contract.code)

    async def leaving(self, shard):
        assert shard == HOME
        return self.told

    async def request(self, peer, payload, timeout_seconds):
        await trio.lowlevel.checkpoint()
        asked = decode_request(payload)
        self.asked.append((peer, asked.chain))
        if peer in self.kinds:
            return self.kinds[peer]
        return StateNodes(join(read_parts(self.contract.nodes.get, [(part.kind, part.hash) for part in asked.parts], 4_000))).encode()

    def arrives(self):
        self.links[HERE].found = MovingStorage((self.wanted,), ())

    async def blocks(self, chain, count=1):
        for _ in range(count):
            self.heads[chain].info.height += 1
            self.heads[chain].info.root = object()
            self.carrier.after_turn()
            await trio.testing.wait_all_tasks_blocked()

    @asynccontextmanager
    async def running(self):
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self.carrier.run)
            await trio.testing.wait_all_tasks_blocked()
            yield
            nursery.cancel_scope.cancel()


async def test_storage_of_an_arrived_contract_is_fetched_from_source_shard_peers():
    node = Node(["honest"])
    async with node.running():
        node.arrives()
        await node.blocks(HERE)
        assert node.is_here
    assert ("honest", HOME) in node.asked
    assert node.blamed == []


async def test_local_source_executor_is_preferred_to_peers():
    node = Node(["honest"], has_home=True)
    async with node.running():
        node.arrives()
        await node.blocks(HERE)
        assert node.is_here
    assert node.asked == []


@pytest.mark.parametrize("nodes", [join([b"\xc2\x80\x80"]), b"cut short"])
async def test_storage_sync_penalizes_a_lying_peer_and_uses_another(nodes):
    node = Node(["liar", "honest"], liar=StateNodes(nodes).encode())
    async with node.running():
        node.arrives()
        await node.blocks(HERE)
        assert node.is_here
    assert set(node.blamed) == {("liar", EncodingReason.MALFORMED)}


async def test_storage_sync_penalizes_a_peer_that_repeats_a_response():
    node = Node(["parrot", "honest"])
    node.kinds["parrot"] = StateNodes(join([node.contract.nodes[node.contract.root]])).encode()
    async with node.running():
        node.arrives()
        await node.blocks(HERE)
        assert node.is_here
    assert set(node.blamed) == {("parrot", EncodingReason.MALFORMED)}


@pytest.mark.parametrize("has_home", [True, False])
async def test_storage_of_a_moving_contract_is_copied_in_advance_and_again_just_before_the_move(has_home):
    node = Node(["honest"], has_home=has_home)
    chain = HOME if has_home else 2

    def is_announced(blocks):
        node.told = (Leaving(HERE, blocks, node.wanted),)
        if has_home:
            node.links[HOME].found = MovingStorage((), node.told)

    async with node.running():
        is_announced(20)
        await node.blocks(chain, 8)
        assert node.is_here
        node.contract.write([3], offset=11)
        is_announced(10)
        await node.blocks(chain, RECOPY_BLOCKS)
        assert not node.is_here, "it changes at home all the time"
        is_announced(2)
        await node.blocks(chain, RECOPY_BLOCKS)
        assert node.is_here


async def test_contract_that_arrives_while_its_storage_is_being_prefetched_gets_the_latest_storage():
    node = Node(["honest"])
    async with node.running():
        node.told = (Leaving(HERE, 20, node.wanted),)
        node.heads[2].info = SimpleNamespace(height=8, root=object())
        node.carrier.after_turn()
        while len(node.asked) < 3:
            await trio.lowlevel.checkpoint()
        node.contract.write(range(100), offset=11)
        node.arrives()
        with trio.fail_after(HANG_TIMEOUT_SECONDS):
            await node.blocks(HERE)
        assert node.is_here
    assert node.blamed == [], "each peer answered what it was asked"


async def test_fake_contract_moves_from_a_peer_do_not_starve_real_ones(autojump_clock):
    node = Node(["slow", "honest"])
    ended = trio.Event()

    async def request(peer, payload, timeout_seconds):
        asked = decode_request(payload)
        if {part.hash for part in asked.parts} <= invented:
            await ended.wait()
        return await honest(peer, payload, timeout_seconds)

    invented = {bytes([number]) * 32 for number in range(100)}
    honest, node.carrier._peers._request = node.request, request
    async with node.running():
        node.told = tuple(Leaving(HERE, 20, RequiredStorage(root[:20], EMPTY_CODE_HASH, root, HOME)) for root in invented)
        await node.blocks(2, 8)
        node.arrives()
        await node.blocks(HERE)
        assert node.is_here


@pytest.mark.parametrize("source", [HOME, 7])
async def test_contract_storage_is_prefetched_only_after_the_source_shard_announces_the_move(source):
    node = Node(["honest"])
    async with node.running():
        node.told = (Leaving(HERE, 20, RequiredStorage(ADDRESS, node.contract.code, node.contract.root, source)),)
        await node.blocks(2, 8)
        assert node.is_here == (source == HOME)


async def test_storage_is_not_prefetched_into_a_shard_without_blocks():
    """The shard may still start with a state sync, which assumes that stored tries are complete."""
    node = Node(["honest"], has_home=True)
    node.heads[HERE].info.height = 0
    async with node.running():
        node.links[HOME].found = MovingStorage((), (Leaving(HERE, 20, node.wanted),))
        await node.blocks(HOME, 3)
        assert not node.links[HERE].database.copy()


async def test_storage_copy_restarts_after_an_executor_crash(autojump_clock):
    node = Node(["honest"])
    node.links[HERE].losses = 1
    async with node.running():
        node.arrives()
        await node.blocks(HERE)
        assert not node.is_here
        await trio.sleep(1)
        await node.blocks(HERE)
        assert node.is_here


async def test_unavailable_storage_is_requested_again_at_the_next_block(autojump_clock):
    node = Node(["new"], new=b"")
    async with node.running():
        node.arrives()
        await node.blocks(HERE)
        await trio.sleep(60)
        tried = len(node.asked)
        assert tried <= EMPTY_RESPONSES_MAX + 4
        node.kinds = {}
        await node.blocks(HERE)
        assert node.is_here


@pytest.mark.parametrize("trigger", ["final blocks", "a waiting block"])
async def test_storage_that_nobody_serves_does_not_keep_all_slots(autojump_clock, monkeypatch, trigger):
    monkeypatch.setattr(carrying, "COPIES_MAX", 2)
    node = Node(["honest"])
    roots = [bytes([number]) * 32 for number in range(5)]
    unserved = [RequiredStorage(root[:20], EMPTY_CODE_HASH, root, HOME) for root in roots]
    async with node.running():
        node.links[HERE].found = MovingStorage((*unserved, node.wanted), ())
        for _ in range(10):
            if trigger == "final blocks":
                await node.blocks(HERE)
            else:
                await node.carrier.bring(HERE, b"parent", 0.5)
            await trio.sleep(1)
        assert ("limit_hits", {"limit": "storage_copies_max"}, 1) in node.observed
        assert node.is_here


async def test_block_waits_for_missing_storage_until_a_timeout(autojump_clock):
    node = Node(["honest"])
    async with node.running():
        began = trio.current_time()
        await node.carrier.bring(HERE, b"parent", 5.0)
        assert trio.current_time() - began == pytest.approx(5)
        node.arrives()
        await node.carrier.bring(HERE, b"parent", 5.0)
        assert node.is_here
        assert trio.current_time() - began < 6


async def test_waiting_for_storage_of_a_shard_that_is_no_longer_hosted_does_not_crash(autojump_clock):
    node = Node(["honest"])
    async with node.running():
        del node.links[HERE]
        await node.carrier.bring(HERE, b"parent", 5.0)
    assert node.asked == []


async def invent(node, numbers):
    """A peer announces and serves one new contract after another. Returns the bytes that the node has stored."""
    for number in numbers:
        node.contract.write(range(400), offset=1000 * number)
        node.told = (Leaving(HERE, 20, RequiredStorage(bytes([number]) * 20, node.contract.code, node.contract.root, HOME)),)
        await node.blocks(2, 8)
        await trio.sleep(5)
    return sum(map(len, node.links[HERE].database.copy().values()))


@pytest.mark.parametrize("then", ["it arrives", "a day passes"])
async def test_prefetches_for_unverified_contract_moves_share_one_byte_budget(autojump_clock, monkeypatch, then):
    monkeypatch.setattr(carrying, "UNPROVEN_BYTES_MAX", 100_000)
    monkeypatch.setattr(carrying, "UNPROVEN_BYTES_PER_DAY", 100_000)
    node = Node(["inventor"])
    async with node.running():
        await trio.sleep(10 * 86_400)  # An idle node does not accumulate budget.
        assert await invent(node, range(1, 11)) < 120_000
        assert ("limit_hits", {"limit": "unproven_storage_bytes_max"}, 1) in node.observed
        assert not node.is_here
        if then == "it arrives":
            node.arrives()
            await node.blocks(HERE)
        else:
            await trio.sleep(86_400)
            await invent(node, [11])
        assert node.is_here


async def test_storage_prefetch_from_a_locally_hosted_shard_is_exempt_from_the_byte_budget(monkeypatch):
    monkeypatch.setattr(carrying, "UNPROVEN_BYTES_MAX", 0)
    node = Node(has_home=True)
    async with node.running():
        node.links[HOME].found = MovingStorage((), (Leaving(HERE, 20, node.wanted),))
        await node.blocks(HOME)
        assert node.is_here


async def test_polls_for_moves_do_not_pile_up_behind_a_slow_response():
    polls = []

    class SlowNode(Node):
        async def leaving(self, shard):
            polls.append(trio.Event())
            await polls[-1].wait()
            return ()

    node = SlowNode()
    async with node.running():
        await node.blocks(2, 32)
        assert len(polls) == 1
        polls[0].set()
        await node.blocks(2, 32)
        assert len(polls) == 2
