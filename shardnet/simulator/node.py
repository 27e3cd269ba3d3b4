"""A simulated node: the real core over in-memory databases, driven on simulated time."""

from __future__ import annotations

import functools
from collections import deque
from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass
from random import Random
from typing import Any

from consensus.beacon.committees import has_successors, seated_shards
from consensus.beacon.state import BeaconState
from node.core import effects as fx
from node.core.core import Core
from node.core.effects import Submission
from node.core.history.bounds import shard_height_min
from node.driver.block_work import BlockWork, Work, complete
from node.faults.personas.persona import Action, Persona, Send
from node.faults.personas.second_blocks import BuildBoth
from node.peers.serving import Server
from p2p.messages import ConsensusBatch, TransactionBatch, decode_gossip, decode_response, encode_request
from p2p.topics import Topic, TopicKind
from primitives.blocks import Evidence
from primitives.instructions import Instruction
from primitives.retention import Retention
from primitives.types import Address, ValidatorIndex
from shard.pool import Pool, PoolLimits
from shardnet.simulator.environment import Environment
from shardnet.simulator.executors import Disk, Executor
from shardnet.simulator.executors.link import Link
from shardnet.simulator.pruning import ROUND_MS, STEP_MS, Step, prune_round
from shardnet.simulator.state_sync import ROUND_TRIP_MS, Source, StateSync
from shardnet.simulator.storage import CrashingDatabase, SimulatedStore

SYNC_MS = 3
"""Simulated time in ms that it takes to sync a write to disk."""
EXECUTION_MS = (2, 25)
"""Minimum and maximum simulated duration of an executor job, in ms. Each job's duration is drawn at random."""
WITHDRAWAL_MS = 2
"""Simulated time that it takes to cancel a block's execution."""
LOOP_MS = 20
"""Interval in ms at which a simulated node processes its queued network messages. Like the real node, it handles them in batches."""


@dataclass(slots=True, eq=False)
class _Job:
    """A job queued on a simulated executor."""

    effect: Any
    cost_ms: int
    due_ms: int = 0
    result: fx.Event | None = None
    """The job's result, once it is computed. The node receives it only after the modelled time of any slow transactions has passed."""


class SimulatedNode:
    """One node of a simulated network: the real core with simulated storage, executors and clocks."""

    def __init__(self, world: Environment[SimulatedNode], index: int, shards: Collection[int], *, is_validator: bool) -> None:
        """Create a node that hosts `shards`. A node that is not a validator follows the chains without voting."""
        self.world, self.index, self.name = world, index, f"node-{index}"
        self.validator = index if is_validator else None
        """Index of the validator whose key this node has, or None. A change takes effect when the node next starts."""
        self.store = SimulatedStore()
        self.disks: dict[int, Disk] = {shard: world.new_disk(shard, index) for shard in shards}
        self.executors: dict[int, Executor] = {}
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
        """Simulated time that it takes to download a shard's state from peers."""
        self._rotated_at: BeaconState | None = None
        """The beacon state that `_rotate_shards` last handled, so that it can skip an unchanged state."""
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
        world, genesis = self.world, self.world.genesis
        self.is_alive, self.boot = True, self.boot + 1
        self._is_busy, self._tick_ms = False, None
        self._turns.clear()
        self._inbox.clear()
        self._jobs.clear()
        self.joining.clear()
        self._armed_crash = self._rotated_at = None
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
            now=self._clocks(),
            transition=world.transition,
        )
        if self.persona_type is not None:
            self.persona = self.persona_type(self.core, Random(f"persona {world.seed} {self.index} {self.boot}"), can_choose=True)
        self._links: Any = {shard: Link(executor) for shard, executor in self.executors.items()}
        self._block_work = BlockWork(self._links, lambda name, labels, value: None)
        store: Any = self.store
        self.server = Server(self.core, store, self._links)
        self._take_turn(self.core.start)
        self._plan_pruning()

    def crash(self) -> None:
        """Stop the node abruptly, losing a random suffix of its unsynced writes."""
        self.is_alive = False
        databases: list[Disk | CrashingDatabase] = [self.store.database, *self.disks.values()]
        for database in databases:
            database.crash(self.world.rng.randint(0, database.unsynced))

    def arm_crash(self, effects_kept: int | None, down_ms: int) -> None:
        """Make the node crash around its next disk sync, and stay down for `down_ms`.

        With `effects_kept=None`, it crashes just before the sync. With a number, it crashes after the sync, once it has carried out that
        many of its pending actions, such as sending a message.
        """
        self._armed_crash = (effects_kept, down_ms)

    def arm_pruning_crash(self, steps: int, down_ms: int) -> None:
        """Make the node crash in a round of pruning, after `steps` more steps that write, and stay down for `down_ms`."""
        self._pruning_crash = (steps, down_ms)

    def disarm_crash(self) -> None:
        self._armed_crash = self._pruning_crash = None

    def _clocks(self) -> fx.Now:
        return fx.Now(self.world.now_ms, self.world.genesis.timestamp * 1000 + self.world.now_ms + self.skew_ms)

    def later(self, delay_ms: int, action: Any, *arguments: Any) -> None:
        """Schedule `action` after `delay_ms`. It is skipped if the node crashes in the meantime."""
        boot = self.boot
        self.world.at(self.world.now_ms + delay_ms, lambda: self.is_alive and self.boot == boot and action(*arguments))

    # -- turns

    def receive(self, event: fx.Event) -> None:
        """Pass one event to the core on its own, without batching it with others."""
        if self.is_alive:
            self._take_turn(lambda: self.core.handle(event, self._clocks()))

    def enqueue(self, event: fx.Event) -> None:
        """Add a network event to the node's inbox. The inbox is processed as a batch every `LOOP_MS`."""
        if self.is_alive:
            if not self._inbox:
                self.later(LOOP_MS - self.world.now_ms % LOOP_MS, self._drain_inbox)
            self._inbox.append(event)

    def _drain_inbox(self) -> None:
        events, self._inbox = self._inbox, []
        self._take_turn(lambda: self._handle_all(events))

    def _handle_all(self, events: list[fx.Event]) -> list[fx.Effect]:
        """Handle a batch of events and return the resulting effects. Gossiped transactions are deferred, as in the real node."""
        others: list[fx.Event] = []
        admitted: list[fx.Effect] = []
        for event in events:
            match event:
                case fx.GossipReceived(peer, topic, TransactionBatch(transactions)):
                    if topic.chain in self.core.shards:
                        admitted.append(fx.Admit(topic.chain, peer, transactions))
                case _:
                    others.append(event)
        effects = self.core.handle_all(others, self._clocks())
        self.world.checks.after_events(self, events)
        return effects + admitted

    def submit(self, shard: int, raw: bytes, *, is_local: bool) -> None:
        if self.is_alive:
            self._take_turn(lambda: self._submit(shard, raw, is_local))

    def instruct(self, instruction: Instruction) -> None:
        """Submit a signed request from this node's validator to the beacon chain, such as an exit or a commission change."""
        self._take_turn(lambda: self.core.submit_instruction(instruction, self._clocks()))

    def accuse(self, evidence: Evidence) -> None:
        """Submit slashing evidence, as a client of this node would."""
        self._take_turn(lambda: self.core.submit_evidence(evidence, self._clocks()))

    def _submit(self, shard: int, raw: bytes, is_local: bool) -> list[fx.Effect]:
        if shard not in self.executors:
            return []  # the shard was released while this turn waited
        transaction, sender = self.world.transaction(raw)
        # The executor may be one block ahead of the core.
        head = self.core.shards[shard].tree.head.info.root
        submission = Submission(transaction, Address(sender), *self.executors[shard].account(sender, head), is_local)
        return self.core.submit(shard, head, (submission,), self._clocks())[1]

    def _take_turn(self, turn: Callable[[], list[fx.Effect]]) -> None:
        """Queue a call to the node's state machine. Calls run one at a time: each waits for the previous one's writes and actions."""
        self._turns.append(turn)
        if not self._is_busy:
            self._run_turns()

    def _run_turns(self) -> None:
        self._is_busy = True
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
                    self.later(SYNC_MS, self._synced, others)
                return
            self._apply_effects(others)
        self._is_busy = False

    def _synced(self, effects: list[fx.Effect]) -> None:
        self.store.database.sync()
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
        for shard, chain in self.core.shards.items():
            if chain.is_lost:
                self._take_turn(functools.partial(self._release, shard))
                self._take_turn(functools.partial(self._host, shard))
            elif chain.forks.is_outdated and self.core.has_caught_up(()):
                self._take_turn(functools.partial(self._replace, shard))
        if self.follows_seats:
            self._rotate_shards()
        due = max(self.core.deadline_ms, now_ms + 1)
        if self._tick_ms is None or due < self._tick_ms or self._tick_ms <= now_ms:
            self._tick_ms = due
            self.later(due - now_ms, self._tick, due)

    def _rotate_shards(self) -> None:
        """Update the hosted shards to match this validator's committees. An old shard is dropped only once it has a new committee."""
        state = self.core.beacon.final_state
        if state is self._rotated_at:
            return
        self._rotated_at = state
        wanted = seated_shards(state, self.core.context.local)
        for shard in sorted(self.executors.keys() - wanted):
            if has_successors(state, shard):
                self._take_turn(functools.partial(self._release, shard))
        for shard in sorted(self.joining.keys() - wanted):
            del self.joining[shard], self.disks[shard]
        for shard in sorted(wanted.difference(self.executors, self.joining)):
            if self.join_ms:
                self.later(self.join_ms, self._take_turn, functools.partial(self._host, shard))
            else:
                self._take_turn(functools.partial(self._host, shard))

    def _host(self, shard: int, is_outdated: bool = False) -> list[fx.Effect]:
        """Host a shard on a new disk. Download its state first if this node or its peers lack the history for a replay."""
        if shard in self.executors or shard in self.joining:
            return []
        self.disks[shard] = self.world.new_disk(shard, self.index)
        executor = self.joining[shard] = self.disks[shard].open()
        if is_outdated or shard_height_min(self.store.read, shard):
            self._download(shard, executor, StateSync(self.core, self.name, shard, executor, self._sources).steps())
            return []
        return self._follow(shard, executor)

    def _download(self, shard: int, executor: Executor, steps: Iterator[bool]) -> None:
        if self.joining.get(shard) is not executor:
            return  # the validator has lost its seat
        if next(steps):
            self._take_turn(functools.partial(self._follow, shard, executor))
        else:
            self.later(self.world.rng.randint(*ROUND_TRIP_MS), self._download, shard, executor, steps)

    def _sources(self, shard: int) -> list[Source]:
        """Return the peers that host a shard and that a request would reach now, in random order."""
        world, found = self.world, list[Source]()
        for name in self.core.context.fetcher.followers(shard):
            peer = world.nodes[int(name.removeprefix("node-"))]
            if peer.is_alive and shard in peer.executors and world.network.is_reachable(self.index, peer.index):
                found.append(Source(peer.core, peer.executors[shard], peer.respond))
        world.rng.shuffle(found)
        return found

    def _follow(self, shard: int, executor: Executor) -> list[fx.Effect]:
        if self.joining.get(shard) is not executor:
            return []
        self.executors[shard] = self.joining.pop(shard)
        self._links[shard] = Link(executor)
        return self.core.host(shard, executor.head(), Pool(PoolLimits()), self._clocks())

    def _replace(self, shard: int) -> list[fx.Effect]:
        """Release an outdated shard, but keep the votes. As in the real node, its disk is replaced only after that is synced."""
        if shard not in self.executors or not self.core.shards[shard].forks.is_outdated:
            return []
        self._turns.appendleft(functools.partial(self._host, shard, True))
        return self._release(shard, True)

    def _release(self, shard: int, is_resync: bool = False) -> list[fx.Effect]:
        if shard not in self.executors:
            return []
        del self.executors[shard], self._links[shard]
        if not is_resync:
            del self.disks[shard]
        self._jobs.pop(shard, None)
        self.world.checks.on_release(self, shard)
        return self.core.release(shard, self._clocks(), is_resync=is_resync)

    def _plan_pruning(self) -> None:
        if self.retention is not None:
            steps = prune_round(self.core, self.store, self.retention, lambda: self.executors | self.joining)
            self.later(self.world.rng.randint(*ROUND_MS), self._prune, steps)

    def _prune(self, steps: Iterator[Step]) -> None:
        step = next(steps, None)
        if step is None:
            self._plan_pruning()
            return
        self.world.checks.after_pruning(self, step, self.world.now_ms)
        self.later(self.world.rng.randint(*STEP_MS), self._prune, steps)
        if self._pruning_crash is not None and not step.is_done:
            left, down_ms = self._pruning_crash
            self._pruning_crash = (left - 1, down_ms) if left > 1 else None
            if left <= 1:
                self.world.crash(self, down_ms)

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
                    self.submit(shard, raw, is_local=peer is None)
            case fx.Execute() | fx.Build() | fx.Finalize() | fx.Truncate():
                self._work_on(effect.shard, effect)
            case fx.Withdraw(shard, root):
                self._withdraw(shard, root)
            case fx.ReadOutgoing(source):
                self._work_on(source, effect)
            case fx.MarkCrosslinked():
                complete(self._block_work.mark_crosslinked(effect))
            case fx.Penalize(peer, reason):
                self.world.checks.on_penalty(self.index, peer, reason, self.world.now_ms)

    def _gossip(self, send: Send) -> None:
        topic, message = send.publish.topic, send.publish.message
        if not self.world.uses_stand_in:
            message = decode_gossip(topic.kind, message.encode())
        targets = [node.index for node in self.world.nodes if node.index not in send.withheld] if send.withheld else None
        self.world.gossip(self.index, fx.GossipReceived(self.name, topic, message), targets, send.delay_ms)

    def _work_on(self, shard: int, effect: fx.Effect | BuildBoth) -> None:
        if shard not in self.executors:
            return  # the shard was released in the same turn
        jobs = self._jobs.setdefault(shard, deque())
        job = _Job(effect, self._cost_ms(effect))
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
