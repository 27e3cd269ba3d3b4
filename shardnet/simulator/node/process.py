"""One run of a simulated node, from its start to its crash: the real core and the daemon's real components."""

from __future__ import annotations

import functools
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from random import Random
from typing import Any, assert_never, cast

from node.core import effects as fx
from node.core.core import Core
from node.driver.block_work import BlockWork, Work, complete
from node.driver.peer_client import PeerClient
from node.driver.pruning import Pruning, Step
from node.driver.shard_rotation import ShardRotation
from node.driver.state_sync import StateSync
from node.faults.personas.persona import Action, Persona, Send
from node.faults.personas.second_blocks import BuildBoth
from node.peers.serving import Server
from p2p.messages import TransactionBatch, decode_response, encode_request
from primitives.blocks import Evidence
from primitives.errors import InvalidTransaction
from primitives.instructions import Instruction
from primitives.types import ValidatorIndex
from shard.pool import Pool, PoolLimits
from shardnet.simulator.environment import Environment
from shardnet.simulator.node.admission import admit, is_peer_fault
from shardnet.simulator.node.clock import NodeClock
from shardnet.simulator.node.folder import Folder
from shardnet.simulator.node.hosting import OpenShards, SimulatedHost
from shardnet.simulator.node.jobs import Jobs
from shardnet.simulator.node.port import Inbox, Port
from shardnet.simulator.node.settings import Settings
from shardnet.simulator.node.turns import Ticker, Turns
from shardnet.simulator.overload import Load
from shardnet.simulator.runtime import SimulatedRuntime

PRUNING_ROUND_MS = (4000, 12_000)
"""Minimum and maximum simulated time between two rounds of pruning. A node draws its interval when it starts."""
PRUNING_STEP_MS = (1, 60)
"""Minimum and maximum simulated duration of a step of pruning."""


def ignore(*arguments: object) -> None:
    """Discard a metric or a report."""


@dataclass(frozen=True, slots=True)
class Callbacks:
    """The calls from a process to the node that runs it."""

    after_turn: Callable[[], None]
    after_events: Callable[[list[fx.Event]], None]
    """Called after the core has handled a batch of network events."""
    on_release: Callable[[int], None]
    """Called with a shard that the core no longer follows."""
    on_pruned: Callable[[Step], None]
    crash: Callable[[int], None]
    """Stops the node for the given time in ms."""


class NodeProcess:
    """The driver of one core on simulated time. It feeds events to the core, and performs its effects."""

    def __init__(
        self, world: Environment[Any], index: int, settings: Settings, folder: Folder, clock: NodeClock, load: Load, callbacks: Callbacks
    ) -> None:
        """Open the databases in `folder`, and load the core from them. The caller takes the first turn, `Core.start`."""
        self._clock = clock
        self._callbacks = callbacks
        self._decode = world.transaction
        self._is_withheld = functools.partial(world.network.withholds, index)
        folder.store.records.is_requested = settings.is_compact
        self.shards = OpenShards(folder.disks)
        heads = {shard: executor.head() for shard, executor in self.shards.followed.items()}
        block, state = world.beacon_genesis
        self.core = Core(
            genesis=world.genesis,
            genesis_block=block,
            genesis_state=state,
            heads=heads,
            pools={shard: Pool(PoolLimits()) for shard in heads},
            scheme=world.keys.scheme(settings.validator),
            local=() if settings.validator is None else (ValidatorIndex(settings.validator),),
            read=folder.store.read,
            scan=folder.store.scan,
            now=clock.now(),
            transition=world.transition,
            replay_blocks_max=settings.replay_blocks_max,
            archived_shards=settings.archived_shards,
            trusted=settings.trusted,
            checkpoint_start=settings.checkpoint_start,
            has_lost_votes=folder.has_lost_votes,
            accepted_version=settings.accepted_version,
            unknown_versions=settings.unknown_versions,
        )
        self.persona: Persona | None = None
        """The object that makes this node misbehave, or None if it is honest."""
        if settings.persona_type is not None:
            self.persona = settings.persona_type(self.core, Random(f"persona {world.seed} {index} {clock.boot}"), can_choose=True)
        self.turns = Turns(folder, clock, load, self._perform, self._end_turn, callbacks.crash)
        self.inbox = Inbox(clock, load, lambda events: self.turns.take(lambda: self._handle_all(events)))
        self._ticker = Ticker(clock, lambda: self.receive(fx.Tick()))
        self._port = Port(world, index)
        links = cast(Any, self.shards.links)
        self._block_work = BlockWork(links, ignore)
        self._jobs = Jobs(self._block_work, world.machines[index], clock, load, world.rng, self._on_job_done)
        runtime = SimulatedRuntime(lambda: clock.now_ms, clock.later, extends_requests=world.extends_requests)
        self._server = Server(self.core, cast(Any, folder.store), links, runtime=runtime)
        peers = PeerClient(self.core.context.fetcher.followers, self._port.request, ignore, self._port.penalize, runtime)
        self.state_sync = StateSync(self.core, peers, ignore, self._port.penalize, self._act)
        host = SimulatedHost(self.core, self.shards, folder, self.turns, clock, load, self._on_release)
        kept = frozenset() if settings.follows_seats else settings.shards
        self.rotation = ShardRotation(self.core, host, self.state_sync, runtime.spawn, kept, runtime)
        if settings.retention is not None:
            slow = SimulatedRuntime(lambda: clock.now_ms, lambda ms, action: clock.later(ms + world.rng.randint(*PRUNING_STEP_MS), action))
            pruning = Pruning(
                parameters=world.genesis.parameters,
                store=folder.store,
                links=self.shards.links,
                retention=settings.retention,
                on_step=callbacks.on_pruned,
                fetched=self.core.joiners.fetched,
                runtime=slow,
            )
            runtime.spawn(functools.partial(pruning.run, world.rng.randint(*PRUNING_ROUND_MS) / 1000))

    # -- input

    def receive(self, event: fx.Event) -> None:
        """Pass one event to the core on its own, without batching it with others."""
        if self._clock.is_running:
            self.turns.take(lambda: self.core.handle(event, self._clock.now()))

    def submit_batch(self, shard: int, raws: Sequence[bytes], *, is_local: bool, peer: str | None = None) -> None:
        """Submit signed transactions to a shard's pool in one turn. `peer` is the node that has gossiped them, if any."""
        if self._clock.is_running:
            self.turns.take(lambda: self._submit(shard, raws, is_local, peer))

    def instruct(self, instruction: Instruction) -> None:
        """Submit a signed request from this node's validator to the beacon chain, such as an exit or a commission change."""
        self.turns.take(lambda: self.core.submit_instruction(instruction, self._clock.now()))

    def accuse(self, evidence: Evidence) -> None:
        """Submit slashing evidence, as a client of this node would."""
        self.turns.take(lambda: self.core.submit_evidence(evidence, self._clock.now()))

    def respond(self, peer: str, request: Any) -> Any:
        """Return this node's response to a peer's request. Both are encoded and decoded, as on a real connection."""
        payload = encode_request(request)
        honest = complete(self._server.answer(peer, payload))
        return decode_response(request, honest if self.persona is None else self.persona.answer(payload, honest))

    def _on_job_done(self, event: fx.Event) -> None:
        if isinstance(event, fx.OutgoingRead) and self._is_withheld(event.bundle):
            event = replace(event, bundle=None)
        self._callbacks.after_events([event])
        self.receive(event)

    def _handle_all(self, events: list[fx.Event]) -> list[fx.Effect]:
        """Pass events to the node's core and return the effects. Gossiped transactions bypass the core and go to admission."""
        others: list[fx.Event] = []
        admitted: list[fx.Effect] = []
        for event in events:
            if not (isinstance(event, fx.GossipReceived) and isinstance(event.message, TransactionBatch)):
                others.append(event)
            elif event.topic.chain in self.core.shards:
                admitted.append(fx.Admit(event.topic.chain, event.peer, event.message.transactions))
        effects = self.core.handle_all(others, self._clock.now())
        self._callbacks.after_events(events)
        return effects + admitted

    def _submit(self, shard: int, raws: Sequence[bytes], is_local: bool, peer: str | None) -> list[fx.Effect]:
        if shard not in self.shards.followed:
            return []  # the shard was released while this turn waited
        now = self._clock.now()
        submissions = []
        effects: list[fx.Effect] = []
        for transaction, sender in map(self._decode, raws):
            try:
                submissions.append(admit(self.core, shard, self.shards.followed[shard], transaction, sender, now, is_local=is_local))
            except InvalidTransaction as error:
                if peer is not None and is_peer_fault(error):
                    effects.append(fx.Penalize(peer, error.reason))
        if submissions:
            effects += self.core.submit(shard, self.core.shards[shard].tree.head.info.root, submissions, now)[1]
        return effects

    # -- effects

    def _perform(self, effect: fx.Effect) -> None:
        for action in (effect,) if self.persona is None else self.persona.alter(effect):
            self._act(action)

    def _act(self, effect: Action) -> None:
        match effect:
            case fx.Observe() | fx.Persist():
                pass  # The simulator keeps no metrics, and `Turns` has written the records.
            case fx.Publish():
                self._port.gossip(Send(effect))
            case Send():
                self._port.gossip(effect)
            case BuildBoth():
                self._work_on(effect.honest.shard, effect)
            case fx.Notify(peer, message):
                self._port.notify(peer, message)
            case fx.SendRequest(request_id, peer, request):
                self._port.send_request(request_id, peer, request)
            case fx.CancelRequest(request_id):
                self._port.cancel_request(request_id)
            case fx.Admit(shard, peer, transactions):
                self.submit_batch(shard, transactions, is_local=peer is None, peer=peer)
            case fx.Execute() | fx.Build() | fx.Finalize() | fx.Truncate():
                self._work_on(effect.shard, effect)
            case fx.Withdraw(shard, root):
                self._jobs.withdraw(shard, root)
            case fx.ReadOutgoing(source):
                self._work_on(source, effect)
            case fx.MarkCrosslinked():
                if effect.shard in self.shards.links:
                    complete(self._block_work.mark_crosslinked(effect))
            case fx.Penalize(peer, reason):
                self._port.penalize(peer, reason)
            case _:
                assert_never(effect)

    def _work_on(self, shard: int, effect: Work) -> None:
        if shard in self.shards.followed:  # Otherwise the shard was released in the same turn.
            self._jobs.add(shard, effect)

    def _end_turn(self) -> None:
        self._callbacks.after_turn()
        self.rotation.after_turn()
        deadline_ms = self.core.deadline_ms
        assert deadline_ms is not None, "a node with peers polls them"
        self._ticker.wake_by(deadline_ms)

    def _on_release(self, shard: int) -> None:
        self._jobs.discard(shard)
        self._callbacks.on_release(shard)
