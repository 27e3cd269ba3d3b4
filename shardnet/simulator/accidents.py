"""Simulates operator mistakes and machine failures that a network must recover from (docs/contributing/long-runs.md#accidents).

Accidents run one at a time, except for `absence`, which keeps one validator offline while the other accidents happen.
"""

from __future__ import annotations

import random
from collections.abc import Callable, Collection

from consensus.beacon.committees import committee_of
from consensus.beacon.state import BeaconState
from node.core.history.checkpoints import advance_checkpoints, checkpoint_of_head
from node.core.records import CHECKPOINT_KEYS
from primitives.settings.retention import Retention
from shardnet.simulator.backups import MISSING, Backup, back_up, restore
from shardnet.simulator.faults import HIDES
from shardnet.simulator.node import SimulatedNode
from shardnet.simulator.runtime import SimulatedRuntime
from shardnet.simulator.storage import SimulatedStore
from shardnet.simulator.sync_faults import CUT_SYNC, PARTIAL_STATE, SyncFaults
from shardnet.simulator.world import World

ACCIDENTS = ("absence", "lost shard", "lost folder", "all from state sync", "all paused", "offline prune", "keep in a stall", "swap")
"""The names of the accidents. In a `swap`, a second validator stops before the offline validator returns."""
FAULTY_FIRST = "faulty peer first"
"""The accident in which a returning node reaches only the faulty peer for a while."""
LATE_VOTES = "late votes"
"""The accident in which one shard's votes are late before a `swap`. The shard then stalls with blocks that are notarized but not final."""
MIXED_DATABASES = "mixed databases"
"""The accident in which each database of one node goes missing, is replaced by one of two older copies, or stays."""
LEAD_MS = (2_000, 20_000)
"""Minimum and maximum time for which the faulty peer is a returning node's only one."""
LATE_VOTES_DELTAS = (12, 24)
"""Minimum and maximum delay of late votes, in network delays (`delta_ms`)."""
MISSED_BLOCKS = (5, 25, 45, 45)
"""Possible lengths of a validator's downtime, in beacon blocks. After about 40, pruning peers no longer have the blocks it needs."""
STALL_SECONDS = 20
"""A wait for new blocks ends if the beacon chain has not grown for this long, because it may need a stopped validator."""
START_SECONDS_MAX = 300
"""The accidents wait this long for the first block. A peer that overstates its height delays a new network by two minutes."""
PAUSE_MS = (10_000, 600_000)


def _is_recovering(node: SimulatedNode) -> bool:
    return any(node.core.context.vote_recovery.is_silent(chain.instance) for chain in node.core.chains)


class Accidents:
    """Injects accidents, such as data loss, into a simulation one after another."""

    def __init__(self, world: World, names: Collection[str], retention: Retention) -> None:
        """Schedule the accidents in `names` (see `ACCIDENTS`). `retention` is the history that nodes keep in the pruning accidents."""
        self._world = world
        self._names = names
        self._retention = retention
        self._rng = random.Random(f"accidents {world.seed}")
        self._runtime = SimulatedRuntime(lambda: world.now_ms, lambda delay_ms, action: world.at(world.now_ms + delay_ms, action))
        self._absent: SimulatedNode | None = None
        world.has_accidents = True
        self._runtime.spawn(self._play)

    async def _play(self) -> None:
        world = self._world
        names = self._names
        await self._runtime.sleep(self._rng.uniform(6, 20))
        while not self._state().height and self._runtime.now() < START_SECONDS_MAX:
            await self._runtime.sleep(5)
        sync_faults = SyncFaults(world, self._runtime)
        if PARTIAL_STATE in names:
            await sync_faults.serve_partial_state()
        if CUT_SYNC in names:
            await sync_faults.cut_sync()
        is_cut_off = "absence" in names and self._leave()
        restored = self._pick(self._voters()) if MIXED_DATABASES in names else None
        backups = [back_up(world, restored)] if restored else []
        missed = self._rng.choice(MISSED_BLOCKS)
        await self._grow(missed // 2)
        self._save_stale_checkpoints()
        backups += [back_up(world, restored)] if restored else []
        await self._grow(missed // 2)
        if restored is not None:
            await self._mix(restored, backups)
        for name in ("lost shard", "lost folder"):
            if name in names:
                await self._lose(is_whole=name == "lost folder")
        if "all from state sync" in names:
            await self._resync_all()
        if "all paused" in names:
            world.pause(self._rng.randint(*PAUSE_MS))
        if LATE_VOTES in names:
            await self._delay_votes()
        swapped = self._pick(self._voters()) if self._absent is not None and {"swap", "keep in a stall"} & set(names) else None
        if swapped is not None:
            world.stop(swapped)
            world.honest.remove(swapped)
        await self._runtime.sleep(max(world.network.late_votes_ms.values(), default=0) * 2 / 1000)
        world.network.late_votes_ms.clear()
        await self._prune()
        if is_cut_off:
            world.network.island = frozenset()
        if self._absent is not None:
            await self._return(self._absent)
        world.has_accidents = False
        if swapped is not None:
            while self._is_spare(swapped):
                await self._runtime.sleep(5)
            world.honest.append(swapped)
            world.start(swapped)

    def _leave(self) -> bool:
        """Take a random validator offline, by stopping it or partitioning it from the network. Return True if it was partitioned."""
        self._absent = self._pick(self._voters())
        if self._absent is not None and self._rng.random() < 0.3:
            self._world.network.island = frozenset({self._absent.index})
            return True
        if self._absent is not None:
            self._world.stop(self._absent)
        return False

    async def _return(self, node: SimulatedNode) -> None:
        """Start a node that was away. With the accident `FAULTY_FIRST`, wait until it reaches its other peers too."""
        world = self._world
        faulty = next((other for other in world.nodes if other.peer_fault and other.is_alive and other is not node), None)
        if faulty is None or FAULTY_FIRST not in self._names:
            world.start(node)
            return
        if faulty.peer_fault == HIDES and (head := checkpoint_of_head(faulty.store, faulty.core.beacon.final_state)) is not None:
            faulty.store.database.write_batch(zip(CHECKPOINT_KEYS, (None, head.encode()), strict=True), sync=True)
        lead_ms = self._rng.randint(*LEAD_MS)
        world.start_with_one_peer(node, faulty, lead_ms)
        await self._runtime.sleep(lead_ms / 1000)

    async def _delay_votes(self) -> None:
        parameters = self._world.genesis.parameters
        shard = self._rng.randrange(parameters.shard_count)
        self._world.network.late_votes_ms[shard] = self._rng.randint(*LATE_VOTES_DELTAS) * parameters.delta_ms
        await self._grow(self._rng.randint(2, 4))

    def _save_stale_checkpoints(self) -> None:
        for node in self._world.nodes:
            if node.peer_fault == "stale":
                node.store.database.write_batch(advance_checkpoints(node.store, self._world.genesis.parameters), sync=True)

    async def _lose(self, *, is_whole: bool) -> None:
        """Stop a random node, delete one shard's database (or all its data if `is_whole`), and restart it."""
        node = self._pick([node for node in self._present() if node.executors and all(self._has_copy(node, one) for one in node.executors)])
        if node is None:
            return
        self._world.stop(node)
        for shard in sorted(node.disks) if is_whole else [self._rng.choice(sorted(node.executors))]:
            node.disks[shard] = node.folder.new_disk(shard)
            self._world.checks.on_release(node, shard)
        if is_whole:
            node.folder.store = SimulatedStore()
            self._world.checks.on_release(node, self._world.genesis.parameters.beacon)
        self._world.start(node)
        await self._grow(self._rng.randint(0, 6))

    async def _mix(self, node: SimulatedNode, backups: list[Backup]) -> None:
        """Stop a node, replace some of its databases by older copies or by nothing, and restart it."""
        world = self._world
        beacon = world.genesis.parameters.beacon
        replaceable = [shard for shard in sorted(node.disks) if self._has_copy(node, shard)]
        # A validator that forgets its votes counts as faulty, and the personas may use up the tolerance.
        chains = replaceable + [beacon] * (not world.personas)
        drawn = {chain: self._rng.choice([MISSING, *backups, *[None] * (1 if chain == beacon else 3)]) for chain in chains}
        if node.is_alive:
            world.stop(node)
        restore(world, node, {chain: backup for chain, backup in drawn.items() if backup is not None})
        await self._return(node)
        await self._until(lambda: node.core.has_caught_up(node.core.shards) and not _is_recovering(node))

    async def _resync_all(self) -> None:
        """Make each node that hosts shard 0, one at a time, replace that shard's database through state sync."""
        for node in self._present():
            if node.is_alive and 0 in node.executors and self._has_copy(node, 0) and self._state().shards[0].height > 1:
                old = node.executors[0]
                node.core.shards[0].forks.mark_outdated()
                await self._until(lambda: node.executors.get(0, old) is not old)  # noqa: B023 - awaited within the iteration
                await self._grow(2)

    async def _prune(self) -> None:
        """Run the pruning accidents, if selected: stop all nodes, prune their disks or enable pruning, and restart them."""
        if not {"offline prune", "keep in a stall"} & set(self._names):
            return
        nodes = self._present()
        for node in nodes:
            self._world.stop(node)
        for node in nodes:
            if "offline prune" in self._names:
                node.prune_stopped(self._retention)
            if "keep in a stall" in self._names:
                node.settings.retention = self._retention
            self._world.start(node)
        await self._runtime.sleep(25 if "keep in a stall" in self._names else 0)

    # -- queries

    def _present(self) -> list[SimulatedNode]:
        return [node for node in self._world.honest if node.is_alive and node is not self._absent and node.peer_fault is None]

    def _voters(self) -> list[SimulatedNode]:
        return [node for node in self._present() if node.index < len(self._world.genesis.validators)]

    def _pick(self, nodes: list[SimulatedNode]) -> SimulatedNode | None:
        return self._rng.choice(nodes) if nodes else None

    def _state(self) -> BeaconState:
        """Return the newest finalized beacon state that any node has."""
        return max([node.core.beacon.final_state for node in self._world.nodes if node.boot], key=lambda state: state.height)

    def _has_copy(self, node: SimulatedNode, shard: int) -> bool:
        """Return whether `node` can safely lose its copy of a shard, because enough other nodes have an up-to-date one."""
        others = [other for other in self._present() if other is not node]
        height = self._state().shards[shard].height
        chains = [other.core.shards[shard] for other in others if shard in other.core.shards]
        copies = [chain for chain in chains if not chain.forks.is_outdated and chain.tree.head.info.height >= height]
        return len(copies) >= (2 if self._absent is not None else 1)

    def _is_spare(self, stopped: SimulatedNode) -> bool:
        """Return whether a node can be stopped without leaving any chain short of an honest quorum."""
        state = self._state()
        running = [node.index for node in self._world.honest if node is not stopped]
        committees = [committee_of(state, chain) for chain in range(state.beacon + 1)]
        return all(one.has_quorum([place for index in running if (place := one.position(index)) is not None]) for one in committees)

    async def _until(self, is_done: Callable[[], bool]) -> None:
        """Wait until `is_done()` is true. Give up after 40 beacon blocks, or if the beacon chain stalls."""
        last = self._state().height + 40
        height = 0
        grown_at = self._runtime.now()
        while not is_done() and height < last and self._runtime.now() - grown_at < STALL_SECONDS:
            await self._runtime.sleep(1)
            if self._state().height > height:
                height = self._state().height
                grown_at = self._runtime.now()

    async def _grow(self, blocks: int) -> None:
        height = self._state().height + blocks
        await self._until(lambda: self._state().height >= height)
