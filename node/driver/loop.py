"""The core's event loop. Each iteration passes a batch of events to the core and performs the resulting effects in order.

Durable records are synced to disk before the iteration's other effects. Slow work runs in separate tasks and returns as an event.
"""

from __future__ import annotations

import math
import time
from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from contextlib import asynccontextmanager
from typing import TYPE_CHECKING, Protocol

import trio

from node.core.core import Core
from node.core.effects import (
    Admit,
    Build,
    CancelRequest,
    Effect,
    Event,
    Execute,
    Finalize,
    GossipReceived,
    MarkCrosslinked,
    Notify,
    Now,
    Observe,
    OutgoingRead,
    PeerConnected,
    PeerDisconnected,
    Penalize,
    Persist,
    Publish,
    ReadOutgoing,
    SendRequest,
    SlowTransfer,
    Tick,
    Truncate,
    Withdraw,
)
from node.driver.block_work import SEPARATE_READS_MAX, BlockWork, BringStorage, Work
from node.driver.core_requests import CoreRequests
from node.driver.inbox import Inbox
from node.driver.penalties import Penalties
from node.driver.store import NodeStore
from node.executors.executor import Executor
from node.executors.requests import work
from node.faults.bundle_gate import BundleGate
from node.faults.chaos import DelayedGossip
from node.faults.personas.persona import Action, Persona, Send
from node.faults.personas.second_blocks import BuildBoth
from p2p import network as net
from p2p.messages import GossipPayload, TransactionBatch, encode_request
from p2p.topics import Topic
from p2p.transfers import REQUEST_TIMEOUT_SECONDS
from primitives.errors import Unavailable
from primitives.receipts import Bundle
from primitives.votes import Instance

if TYPE_CHECKING:
    from p2p.adapter.host import Network

TURN_EVENTS_MAX = 64
"""Maximum number of events that the core handles in one iteration of its loop. Their effects are performed together afterwards."""
DELAYED_MESSAGES_MAX = 4096
"""Maximum number of outgoing messages delayed by fault injection. Further ones are dropped and counted."""


def clocks() -> Now:
    """Return the system's monotonic and wall time, in milliseconds."""
    return Now(time.monotonic_ns() // 1_000_000, time.time_ns() // 1_000_000)


class PeerGreeter(Protocol):
    """Tells the core of a new peer once it has been greeted, or never."""

    members: set[net.PeerId]
    """The peers that the core knows of."""

    def on_connected(self, peer: net.PeerId) -> None: ...

    def on_disconnected(self, peer: net.PeerId) -> None: ...


class _PauseRequest:
    """A request to pause the core's event loop after its current iteration."""

    def __init__(self, *, restart: bool) -> None:
        self.restart = restart
        """True to cancel all work in progress and restart the core after the pause."""
        self.reached = trio.Event()
        self.over = trio.Event()


class CoreLoop:
    """Feeds events to the core and performs its effects on the store, the network and the executors."""

    def __init__(
        self,
        core: Core,
        store: NodeStore,
        network: Network,
        inbox: Inbox,
        penalties: Penalties,
        links: Mapping[int, Executor],
        topics: Mapping[str, Topic],
        observe: Callable[[str, Mapping[str, str], float], None],
        admit: Callable[[Admit], None],
        persona: Persona | None = None,
        gate: BundleGate | None = None,
        now: Callable[[], Now] = clocks,
        bring_storage: BringStorage | None = None,
        greeter: PeerGreeter | None = None,
    ) -> None:
        """Create the loop. `persona` and `gate` are used only to inject faults. Without `greeter`, the core learns of every peer."""
        self._greeter = greeter
        self._now = now
        self._core = core
        self._store = store
        self._network = network
        self._inbox = inbox
        self._penalties = penalties
        self._links = links
        self._topics = topics
        self._names = {topic: name for name, topic in topics.items()}
        self._observe = observe
        self._admit = admit
        self._block_work = BlockWork(links, observe, bring_storage)
        self._requests = CoreRequests(network, inbox, penalties, observe)
        self._persona = persona
        self._gate = gate
        self._late = DelayedGossip(self._receive_delayed, observe)
        self._delay_seconds = 0.0
        self._delay_until = 0.0
        self._delayed = 0
        self._telling: set[tuple[str, Instance]] = set()
        """The peer and consensus instance of each certificate that is being sent directly."""
        self._executing: dict[int, tuple[bytes, int]] = {}
        """The (block root, execution id) of each shard's most recent block execution. The id is needed to cancel the execution."""
        self._executed = 0
        self._nursery: trio.Nursery | None = None
        self._stop: _PauseRequest | None = None

    def delay_gossip(self, seconds: float, for_seconds: float) -> None:
        """Delay all outgoing gossip by `seconds` for the next `for_seconds`. Used for fault injection."""
        self._delay_seconds = seconds
        self._delay_until = trio.current_time() + for_seconds

    async def run(self, after_turn: Callable[[], None]) -> None:
        """Run the core until cancelled. Call `after_turn` after each iteration, when its records are on disk."""
        while True:
            async with trio.open_nursery() as nursery:
                self._nursery = nursery
                nursery.start_soon(self._forward_network)
                if self._gate is not None:
                    nursery.start_soon(self._gate.run, self._release)
                await self._perform(self._core.start())
                stop = await self._run_until_restart(after_turn)
                nursery.cancel_scope.cancel()
            self._discard_pending()
            stop.reached.set()
            await stop.over.wait()
            for peer in self._network.peers() if self._greeter is None else sorted(self._greeter.members):
                self._inbox.tell_nowait(PeerConnected(peer))

    async def _run_until_restart(self, after_turn: Callable[[], None]) -> _PauseRequest:
        """Process events, pausing on request, until a restart is requested."""
        while True:
            await self._turn()
            after_turn()
            if self._inbox.has_effects or self._inbox.event_count:  # Otherwise the next turn yields, as it waits for an event.
                await trio.lowlevel.checkpoint()
            stop = self._stop
            if stop is not None and stop.restart:
                return stop
            if stop is not None:
                stop.reached.set()
                await stop.over.wait()

    def _discard_pending(self) -> None:
        """Discard all queued events, scheduled effects and delayed gossip."""
        self._inbox.clear()
        self._late.forget()
        self._delayed = 0

    @asynccontextmanager
    async def paused(self, *, restart: bool) -> AsyncIterator[None]:
        """Pause the loop during the `async with` block. Only one caller may do so at a time.

        If `restart` is true, cancel all work in progress, and restart the core afterwards.
        """
        assert self._stop is None, "one at a time"
        stop = _PauseRequest(restart=restart)
        self._stop = stop
        try:
            self._inbox.perform_soon([])
            await stop.reached.wait()
            yield
        finally:
            self._stop = None
            stop.over.set()

    async def _turn(self) -> None:
        events: list[Event] = []
        deadline_ms = self._core.deadline_ms
        wait_seconds = math.inf if deadline_ms is None else (deadline_ms - self._now().monotonic_ms) / 1000
        if not self._inbox.has_effects:
            with trio.move_on_after(max(0.0, wait_seconds)):
                self._take(await self._inbox.receive(), events)
        for _ in range(self._inbox.event_count):
            if len(events) >= TURN_EVENTS_MAX:
                break
            self._take(self._inbox.receive_nowait(), events)
        effects = self._inbox.take_effects()
        if events:
            effects.extend(self._core.handle_all(events, self._now()))
        now = self._now()
        if self._core.is_due(now):
            effects.extend(self._core.handle(Tick(), now))
        await self._perform(effects)

    def _take(self, event: Event | None, events: list[Event]) -> None:
        """Append an event to `events`. Skip gossip whose sender has since been disconnected or banned."""
        if isinstance(event, PeerConnected | PeerDisconnected):
            self._penalties.on_connection_event(event.peer)
        if event is not None and not (isinstance(event, GossipReceived) and self._penalties.discards_gossip(event.peer)):
            events.append(event)

    def _route_to_admission(self, heard: GossipReceived) -> bool:
        """Pass gossiped transactions straight to the validation queue, bypassing the core. Return False for any other kind of message."""
        if not isinstance(heard.message, TransactionBatch):
            return False
        if not self._penalties.discards_gossip(heard.peer):
            self._admit(Admit(heard.topic.chain, heard.peer, heard.message.transactions))
        return True

    async def _forward_network(self) -> None:
        async for event in self._network.events:
            match event:
                case net.GossipReceived(peer, name, message, size_bytes):
                    assert isinstance(message, GossipPayload), "the decoder of every topic is decode_gossip"
                    heard = GossipReceived(peer, self._topics[name], message)
                    lag_ms = 0 if self._persona is None else self._persona.lag_ms()
                    if lag_ms:
                        assert self._nursery is not None
                        self._late.add(self._nursery, heard, size_bytes, lag_ms / 1000)
                    elif not self._route_to_admission(heard):
                        try:
                            self._inbox.tell_nowait(heard)  # This saves a turn of the event loop.
                        except trio.WouldBlock:
                            await self._inbox.tell(heard)
                case net.PeerConnected(peer) if self._greeter is not None:
                    self._greeter.on_connected(peer)
                case net.PeerConnected(peer):
                    await self._inbox.tell(PeerConnected(peer))
                case net.PeerDisconnected(peer):
                    if self._greeter is not None:
                        self._greeter.on_disconnected(peer)
                    self._late.forget(peer)
                    await self._inbox.tell(PeerDisconnected(peer))
                case net.SlowTransfer():
                    await self._inbox.tell(SlowTransfer())

    # -- effects

    async def _perform(self, effects: Sequence[Effect]) -> None:
        await self._store.write([effect for effect in effects if isinstance(effect, Persist)])
        assert self._nursery is not None
        performed: Sequence[Action] = effects
        if self._persona is not None:
            performed = [altered for effect in effects for altered in self._persona.alter(effect)]
        reads: dict[int, list[ReadOutgoing]] = {}
        for effect in performed:
            late_ms = 0
            if isinstance(effect, Send):
                late_ms = effect.delay_ms
                effect = effect.publish
            match effect:
                case Persist():
                    pass
                case Publish(_, Bundle() as bundle) if self._gate is not None and not self._gate.may_push(bundle):
                    pass
                case Publish(topic, message):
                    self._publish(self._names[topic], message.encode(), late_ms / 1000)
                case Observe(name, labels, value):
                    self._observe(name, labels, value)
                case Penalize(peer, reason):
                    self._penalties.penalize(peer, reason)
                case Admit():
                    self._admit(effect)
                case Notify():
                    self._nursery.start_soon(self._tell, effect)
                case SendRequest():
                    self._nursery.start_soon(self._requests.send, effect)
                case CancelRequest(request_id):
                    self._requests.cancel(request_id)
                case Execute():
                    # Numbered here, because tasks start in arbitrary order.
                    self._executed += 1
                    self._executing[effect.shard] = (effect.root, self._executed)
                    self._nursery.start_soon(self._work_on, effect, None if effect.certified else self._executed)
                case Withdraw(shard, root):
                    executing = self._executing.get(shard)
                    if executing is not None and executing[0] == root:
                        self._nursery.start_soon(self._withdraw, shard, executing[1])
                case MarkCrosslinked():
                    self._nursery.start_soon(self._block_work.mark_crosslinked, effect)
                case Build() | BuildBoth() | Finalize() | Truncate():
                    self._nursery.start_soon(self._work_on, effect)
                case ReadOutgoing():
                    reads.setdefault(effect.source, []).append(effect)
        self._start_reads(reads)

    def _publish(self, name: str, payload: bytes, late_seconds: float = 0.0) -> None:
        if trio.current_time() < self._delay_until:
            late_seconds += self._delay_seconds
        if late_seconds:
            self._do_later(late_seconds, self._publish_now, name, payload)
        else:
            self._publish_now(name, payload)

    def _publish_now(self, name: str, payload: bytes) -> None:
        try:
            self._network.publish(name, payload)
        except net.PayloadTooLarge:
            # The protocol tolerates lost gossip.
            self._observe("limit_hits", {"limit": "gossip_bytes_max"}, 1)

    def _do_later(self, seconds: float, action: Callable[..., object], *arguments: object) -> None:
        if self._delayed >= DELAYED_MESSAGES_MAX:
            self._observe("limit_hits", {"limit": "delayed_messages_max"}, 1)
        else:
            assert self._nursery is not None
            self._delayed += 1
            self._nursery.start_soon(self._wait_and_do, seconds, action, arguments)

    async def _wait_and_do(self, seconds: float, action: Callable[..., object], arguments: Sequence[object]) -> None:
        await trio.sleep(seconds)
        self._delayed -= 1
        action(*arguments)

    def _receive_delayed(self, heard: GossipReceived) -> None:
        if not self._route_to_admission(heard):
            self._inbox.offer(heard)

    async def _tell(self, tell: Notify) -> None:
        """Send a certificate to a lagging peer, unless one of the same consensus run is on its way. More would clog a slow link."""
        key = tell.peer, tell.message.certificate.instance
        if key in self._telling:
            self._observe("limit_hits", {"limit": "certificates_in_flight_max"}, 1)
            return
        self._telling.add(key)
        try:
            await self._network.request(net.PeerId(tell.peer), encode_request(tell.message), REQUEST_TIMEOUT_SECONDS)
        except net.RequestFailed as error:
            self._observe("requests_failed", {"reason": error.reason.value}, 1)
        finally:
            self._telling.discard(key)

    async def _work_on(self, effect: Work, number: int | None = None) -> None:
        await self._report(await self._block_work.event_of(effect, number))

    def _start_reads(self, reads: Mapping[int, Sequence[ReadOutgoing]]) -> None:
        """Start to read pages of outgoing receipts, given by source shard."""
        assert self._nursery is not None
        for source, effects in reads.items():
            if len(effects) > SEPARATE_READS_MAX:
                self._nursery.start_soon(self._block_work.read_pages, source, effects, self._report)
                continue
            for effect in effects:
                self._nursery.start_soon(self._work_on, effect)

    async def _report(self, event: Event) -> None:
        if isinstance(event, OutgoingRead) and event.bundle is not None and self._gate is not None:
            for page in self._gate.own(event.bundle) or (None,):
                await self._inbox.tell(OutgoingRead(event.source, event.destination, page, event.is_missing))
        else:
            await self._inbox.tell(event)

    async def _withdraw(self, shard: int, number: int) -> None:
        # The execution's own response reports the outcome. An execution that cannot be withdrawn runs to completion.
        try:
            await self._links[shard].request(work.WithdrawExecutions(number))
        except Unavailable:
            self._observe("limit_hits", {"limit": "executor_unavailable"}, 1)

    async def _release(self, bundle: Bundle) -> None:
        await self._inbox.tell(OutgoingRead(bundle.source, bundle.destination, bundle))
