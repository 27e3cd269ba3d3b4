"""One node of a simulated network, across all of its crashes and restarts."""

from __future__ import annotations

from collections.abc import Collection
from typing import Any

from node.core import effects as fx
from node.core.core import Core
from node.driver.block_work import complete
from node.driver.pruning import Pruning, Step
from node.driver.runtime import WithoutPauses
from node.faults.personas.persona import Persona
from primitives.settings.retention import Retention
from shardnet.simulator.environment import Environment
from shardnet.simulator.executors import Disk, Executor
from shardnet.simulator.executors.link import Link
from shardnet.simulator.node.clock import NodeClock
from shardnet.simulator.node.folder import Folder
from shardnet.simulator.node.port import name_of
from shardnet.simulator.node.process import Callbacks, NodeProcess, ignore
from shardnet.simulator.node.settings import Settings
from shardnet.simulator.node.turns import ArmedCrash
from shardnet.simulator.overload import Load
from shardnet.simulator.storage import SimulatedStore


class SimulatedNode:
    """A machine that starts and crashes a node's process, and passes input to it. A node that is down ignores its input."""

    def __init__(self, world: Environment[SimulatedNode], index: int, shards: Collection[int], *, is_validator: bool) -> None:
        """Create a node that hosts `shards`. A node that is not a validator follows the chains without voting."""
        self.world = world
        self.index = index
        self.name = name_of(index)
        self.settings = Settings(frozenset(shards), index if is_validator else None)
        self.folder = Folder(lambda shard: world.new_disk(shard, index), shards)
        self.load = Load(lambda: world.now_ms)
        self.clock = NodeClock(world, self.load)
        self.peer_fault: str | None = None
        """A name from `shardnet.simulator.faults.PEER_FAULTS`, if this node serves its peers badly."""
        self._process: NodeProcess | None = None
        self._pruning_crash: tuple[int, int] | None = None
        """The number of disk writes left until a crash during pruning, and the time in ms for which the node then stays down."""

    @property
    def process(self) -> NodeProcess:
        """The running process, or the last one if the node is down. The node must have started at least once."""
        assert self._process is not None, "the node has never started"
        return self._process

    @property
    def core(self) -> Core:
        return self.process.core

    @property
    def executors(self) -> dict[int, Executor]:
        """The executors of the shards that the core follows. There are none before the first start."""
        return {} if self._process is None else self._process.shards.followed

    @property
    def persona(self) -> Persona | None:
        """The object that makes this node misbehave, or None if it is honest or has never started."""
        return None if self._process is None else self._process.persona

    @property
    def is_alive(self) -> bool:
        return self.clock.is_running

    @property
    def boot(self) -> int:
        """Number of times that the node has started."""
        return self.clock.boot

    @property
    def store(self) -> SimulatedStore:
        return self.folder.store

    @property
    def disks(self) -> dict[int, Disk]:
        return self.folder.disks

    def total_wei(self, shard: int, block_hash: bytes) -> int | None:
        """Return the total wei of a shard's accounts after a block, or None if this node has not executed it."""
        executor = self.executors.get(shard)
        return None if executor is None else executor.total_wei(block_hash)

    # -- lifecycle

    def start(self) -> None:
        """Start a new process from the contents of the node's folder."""
        world = self.world
        callbacks = Callbacks(
            after_turn=lambda: world.checks.after_turn(self, world.now_ms),
            after_events=lambda events: world.checks.after_events(self, events),
            on_release=lambda shard: world.checks.on_release(self, shard),
            on_pruned=self._on_pruned,
            crash=lambda down_ms: world.crash(self, down_ms),
        )
        self.clock.start()
        self._process = NodeProcess(world, self.index, self.settings, self.folder, self.clock, self.load, callbacks)
        self._process.turns.take(self._process.core.start)

    def prune_stopped(self, retention: Retention) -> None:
        """Prune the disks of this stopped node, as `shardnet prune` does."""
        links = {shard: Link(disk.open()) for shard, disk in self.disks.items()}
        pruning = Pruning(self.world.genesis.parameters, self.store, links, retention, ignore, runtime=WithoutPauses())
        complete(pruning.prune_stopped(self.world.beacon_genesis[1]))

    def crash(self) -> None:
        """Stop the node abruptly, losing a random suffix of its unsynced writes."""
        self.clock.stop()
        self.folder.crash(self.world.rng)

    def arm_crash(self, effects_kept: int | None, down_ms: int) -> None:
        """Make the current process crash at its next disk sync. `ArmedCrash` explains the arguments."""
        if self._process is not None:
            self._process.turns.armed_crash = ArmedCrash(effects_kept, down_ms)

    def arm_pruning_crash(self, steps: int, down_ms: int) -> None:
        """Schedule a crash in the middle of pruning, after `steps` more disk writes. The node then stays down for `down_ms`."""
        self._pruning_crash = (steps, down_ms)

    def disarm_crash(self) -> None:
        if self._process is not None:
            self._process.turns.armed_crash = None
        self._pruning_crash = None

    def _on_pruned(self, step: Step) -> None:
        self.world.checks.after_pruning(self, step, self.world.now_ms)
        if self._pruning_crash is not None and not step.is_done:
            left, down_ms = self._pruning_crash
            self._pruning_crash = (left - 1, down_ms) if left > 1 else None
            if left <= 1:
                self.world.crash(self, down_ms)

    # -- input

    def receive(self, event: fx.Event) -> None:
        """Pass one event to the core on its own, without batching it with others."""
        if self.is_alive:
            self.process.receive(event)

    def hear(self, event: fx.GossipReceived) -> None:
        """Add gossip to the node's inbox, once the node has read the messages that arrived before it."""
        if self._process is not None and event.topic.chain in self._process.shards.unsubscribed:
            return
        wait_ms = self.load.queue_message()
        if wait_ms:
            self.clock.later(wait_ms, self.enqueue, event)
        elif wait_ms is not None:
            self.enqueue(event)

    def enqueue(self, event: fx.Event) -> None:
        """Add a network event to the node's inbox. The core handles it in a batch with others."""
        if self.is_alive:
            self.process.inbox.add(event)

    def submit(self, shard: int, raw: bytes, *, is_local: bool) -> None:
        """Submit a signed transaction to a shard's pool."""
        if self.is_alive:
            self.process.submit_batch(shard, (raw,), is_local=is_local)

    def respond(self, peer: str, request: Any) -> Any:
        """Return this running node's response to a peer's request."""
        return self.process.respond(peer, request)
