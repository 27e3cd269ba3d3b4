"""A simulated node: the real core over in-memory databases, driven on simulated time."""

from __future__ import annotations

import functools
from collections import deque
from collections.abc import Callable, Collection
from dataclasses import dataclass
from random import Random
from typing import Any, cast

from node.core import effects as fx
from node.core.core import Core
from node.driver.block_work import BlockWork, Work, complete
from node.driver.peer_client import PeerClient
from node.driver.pruning import Pruning, Step
from node.driver.runtime import WithoutPauses
from node.driver.shard_rotation import ShardRotation
from node.driver.state_sync import StateSync
from node.faults.personas.persona import Action, Persona, Send
from node.faults.personas.second_blocks import BuildBoth
from node.peers.serving import Server
from p2p.messages import ConsensusBatch, TransactionBatch, decode_gossip, decode_request, decode_response, encode_request
from p2p.topics import Topic, TopicKind
from primitives.blocks import Evidence
from primitives.errors import InvalidTransaction, Reason
from primitives.instructions import Instruction
from primitives.settings.retention import Retention
from primitives.settings.trust import TrustedBlock
from primitives.types import ValidatorIndex
from shard.pool import Pool, PoolLimits
from shardnet.simulator.admission import admit, is_peer_fault
from shardnet.simulator.environment import Environment
from shardnet.simulator.executors import Disk, Executor
from shardnet.simulator.executors.link import Link
from shardnet.simulator.hosting import SimulatedHost
from shardnet.simulator.overload import EXECUTOR_FREEZE, FREEZE, Load
from shardnet.simulator.runtime import SimulatedRuntime, Wait
from shardnet.simulator.storage import CrashingDatabase, SimulatedStore

SYNC_MS = 3
"""Simulated time in ms that it takes to sync a write to disk."""
EXECUTION_MS = (2, 25)
"""Minimum and maximum simulated duration of an executor job, in ms. Each job's duration is drawn at random."""
WITHDRAWAL_MS = 2
"""Simulated time that it takes to cancel a block's execution."""
LOOP_MS = 20
"""Interval in ms at which a simulated node processes its queued network messages. Like the real node, it handles them in batches."""
PRUNING_ROUND_MS = (4000, 12_000)
"""Minimum and maximum simulated time between two rounds of pruning. A node draws its interval when it starts."""
PRUNING_STEP_MS = (1, 60)
"""Minimum and maximum simulated duration of a step of pruning."""


@dataclass(slots=True, eq=False)
class _Job:
    """A job queued on a simulated executor."""

    effect: Any
    cost_ms: int
    due_ms: int = 0
    result: fx.Event | None = None
    """The job's result, once it is computed. The node receives it only after the modelled time of any slow transactions has passed."""


def _ignore(*arguments: object) -> None:
    """Discard a metric or a report."""


class SimulatedNode:
    """One node of a simulated network: the real core with simulated storage, executors and clocks."""

    def __init__(self, world: Environment[SimulatedNode], index: int, shards: Collection[int], *, is_validator: bool) -> None:
        """Create a node that hosts `shards`. A node that is not a validator follows the chains without voting."""
        self.world = world
        self.index = index
        self.name = f"node-{index}"
        self.validator = index if is_validator else None
        """Index of the validator whose key this node has, or None. A change takes effect when the node next starts."""
        self.store = SimulatedStore()
        self.disks: dict[int, Disk] = {shard: world.new_disk(shard, index) for shard in shards}
        self.downloads: dict[int, Disk] = {}
        """The disks that receive a newer state while the shard's own disk is still in use."""
        self.has_lost_votes = False
        """True while the store has fewer synced writes than the daemon's record beside it would show."""
        self.free_bytes: int | None = None
        self.executors: dict[int, Executor] = {}
        self.links: dict[int, Link] = {}
        self._listed = frozenset(shards)
        self.runtime = SimulatedRuntime(lambda: world.now_ms, self.later)
        self.load = Load(lambda: world.now_ms)
        self.peer_fault: str | None = None
        """A name from `shardnet.simulator.faults.PEER_FAULTS`, if this node serves its peers badly."""
        self.replay_blocks_max: int | None = None
        self.trusted: TrustedBlock | None = None
        self.accepted_version: int | None = None
        self.unknown_versions: frozenset[int] = frozenset()
        """The block versions that this node's release lacks. A change takes effect when the node next starts."""
        self.persona_type: type[Persona] | None = None
        """The class that implements this node's misbehaviour, or None if the node is honest."""
        self.persona: Persona | None = None
        """The object that makes this node misbehave, or None if it is honest. Every restart creates a new one."""
        self.is_alive = False
        self.boot = 0
        self.skew_ms = 0
        """This node's wall clock is this many ms ahead of simulated time."""
        self._armed_crash: tuple[int | None, int] | None = None
        self._inbox: list[fx.Event] = []
        self._turns: deque[Callable[[], list[fx.Effect]]] = deque()
        """Pending calls to the node's state machine (`core`). They queue up while the node waits for a simulated disk sync."""
        self._is_busy = False
        self._tick_ms: int | None = None
        self.follows_seats = False
        """True if the node starts and stops hosting shards as its validator joins and leaves their committees."""
        self.join_ms = 0
        """Additional simulated time that the node needs to start hosting a shard."""
        self._jobs: dict[int, deque[_Job]] = {}
        """Each shard executor's queue of unfinished jobs. An executor runs one job at a time."""
        self.retention: Retention | None = None
        """The history that this node keeps, or None for all of it. A change takes effect when the node next starts."""
        self.joining: dict[int, Executor] = {}
        """The executors that are downloading their shard's state. They have a disk, but the core does not follow them yet."""
        self._pruning_crash: tuple[int, int] | None = None

    # -- lifecycle

    def start(self) -> None:
        """Start the node from the contents of its disks."""
        world = self.world
        genesis = self.world.genesis
        self.is_alive = True
        self.boot = self.boot + 1
        self._is_busy = False
        self._tick_ms = None
        self._turns.clear()
        self._inbox.clear()
        self._jobs.clear()
        self.joining.clear()
        self._armed_crash = None
        self.executors = {shard: disk.open() for shard, disk in self.disks.items()}
        heads = {shard: executor.head() for shard, executor in self.executors.items()}
        block, state = world.beacon_genesis
        self.core = Core(
            genesis=genesis,
            genesis_block=block,
            genesis_state=state,
            heads=heads,
            pools={shard: Pool(PoolLimits()) for shard in heads},
            scheme=world.keys.scheme(self.validator),
            local=() if self.validator is None else (ValidatorIndex(self.validator),),
            read=self.store.read,
            scan=self.store.scan,
            now=self.clocks(),
            transition=world.transition,
            replay_blocks_max=self.replay_blocks_max,
            trusted=self.trusted,
            has_lost_votes=self.has_lost_votes,
            accepted_version=self.accepted_version,
            unknown_versions=self.unknown_versions,
        )
        if self.persona_type is not None:
            self.persona = self.persona_type(self.core, Random(f"persona {world.seed} {self.index} {self.boot}"), can_choose=True)
        self.links = {shard: Link(executor) for shard, executor in self.executors.items()}
        self._start_components()
        self._take_turn(self.core.start)

    def _start_components(self) -> None:
        """Create the real daemon components: block building and execution, the peer request server, state sync, rotation and pruning."""
        core = self.core
        world = self.world
        store = cast(Any, self.store)
        links = cast(Any, self.links)
        self._block_work = BlockWork(links, _ignore)
        self.server = Server(core, store, links, runtime=self.runtime)
        peers = PeerClient(core.context.fetcher.followers, self._request, _ignore, self._penalize, self.runtime)
        self.state_sync = StateSync(core, peers, _ignore, self._penalize, self._act)
        kept = frozenset() if self.follows_seats else self._listed
        self.rotation = ShardRotation(core, SimulatedHost(self), self.state_sync, self.runtime.spawn, kept, self.runtime)
        if self.retention is not None:
            slow = SimulatedRuntime(lambda: world.now_ms, lambda ms, action: self.later(ms + world.rng.randint(*PRUNING_STEP_MS), action))
            pruning = Pruning(
                parameters=world.genesis.parameters,
                store=self.store,
                links=self.links,
                retention=self.retention,
                on_step=self._on_pruned,
                fetched=core.joiners.fetched,
                runtime=slow,
            )
            self.runtime.spawn(functools.partial(pruning.run, world.rng.randint(*PRUNING_ROUND_MS) / 1000))

    def prune_stopped(self, retention: Retention) -> None:
        """Prune the disks of this stopped node, as `shardnet prune` does."""
        links = {shard: Link(disk.open()) for shard, disk in self.disks.items()}
        pruning = Pruning(self.world.genesis.parameters, self.store, links, retention, _ignore, runtime=WithoutPauses())
        complete(pruning.prune_stopped(self.world.beacon_genesis[1]))

    def new_disk(self, shard: int) -> Disk:
        return self.world.new_disk(shard, self.index)

    def crash(self) -> None:
        """Stop the node abruptly, losing a random suffix of its unsynced writes."""
        self.is_alive = False
        databases: list[Disk | CrashingDatabase] = [self.store.database, *self.disks.values(), *self.downloads.values()]
        for database in databases:
            database.crash(self.world.rng.randint(0, database.unsynced))

    def arm_crash(self, effects_kept: int | None, down_ms: int) -> None:
        """Make the node crash at its next disk sync and stay down for `down_ms`.

        If `effects_kept` is None, the node crashes just before the sync. Otherwise it completes the sync, performs that many more effects
        (such as sending a message), and then crashes.
        """
        self._armed_crash = (effects_kept, down_ms)

    def arm_pruning_crash(self, steps: int, down_ms: int) -> None:
        """Schedule a crash in the middle of pruning, after `steps` more disk writes. The node then stays down for `down_ms`."""
        self._pruning_crash = (steps, down_ms)

    def disarm_crash(self) -> None:
        self._armed_crash = None
        self._pruning_crash = None

    def clocks(self) -> fx.Now:
        return fx.Now(self.world.now_ms, self.world.genesis.timestamp * 1000 + self.world.now_ms + self.skew_ms)

    def later(self, delay_ms: int, action: Any, *arguments: Any) -> None:
        """Schedule `action` after `delay_ms`. It is skipped if the node crashes in the meantime, and waits while the node is frozen."""
        self.world.at(self.world.now_ms + delay_ms, functools.partial(self._run_due, self.boot, action, arguments))

    def _run_due(self, boot: int, action: Any, arguments: tuple[Any, ...]) -> None:
        if not self.is_alive or self.boot != boot:
            return
        if frozen_ms := self.load.left_ms(FREEZE):
            self.later(frozen_ms, action, *arguments)
        else:
            action(*arguments)

    # -- turns

    def receive(self, event: fx.Event) -> None:
        """Pass one event to the core on its own, without batching it with others."""
        if self.is_alive:
            self._take_turn(lambda: self.core.handle(event, self.clocks()))

    def hear(self, event: fx.GossipReceived) -> None:
        """Add gossip to the node's inbox, once the node has read the messages that arrived before it."""
        wait_ms = self.load.queue_gossip(event.topic.chain)
        if wait_ms:
            self.later(wait_ms, self.enqueue, event)
        elif wait_ms is not None:
            self.enqueue(event)

    def enqueue(self, event: fx.Event) -> None:
        """Add a network event to the node's inbox. The inbox is processed as a batch every `LOOP_MS`."""
        if self.is_alive:
            if not self._inbox:
                loop_ms = self.load.scaled_ms(LOOP_MS)
                self.later(loop_ms - self.world.now_ms % loop_ms, self._drain_inbox)
            self._inbox.append(event)

    def _drain_inbox(self) -> None:
        events = self._inbox
        self._inbox = []
        self._take_turn(lambda: self._handle_all(events))

    def _handle_all(self, events: list[fx.Event]) -> list[fx.Effect]:
        """Pass events to the node's core and return the effects. Gossiped transactions bypass the core and go to admission."""
        others: list[fx.Event] = []
        admitted: list[fx.Effect] = []
        for event in events:
            match event:
                case fx.GossipReceived(peer, topic, TransactionBatch(transactions)):
                    if topic.chain in self.core.shards:
                        admitted.append(fx.Admit(topic.chain, peer, transactions))
                case _:
                    others.append(event)
        effects = self.core.handle_all(others, self.clocks())
        self.world.checks.after_events(self, events)
        return effects + admitted

    def submit(self, shard: int, raw: bytes, *, is_local: bool, peer: str | None = None) -> None:
        if self.is_alive:
            self._take_turn(lambda: self._submit(shard, raw, is_local, peer))

    def instruct(self, instruction: Instruction) -> None:
        """Submit a signed request from this node's validator to the beacon chain, such as an exit or a commission change."""
        self._take_turn(lambda: self.core.submit_instruction(instruction, self.clocks()))

    def accuse(self, evidence: Evidence) -> None:
        """Submit slashing evidence, as a client of this node would."""
        self._take_turn(lambda: self.core.submit_evidence(evidence, self.clocks()))

    def _submit(self, shard: int, raw: bytes, is_local: bool, peer: str | None) -> list[fx.Effect]:
        if shard not in self.executors:
            return []  # the shard was released while this turn waited
        transaction, sender = self.world.transaction(raw)
        try:
            submission = admit(self.core, shard, self.executors[shard], transaction, sender, self.clocks(), is_local=is_local)
        except InvalidTransaction as error:
            return [fx.Penalize(peer, error.reason)] if peer is not None and is_peer_fault(error) else []
        return self.core.submit(shard, self.core.shards[shard].tree.head.info.root, (submission,), self.clocks())[1]

    def _take_turn(self, turn: Callable[[], list[fx.Effect]]) -> None:
        """Queue `turn`, a call to the node's state machine. It runs once the effects of all earlier calls have been performed."""
        self._turns.append(turn)
        if not self._is_busy:
            self._run_turns()

    def after_turn(self, turn: Callable[[], list[fx.Effect]], action: Callable[[], None]) -> None:
        """Queue a call to the node's state machine, and run `action` once that call's writes are on disk."""

        def resume() -> list[fx.Effect]:
            self.later(0, action)
            return []

        self._turns.append(turn)
        self._take_turn(resume)

    def _run_turns(self) -> None:
        self._is_busy = True
        if frozen_ms := self.load.left_ms(FREEZE):
            self.later(frozen_ms, self._run_turns)
            return
        while self._turns:
            records: list[tuple[bytes, bytes | None]] = []
            others: list[fx.Effect] = []
            is_durable = False
            for effect in self._turns.popleft()():
                if isinstance(effect, fx.Persist):
                    records.append((effect.key, effect.value))
                    is_durable = is_durable or effect.durable
                else:
                    others.append(effect)
            self.store.database.write_batch(records, sync=False)
            if is_durable:
                if self._armed_crash is not None and self._armed_crash[0] is None:
                    self.world.crash(self, self._armed_crash[1])
                else:
                    self.later(self.load.scaled_ms(SYNC_MS), self._synced, others)
                return
            self._apply_effects(others)
        self._is_busy = False

    def _synced(self, effects: list[fx.Effect]) -> None:
        self.store.database.sync()
        self.has_lost_votes = False
        if self._armed_crash is not None and self._armed_crash[0] is not None:
            for effect in effects[: self._armed_crash[0]]:
                self._apply_effect(effect)
            self.world.crash(self, self._armed_crash[1])
        else:
            self._apply_effects(effects)
            self._run_turns()

    def _apply_effects(self, effects: list[fx.Effect]) -> None:
        for effect in effects:
            self._apply_effect(effect)
        now_ms = self.world.now_ms
        self.world.checks.after_turn(self, now_ms)
        self.rotation.after_turn()
        deadline_ms = self.core.deadline_ms
        assert deadline_ms is not None, "a node with peers polls them"
        due = max(deadline_ms, now_ms + 1)
        if self._tick_ms is None or due < self._tick_ms or self._tick_ms <= now_ms:
            self._tick_ms = due
            self.later(due - now_ms, self._tick, due)

    def on_release(self, shard: int) -> None:
        """Discard a shard's queued executor jobs when the node stops following that shard."""
        self._jobs.pop(shard, None)
        self.world.checks.on_release(self, shard)

    def _on_pruned(self, step: Step) -> None:
        self.world.checks.after_pruning(self, step, self.world.now_ms)
        if self._pruning_crash is not None and not step.is_done:
            left, down_ms = self._pruning_crash
            self._pruning_crash = (left - 1, down_ms) if left > 1 else None
            if left <= 1:
                self.world.crash(self, down_ms)

    async def _request(self, peer: str, payload: bytes, timeout_seconds: float) -> bytes:
        target = int(peer.removeprefix("node-"))
        request = decode_request(payload)
        response = await Wait(lambda resume: self.world.exchange(self.index, target, request, resume))
        return b"" if response is None else bytes(response.encode())

    def _penalize(self, peer: str, reason: Reason) -> None:
        self.world.checks.on_penalty(self.index, peer, reason, self.world.now_ms)

    def _tick(self, due_ms: int) -> None:
        if self._tick_ms == due_ms:
            self._tick_ms = None
            self.receive(fx.Tick())

    def _apply_effect(self, effect: fx.Effect) -> None:
        for action in (effect,) if self.persona is None else self.persona.alter(effect):
            self._act(action)

    def _act(self, effect: Action) -> None:
        match effect:
            case fx.Observe():
                pass
            case fx.Publish():
                self._gossip(Send(effect))
            case Send():
                self._gossip(effect)
            case BuildBoth():
                self._work_on(effect.honest.shard, effect)
            case fx.Notify(peer, message):
                batch = ConsensusBatch((message.certificate,), (), (), (), ())
                topic = Topic(TopicKind.CONSENSUS, message.certificate.instance.chain)
                self.world.gossip(self.index, fx.GossipReceived(self.name, topic, batch), {int(peer.removeprefix("node-"))})
            case fx.SendRequest(request_id, peer, request):
                self.world.send_request(self.index, int(peer.removeprefix("node-")), request_id, request)
            case fx.Admit(shard, peer, transactions):
                for raw in transactions:
                    self.submit(shard, raw, is_local=peer is None, peer=peer)
            case fx.Execute() | fx.Build() | fx.Finalize() | fx.Truncate():
                self._work_on(effect.shard, effect)
            case fx.Withdraw(shard, root):
                self._withdraw(shard, root)
            case fx.ReadOutgoing(source):
                self._work_on(source, effect)
            case fx.MarkCrosslinked() if effect.shard in self.links:
                complete(self._block_work.mark_crosslinked(effect))
            case fx.Penalize(peer, reason):
                self._penalize(peer, reason)

    def _gossip(self, send: Send) -> None:
        topic = send.publish.topic
        message = send.publish.message
        if not self.world.uses_stand_in:
            message = decode_gossip(topic.kind, message.encode())
        targets = [node.index for node in self.world.nodes if node.index not in send.withheld] if send.withheld else None
        self.world.gossip(self.index, fx.GossipReceived(self.name, topic, message), targets, send.delay_ms)

    def _work_on(self, shard: int, effect: fx.Effect | BuildBoth) -> None:
        if shard not in self.executors:
            return  # the shard was released in the same turn
        jobs = self._jobs.setdefault(shard, deque())
        job = _Job(effect, self.load.scaled_ms(self._cost_ms(effect)))
        self._plan(shard, job, jobs[-1].due_ms if jobs else self.world.now_ms)
        jobs.append(job)

    def _cost_ms(self, effect: fx.Effect | BuildBoth) -> int:
        return self.world.rng.randint(*EXECUTION_MS)

    def _plan(self, shard: int, job: _Job, begin_ms: int) -> None:
        job.due_ms = begin_ms + job.cost_ms
        self.later(job.due_ms - self.world.now_ms, self._finish, shard, job, job.due_ms)

    def _finish(self, shard: int, job: _Job, due_ms: int) -> None:
        jobs = self._jobs.get(shard)
        if not jobs or jobs[0] is not job or job.due_ms != due_ms:
            return
        if frozen_ms := self.load.left_ms(EXECUTOR_FREEZE):
            self._plan_in_turn(shard, list(jobs), self.world.now_ms + frozen_ms)
            return
        if job.result is None:
            machine = self.world.machines[self.index]
            began_ms = machine.wall_ms
            job.result = self._result_of(job.effect)
            job.cost_ms = machine.wall_ms - began_ms
            if job.cost_ms:
                self._plan_in_turn(shard, list(jobs), self.world.now_ms)
                return
        jobs.popleft()
        self.receive(job.result)

    def _plan_in_turn(self, shard: int, jobs: list[_Job], begin_ms: int) -> None:
        for job in jobs:
            self._plan(shard, job, begin_ms)
            begin_ms = job.due_ms

    def _withdraw(self, shard: int, root: bytes) -> None:
        """Cancel the queued execution of a block. Do nothing if the execution has already finished."""
        jobs = self._jobs.get(shard, deque())
        place = next((n for n, job in enumerate(jobs) if isinstance(job.effect, fx.Execute) and job.effect.root == root), None)
        if place is None:
            return
        end_ms = jobs[place - 1].due_ms if place else self.world.now_ms
        del jobs[place]
        self._plan_in_turn(shard, list(jobs)[place:], end_ms)
        self.later(WITHDRAWAL_MS, self.receive, fx.ExecutionWithdrawn(shard, root))

    def _result_of(self, effect: Work) -> fx.Event:
        return complete(self._block_work.event_of(effect))

    def respond(self, peer: str, request: Any) -> Any:
        """Return this node's response to a peer's request. Both are encoded and decoded, as on a real connection."""
        payload = encode_request(request)
        honest = complete(self.server.answer(peer, payload))
        return decode_response(request, honest if self.persona is None else self.persona.answer(payload, honest))

    def total_wei(self, shard: int, block_hash: bytes) -> int | None:
        """Return the total wei of a shard's accounts after a block, or None if this node has not executed it."""
        executor = self.executors.get(shard)
        return None if executor is None else executor.total_wei(block_hash)
