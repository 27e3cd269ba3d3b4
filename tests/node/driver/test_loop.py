"""The driver loop performs effects directly, or alters and delays them to inject faults."""

from contextlib import asynccontextmanager
from dataclasses import replace
from types import SimpleNamespace

import pytest
import trio
import trio.testing

from node.core.effects import Build, Execute, ExecutionWithdrawn, Notify, Observe, PeerConnected, Publish, Tick, Withdraw
from node.driver.inbox import Inbox
from node.driver.loop import DELAYED_MESSAGES_MAX, CoreLoop
from node.driver.penalties import Penalties
from node.executors.gate import EXECUTION_WITHDRAWN
from node.executors.requests import work
from node.faults.personas.persona import Persona, Send
from node.faults.personas.second_blocks import BuildBoth
from p2p.messages import Finality, TransactionBatch
from p2p.network import PayloadTooLarge
from p2p.topics import Topic, TopicKind
from primitives.blocks import ShardReference
from primitives.errors import BlockReason, ExecutorLost, Interrupted, InvalidBlock, StorageFailed
from primitives.receipts import Bundle
from primitives.votes import EMPTY_SIGNATURE, Certificate, VoteKind
from shard.results import BuildContext
from tests.node.support import make_core
from tests.waiting import HANG_TIMEOUT_SECONDS

TOPIC = Topic(TopicKind.CONSENSUS, 0)
REFERENCE = ShardReference(bytes(32), 1, 0, bytes(32), (), ())


class Core:
    """A core stub without effects or deadlines."""

    deadline_ms = None

    def is_due(self, now):
        return False

    def start(self):
        return []


class Store:
    def __init__(self, failure=None):
        self.failure = failure

    async def write(self, records):
        await trio.lowlevel.checkpoint()
        if self.failure is not None:
            raise self.failure


class Network:
    def __init__(self):
        self.said = []
        self.sender, self.events = trio.open_memory_channel(1)

    def peers(self):
        return ["somebody"]

    def publish(self, name, payload):
        self.said.append((trio.current_time(), name, payload))


def make_loop(core, store, network, links, observe=lambda *_: None, **options):
    inbox, penalties = Inbox(observe), Penalties(network, observe)
    return CoreLoop(core, store, network, inbox, penalties, links, {"agreement": TOPIC}, observe, lambda admit: None, **options)


@asynccontextmanager
async def running(**options):
    """Run a loop. Yield it with its network and its observations."""
    network, observed = Network(), []
    observe = lambda name, labels, value: observed.append((name, labels, value))  # noqa: E731
    loop = make_loop(Core(), Store(), network, {}, observe, **options)
    async with trio.open_nursery() as nursery:
        nursery.start_soon(loop.run, lambda: None)
        await trio.testing.wait_all_tasks_blocked()
        yield loop, network, observed
        nursery.cancel_scope.cancel()


def publish(count=1):
    return [Publish(TOPIC, TransactionBatch((bytes([number % 256]),))) for number in range(count)]


async def test_injected_gossip_delay_ends_after_its_duration(autojump_clock):
    async with running() as (loop, network, _):
        began = trio.current_time()
        loop._inbox.perform_soon(publish())
        await trio.sleep(1)
        loop.delay_gossip(seconds=3, for_seconds=5)
        loop._inbox.perform_soon(publish())
        await trio.sleep(2)
        assert len(network.said) == 1
        await trio.sleep(4)
        loop._inbox.perform_soon(publish())
        await trio.sleep(1)
    assert [round(moment - began) for moment, _, _ in network.said] == [0, 4, 7]
    assert {name for _, name, _ in network.said} == {"agreement"}


async def test_delayed_gossip_is_bounded_and_overflow_is_counted(autojump_clock):
    async with running() as (loop, network, observed):
        loop.delay_gossip(seconds=1, for_seconds=5)
        loop._inbox.perform_soon(publish(DELAYED_MESSAGES_MAX + 2))
        await trio.sleep(2)
        assert len(network.said) == DELAYED_MESSAGES_MAX
        loop._inbox.perform_soon(publish())
        await trio.sleep(2)
        assert len(network.said) == DELAYED_MESSAGES_MAX + 1
    assert observed == [("limit_hits", {"limit": "delayed_messages_max"}, 1)] * 2


async def test_only_one_certificate_per_peer_and_instance_is_on_its_way_at_a_time(autojump_clock):
    first, second = (shard.instance for shard in make_core().shards.values())
    asked = []

    def notify(peer, instance):
        return Notify(peer, Finality(Certificate(instance, 5, VoteKind.FINALIZE, bytes(32), (True,), EMPTY_SIGNATURE)))

    async def request(peer, payload, timeout_s):
        asked.append(peer)
        await trio.sleep(3)

    async with running() as (loop, network, observed):
        network.request = request
        for _ in range(5):
            loop._inbox.perform_soon([notify("a", first), notify("a", second), notify("b", first)])
            await trio.sleep(0.9)
    assert sorted(asked) == ["a"] * 4 + ["b"] * 2
    assert observed == [("limit_hits", {"limit": "certificates_in_flight_max"}, 1)] * 9


async def test_misbehaving_persona_can_replace_the_messages_that_a_node_publishes(autojump_clock):
    another = TransactionBatch((b"another",))

    class Untruthful(Honest):
        def alter(self, effect):
            yield Observe("altered")
            if isinstance(effect, Publish):
                yield Publish(effect.topic, another)

    async with running(persona=Untruthful()) as (loop, network, observed):
        loop._inbox.perform_soon([*publish(), Observe("honest")])
        await trio.sleep(1)
    assert [payload for _, _, payload in network.said] == [another.encode()]
    assert [name for name, _, _ in observed] == ["altered", "altered"]


class Honest(Persona):
    def __init__(self):
        """Skip the base class, which needs keys."""


class Slow(Honest):
    def alter(self, effect):
        yield Send(effect, 2000)


async def test_slow_node_delay_and_injected_gossip_delay_add_up(autojump_clock):
    async with running(persona=Slow()) as (loop, network, observed):
        began = trio.current_time()
        loop._inbox.perform_soon(publish())
        await trio.sleep(4)
        loop.delay_gossip(seconds=3, for_seconds=1)
        loop._inbox.perform_soon(publish())
        await trio.sleep(6)
        assert [round(moment - began) for moment, _, _ in network.said] == [2, 9]
        loop._inbox.perform_soon(publish(DELAYED_MESSAGES_MAX + 1))
        await trio.sleep(3)
        assert len(network.said) == 2 + DELAYED_MESSAGES_MAX
    assert observed == [("limit_hits", {"limit": "delayed_messages_max"}, 1)]


class Gate:
    """A fault gate that refuses every pushed bundle."""

    def __init__(self):
        self.refused = []

    async def run(self, release):
        await trio.sleep_forever()

    def may_push(self, bundle):
        self.refused.append(bundle)
        return False


async def test_injected_fault_drops_a_receipt_bundle_even_on_a_slow_node(autojump_clock):
    gate, bundle = Gate(), Bundle(0, 1, 0, bytes(32), ())
    async with running(persona=Slow(), gate=gate) as (loop, network, _):
        loop._inbox.perform_soon([Publish(TOPIC, bundle)])
        await trio.sleep(5)
    assert network.said == []
    assert gate.refused == [bundle]


class Builder:
    """An executor that crashes when it builds on a parent in `lost`."""

    def __init__(self, *lost):
        self.lost, self.parents = lost, []

    async def request(self, request):
        await trio.sleep(1)
        self.parents.append(request.parent_hash)
        if request.parent_hash in self.lost:
            raise ExecutorLost
        return SimpleNamespace(block=request.parent_hash, result=SimpleNamespace(execution_ms=0))


class Forking(Honest):
    """A persona that also requests a block on a second parent."""

    def __init__(self):
        self.kept = []

    def alter(self, effect):
        yield BuildBoth(replace(effect, parent=b"extra"), self.kept.append, effect) if isinstance(effect, Build) else effect


@pytest.mark.parametrize(("lost", "kept"), [((), [b"extra"]), ((b"extra",), [])])
async def test_forking_node_builds_its_conflicting_block_before_it_proposes_the_honest_one(autojump_clock, lost, kept):
    persona, link, core, heard = Forking(), Builder(*lost), Core(), []
    core.handle_all = lambda events, now: heard.extend((event.built.block, len(persona.kept)) for event in events) or []
    loop = make_loop(core, Store(), Network(), {0: link}, persona=persona)
    context = BuildContext.of(REFERENCE, b"", 0, 1, 0, 0, {})
    loop._inbox.perform_soon([Build(0, b"honest", context, (), 100, is_sealed=True)])
    async with trio.open_nursery() as nursery:
        nursery.start_soon(loop.run, lambda: None)
        await trio.sleep(5)
        nursery.cancel_scope.cancel()
    assert link.parents == [b"honest", b"extra"]
    assert [built.block for built in persona.kept] == kept
    assert heard == [(b"honest", len(kept))]


async def test_nothing_is_published_after_a_failed_store_write():
    network = Network()
    loop = make_loop(Core(), Store(StorageFailed("full")), network, {})
    loop._inbox.perform_soon(publish())
    with pytest.RaisesGroup(StorageFailed):
        await loop.run(lambda: None)
    assert network.said == []


class Counting(Core):
    """Counts its starts and turns."""

    def __init__(self):
        self.starts, self.handled, self.told = 0, [], trio.Event()

    def start(self):
        self.starts += 1
        return []

    def handle_all(self, events, now):
        self.handled += events
        return [Execute(0, b"root", b"", REFERENCE, b"")] if Tick() in events else []


class Link:
    """An executor whose executions never finish."""

    def __init__(self):
        self.began, self.ended = 0, 0

    async def request(self, request):
        assert isinstance(request, work.Execute)
        self.began += 1
        try:
            await trio.sleep_forever()
        finally:
            self.ended += 1


@asynccontextmanager
async def counting():
    core, link, network = Counting(), Link(), Network()
    loop = make_loop(core, Store(), network, {0: link})
    async with trio.open_nursery() as nursery:
        nursery.start_soon(loop.run, lambda: None)
        await trio.testing.wait_all_tasks_blocked()
        yield loop, core, link
        nursery.cancel_scope.cancel()


async def test_paused_loop_queues_events_and_handles_them_after_resuming():
    async with counting() as (loop, core, link):
        await loop._inbox.tell(Tick())
        await trio.testing.wait_all_tasks_blocked()
        assert (core.handled, link.began) == ([Tick()], 1)
        async with loop.paused(restart=False):
            await loop._inbox.tell(PeerConnected("p"))
            await trio.testing.wait_all_tasks_blocked()
            assert core.handled == [Tick()]
        await trio.testing.wait_all_tasks_blocked()
        assert core.handled == [Tick(), PeerConnected("p")]
        assert (core.starts, link.ended) == (1, 0)  # The running execution continues.


async def test_pausing_the_loop_with_restart_cancels_running_work_and_restarts_the_core():
    async with counting() as (loop, core, link):
        await loop._inbox.tell(Tick())
        await trio.testing.wait_all_tasks_blocked()
        async with loop.paused(restart=True):
            assert (core.starts, link.began, link.ended) == (1, 1, 1)
        await trio.testing.wait_all_tasks_blocked()
        assert core.starts == 2
        assert core.handled == [Tick(), PeerConnected("somebody")]  # Connected peers are announced again.
        await loop._inbox.tell(Tick())
        await trio.testing.wait_all_tasks_blocked()
        assert link.began == 2


async def test_cancelled_pause_leaves_the_loop_running():
    async with counting() as (loop, core, _):
        with trio.CancelScope() as scope:
            scope.cancel()
            async with loop.paused(restart=True):
                raise AssertionError("it was cancelled")
        await loop._inbox.tell(PeerConnected("p"))
        await trio.testing.wait_all_tasks_blocked()
        assert (core.starts, core.handled) == (1, [PeerConnected("p")])


class Withdrawing(Counting):
    """A core that starts an execution, withdraws it, and starts the next once the first has ended."""

    def handle_all(self, events, now):
        self.handled += events
        match events[0]:
            case Tick():
                return [Execute(0, b"slow", b"", REFERENCE, b""), Withdraw(0, b"other"), Withdraw(0, b"slow")]
            case ExecutionWithdrawn():
                return [Withdraw(0, b"slow"), Execute(0, b"final", b"", REFERENCE, b"", certified=True), Withdraw(0, b"final")]
        self.told.set()
        return []


class Numbered:
    """An executor that never finishes one block and rejects all others."""

    def __init__(self):
        self.withdrawn, self.taken_back, self.asked = [], trio.Event(), []

    async def request(self, request):
        match request:
            case work.WithdrawExecutions(number):
                self.withdrawn.append(number)
                if number == 1:
                    self.taken_back.set()
                raise ExecutorLost
            case work.Execute(number=None):
                self.asked.append(None)
                raise InvalidBlock(BlockReason.MALFORMED)
            case work.Execute(number=number):
                self.asked.append(number)
                await self.taken_back.wait()
                raise Interrupted(EXECUTION_WITHDRAWN)


async def test_cancelling_one_block_execution_leaves_the_others_running():
    core, link = Withdrawing(), Numbered()
    loop = make_loop(core, Store(), Network(), {0: link})
    async with trio.open_nursery() as nursery:
        nursery.start_soon(loop.run, lambda: None)
        await loop._inbox.tell(Tick())
        with trio.fail_after(HANG_TIMEOUT_SECONDS):
            await core.told.wait()
        nursery.cancel_scope.cancel()
    assert link.asked == [1, None]
    assert core.handled[1] == ExecutionWithdrawn(0, b"slow")
    assert (core.handled[2].root, core.handled[2].result.reason) == (b"final", BlockReason.MALFORMED)
    assert link.withdrawn[0] == 1, "what is not being executed is not withdrawn"


@pytest.mark.parametrize("delay_seconds", [0, 1])
async def test_oversized_gossip_is_dropped_and_counted(delay_seconds, autojump_clock):
    def refuse(name, payload):
        raise PayloadTooLarge(len(payload), 1)

    async with running() as (loop, network, observed):
        network.publish = refuse
        loop.delay_gossip(delay_seconds, for_seconds=5)
        loop._inbox.perform_soon(publish(2))
        await trio.sleep(2)
    assert observed == [("limit_hits", {"limit": "gossip_bytes_max"}, 1)] * 2
