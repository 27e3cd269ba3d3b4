"""Two accidents that disturb a state sync, each with its check (docs/contributing/long-runs.md#accidents)."""

from __future__ import annotations

from collections.abc import Callable
from random import Random
from typing import Any

from node.core.effects import PeerDisconnected
from node.core.history.bounds import beacon_begins
from p2p.messages import (
    AncestryOf,
    Blocks,
    BlocksByRange,
    BlocksByRoot,
    BundleByNonce,
    CertificatesByView,
    CheckpointAfter,
    Finality,
    Peers,
    Pooled,
    Request,
    RpcCall,
    StateNodes,
    StateOf,
    Status,
)
from shard.sync.nodes import join, split
from shardnet.simulator.checks.history import lacking_receipt
from shardnet.simulator.node import SimulatedNode
from shardnet.simulator.runtime import Resume, SimulatedRuntime
from shardnet.simulator.world import World

PARTIAL_STATE = "partial state"
"""The accident in which a returning node's only peer calls a shard's blocks pruned, and serves only a few trie nodes."""
CUT_SYNC = "cut sync"
"""The accident in which a node's links fail at some step of a state sync, while the shard has undelivered receipts."""
SHARES = {PARTIAL_STATE: 0.12, CUT_SYNC: 0.15}
"""Probability of each accident in a random network."""
LEAD_MS = (8_000, 30_000)
"""Minimum and maximum time for which the peer with the partial state is the only one."""
CUT_MS = (10_000, 60_000)
CLOSING_SHARE = 0.7
"""Probability that the connections close when the links fail. Otherwise requests time out."""
CUT_STEPS = ((AncestryOf, 1), (StateOf, 1), (StateOf, 2), (StateOf, 3), *[(BundleByNonce, 1)] * 4)
"""Steps at which the links fail, as (kind of request, its number)."""
STALL_MS = 600_000
"""Delay of the votes of a shard that must not deliver its receipts."""
PREPARE_SECONDS = 40
"""An accident is left out if the network does not reach the state that it needs within this time."""
RECOVER_SECONDS = 180


def draw_sync_faults(seed: int) -> tuple[str, ...]:
    """Return the accidents of this module that a random network has."""
    rng = Random(f"sync faults {seed}")
    return tuple(name for name, share in SHARES.items() if rng.random() < share)


class PartialState:
    """A filter of requests that makes `liar` refuse a shard's blocks to `victim`, and serve `nodes_max` trie nodes per attempt."""

    def __init__(self, victim: SimulatedNode, liar: SimulatedNode, shard: int, nodes_max: int) -> None:
        self._link = victim.index, liar.index, shard
        self._nodes_max = nodes_max
        self._served = 0

    def __call__(self, source: int, target: int, request: Request, on_response: Resume) -> Resume:
        if (source, target, getattr(request, "chain", None)) != self._link:
            return on_response
        return lambda response: on_response(None if response is None else self._altered(request, response))

    def _altered(self, request: Request, response: Any) -> Any:
        match request:
            case BlocksByRange():
                return Blocks((), ())
            case BlocksByRoot():
                return None
            case AncestryOf():
                self._served = 0
            case StateOf():
                self._served += 1
                return StateNodes(join(split(response.nodes)[:1])) if self._served <= self._nodes_max else None
            case Status() | CertificatesByView() | BundleByNonce() | Peers() | RpcCall() | Finality() | Pooled() | CheckpointAfter():
                pass
        return response


class LinkCut:
    """A filter of requests that isolates `victim` for `duration_ms`, from one step of a shard's sync on (see `CUT_STEPS`)."""

    def __init__(self, world: World, victim: SimulatedNode, shard: int, step: tuple[type, int], duration_ms: int, *, closes: bool) -> None:
        self._world = world
        self._victim = victim.index
        self._shard = shard
        self._kind, self._left = step
        self._duration_ms = duration_ms
        self._closes = closes
        self.is_cut = False

    def __call__(self, source: int, target: int, request: Request, on_response: Resume) -> Resume:
        shard = getattr(request, "chain", getattr(request, "source", None))
        if source == self._victim and shard == self._shard and isinstance(request, self._kind) and self._is_of_sync(request):
            self._left -= 1
            if not self._left:
                self.is_cut = True
                self._world.network.only_peer[source] = source
                self._world.at(self._world.now_ms + self._duration_ms, self._restore)
                if self._closes:
                    self._world.at(self._world.now_ms, self._close)
        return on_response

    def _is_of_sync(self, request: Request) -> bool:
        """Return False for a request for receipts before the state is complete. It comes from the shard that delivers them."""
        progress = self._world.nodes[self._victim].process.state_sync.progress.get(self._shard)
        return not isinstance(request, BundleByNonce) or (progress is not None and progress.share > 0.99)

    def _close(self) -> None:
        victim = self._world.nodes[self._victim]
        for other in self._world.nodes:
            if other is not victim:
                other.receive(PeerDisconnected(victim.name))
                victim.receive(PeerDisconnected(other.name))

    def _restore(self) -> None:
        self.is_cut = False
        self._world.connect_to_all(self._world.nodes[self._victim])


class SyncFaults:
    """Plays the accidents of this module. No other accident may run meanwhile."""

    def __init__(self, world: World, runtime: SimulatedRuntime) -> None:
        self._world = world
        self._runtime = runtime
        self._rng = Random(f"sync accidents {world.seed}")

    async def serve_partial_state(self) -> None:
        """Play `PARTIAL_STATE`. Report a node that gives up its history, although its other peers have the blocks that it missed."""
        world = self._world
        shard = self._rng.randrange(world.genesis.parameters.shard_count)
        if not await self._until(lambda: len(self._hosts(shard)) >= 3 and self._crosslinked(shard) > 0, PREPARE_SECONDS):
            return
        victim, liar, *others = self._rng.sample(self._hosts(shard), len(self._hosts(shard)))
        had = _height(victim, shard)
        disk = victim.disks[shard]
        world.stop(victim)
        await self._until(lambda: self._crosslinked(shard) > had + 2, PREPARE_SECONDS)
        missed = self._crosslinked(shard)
        lead_ms = self._rng.randint(*LEAD_MS)
        world.filter_request = PartialState(victim, liar, shard, self._rng.randint(1, 2))
        world.start_with_one_peer(victim, liar, lead_ms)
        await self._runtime.sleep(lead_ms / 1000)
        await self._until(lambda: shard not in victim.disks or _height(victim, shard) >= missed, RECOVER_SECONDS)
        world.filter_request = None
        could_continue = all(node in self._hosts(shard) and node.executors[shard].begins() <= had + 1 for node in others)
        if victim.disks.get(shard, disk) is not disk and could_continue and not beacon_begins(victim.store.read):
            world.checks.report(f"node {victim.index} gave up {had} blocks of shard {shard}, which its peers could have continued")

    async def cut_sync(self) -> None:
        """Play `CUT_SYNC`. Report a node that still lacks undelivered receipts long after its links are back."""
        world = self._world
        shard_count = world.genesis.parameters.shard_count
        if shard_count < 2:
            return
        shard, destination = self._rng.sample(range(shard_count), 2)
        world.network.late_votes_ms[destination] = STALL_MS
        await self._until(lambda: self._has_undelivered(shard, destination), PREPARE_SECONDS)
        sent_at = self._crosslinked(shard)
        if await self._until(lambda: self._crosslinked(shard) > sent_at + 1 and len(self._hosts(shard)) >= 2, PREPARE_SECONDS):
            await self._sync_with_cut(self._rng.choice(self._hosts(shard)), shard)
        del world.network.late_votes_ms[destination]

    async def _sync_with_cut(self, victim: SimulatedNode, shard: int) -> None:
        world = self._world
        cut = LinkCut(
            world, victim, shard, self._rng.choice(CUT_STEPS), self._rng.randint(*CUT_MS), closes=self._rng.random() < CLOSING_SHARE
        )
        world.filter_request = cut
        if self._rng.random() < 0.7:
            world.stop(victim)
            victim.disks[shard] = victim.folder.new_disk(shard)
            world.checks.on_release(victim, shard)
            world.start(victim)
        old = victim.core.shards[shard]
        old.forks.mark_outdated()

        def has_synced() -> bool:
            return shard not in victim.disks or (victim.core.shards.get(shard, old) is not old and _height(victim, shard) > 0)

        await self._until(lambda: cut.is_cut or has_synced(), RECOVER_SECONDS)
        if self._rng.random() < 0.3:
            await self._runtime.sleep(self._rng.uniform(0, 30))
            world.crash(victim, self._rng.randint(200, 2500))
        await self._until(lambda: not cut.is_cut and has_synced(), RECOVER_SECONDS)
        world.filter_request = None
        await self._until(lambda: not cut.is_cut and victim.is_alive and not lacking_receipt(victim, shard), RECOVER_SECONDS)
        if (lack := lacking_receipt(victim, shard)) and any(not lacking_receipt(node, shard) for node in self._hosts(shard)):
            world.checks.report(f"{lack}, {RECOVER_SECONDS} s after its state sync")

    def _hosts(self, shard: int) -> list[SimulatedNode]:
        """Return the honest nodes that run, serve their peers well and have a shard's crosslinked block."""
        height = max(1, self._crosslinked(shard))
        return [node for node in self._world.honest if node.peer_fault is None and _height(node, shard) >= height]

    def _crosslinked(self, shard: int) -> int:
        return max(node.core.beacon.final_state.shards[shard].height for node in self._world.nodes if node.boot)

    def _has_undelivered(self, shard: int, destination: int) -> bool:
        states = [node.core.beacon.final_state for node in self._world.nodes if node.boot]
        state = max(states, key=lambda state: state.height)
        return state.recorded_out(shard, destination).count > state.recorded_in(shard, destination).count

    async def _until(self, is_done: Callable[[], bool], seconds: int) -> bool:
        for _ in range(seconds):
            if is_done():
                return True
            await self._runtime.sleep(1)
        return is_done()


def _height(node: SimulatedNode, shard: int) -> int:
    return node.core.shards[shard].tree.head.info.height if node.is_alive and shard in node.core.shards else 0
