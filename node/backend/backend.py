"""The daemon's JSON-RPC backend, built on the core's heads and pools, the node's store and the executors."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from consensus.beacon.committees import committee_of
from consensus.beacon.state import BeaconState
from node.admission.head_cache import HeadCache
from node.admission.rollback_gate import RollbackGate
from node.backend.beacon_interface import ChannelView, VersionsView
from node.backend.beacon_reads import BeaconReads, find_crosslink
from node.backend.controls_interface import ControlsBackend
from node.backend.feed import Feed
from node.backend.finality import FinalityReads, FinalityView
from node.backend.health import HealthMonitor, conflict_problems, stall_timeout_ms
from node.backend.joining import JoinedShards
from node.backend.receipt_proofs import ReceiptProofs
from node.backend.replays import ReplayMonitor
from node.backend.shard_reads import ShardReads, Submit
from node.backend.values import BeaconHead, BlockRef, CrosslinkView, ReceiptProgress, Replay, SupplyTerms
from node.backend.versions import versions_of
from node.core.chains.beacon.records import decode_block
from node.core.core import Core
from node.core.effects import Effect, Now
from node.core.production.developer.production import DeveloperProduction
from node.driver.loop import clocks
from node.driver.state_sync import StateSync
from node.driver.store import NodeStore
from node.executors.executor import Executor
from node.executors.link import ExecutorLink
from node.executors.requests.work import OutgoingBundle
from primitives.blocks import Evidence
from primitives.errors import ControlReason, InvalidControl, InvalidQuery
from primitives.genesis import Genesis
from primitives.instructions import Instruction
from primitives.receipts import Bundle, CrossShardReceipt, Summary
from primitives.settings.controls import NO_CONTROLS
from shard.views import OutgoingReceipt

CONTROLS_OFF = (
    "the development controls are off on this node, because they let any client spend from any account: "
    "to turn them on, start it with --dev-controls, or set dev_controls = true"
)


class ChannelReads:
    """The daemon's implementation of `node.backend.beacon_interface.ChannelBackend`."""

    def __init__(self, core: Core, links: Mapping[int, Executor], is_hosted: Callable[[int], bool]) -> None:
        self._core = core
        self._links = links
        self._is_hosted = is_hosted

    def _summary(self, shard: int) -> Summary:
        """Return a shard's cross-shard message counters. If the shard is not hosted here, they come from its last crosslink."""
        state = self._core.beacon.final_state
        if not self._is_hosted(shard):
            return state.summary_of(shard)
        return self._core.shards[shard].tree.head.executed.summary

    def view(self, source: int, destination: int) -> ChannelView:
        state = self._core.beacon.final_state
        recorded = state.recorded_out(source, destination).count
        delivered = self._summary(destination).incoming[source].count
        # A shard that lags behind the beacon chain does not have all recorded receipts yet.
        sent = max(recorded, self._summary(source).outgoing[destination].count)
        return ChannelView(sent, recorded, delivered, bool(state.shards[source].closed[destination]))

    async def pending(self, source: int, destination: int, first: int, count: int) -> tuple[CrossShardReceipt, ...] | None:
        if self._is_hosted(source):
            bundle = await self._links[source].request(OutgoingBundle(destination, first, count))
            return () if bundle is None else Bundle.decode(bundle).receipts
        if not self._is_hosted(destination):
            return None
        return self._core.shards[destination].inbound.channels[source].available(first, first + count)


class NodeBackend:
    """The daemon's implementation of `node.backend.interface.NetworkBackend`."""

    def __init__(
        self,
        *,
        core: Core,
        links: Mapping[int, Executor],
        store: NodeStore,
        submit: Submit,
        peers: Callable[[], int],
        feed: Feed,
        now: Callable[[], Now] = clocks,
        controls: ControlsBackend | None = None,
        kept: frozenset[int] | None = None,
        state_sync: StateSync | None = None,
        perform: Callable[[list[Effect]], None] = lambda effects: None,
        gates: Mapping[int, RollbackGate] | None = None,
        caches: Mapping[int, HeadCache] | None = None,
        more_problems: Callable[[], list[str]] = list,
    ) -> None:
        """Create the backend. `kept` lists the shards that the node hosts permanently. It defaults to the currently hosted shards.

        `more_problems` returns the reasons why the node takes no part in its network. It is then neither healthy nor ready.
        """
        self._kept = frozenset(core.shards) if kept is None else kept
        self._joined = JoinedShards(core, self._kept)
        self._submit = submit
        self._controls = controls
        self._state_sync = state_sync
        self._perform = perform
        self._gates = gates or {}
        self._caches = caches or {}
        self._more_problems = more_problems
        self._now = now
        self._health_monitor = HealthMonitor(core, now())
        self._replay_monitor = ReplayMonitor(core)
        self._core = core
        self._links = links
        self._store = store
        self._peers = peers
        self.feed = feed
        self.beacon = BeaconReads(core.beacon, store.read)
        self.channels = ChannelReads(core, links, lambda shard: self.shard(shard) is not None)
        self._proofs = ReceiptProofs(core, links, store)
        self._shards: dict[int, ShardReads] = {}
        for shard in core.shards:
            self.host(shard)

    def host(self, shard: int) -> None:
        """Start serving JSON-RPC for a shard that the node has begun to host."""
        chain = self._core.shards[shard]
        link = self._links[shard]
        self._shards[shard] = ShardReads(
            chain, link, self._submit, lambda: self._now().wall_ms, self._gates.get(shard), self._caches.get(shard)
        )
        self._joined.update()

    async def release(self, shard: int) -> None:
        """Stop serving JSON-RPC for a shard that the node is about to stop hosting."""
        del self._shards[shard]

    def joining(self, shard: int) -> float | None:
        progress = None if self._state_sync is None else self._state_sync.progress.get(shard)
        return None if progress is None else progress.share

    def replays(self) -> list[Replay]:
        return self._replay_monitor.replays()

    def claimed_height(self, shard: int) -> int:
        return self._replay_monitor.claimed_height(shard)

    def serves(self, shard: int) -> bool:
        if self.shard(shard) is None:
            return False
        if shard in self._kept:
            return True
        chain = self._core.shards[shard]
        return not chain.is_behind and any(chain.committee.position(index) is not None for index in self._core.context.local)

    def runs_all_validators(self) -> bool:
        return self._core.context.runs_all_validators

    def always_hosts(self, shard: int) -> bool:
        return shard in self._kept

    @property
    def genesis(self) -> Genesis:
        return self._core.context.genesis

    @property
    def controls(self) -> ControlsBackend:
        require_dev_mode(self._core)
        if self._controls is None:
            raise InvalidControl(ControlReason.NOT_GRANTED, CONTROLS_OFF)
        return self._controls

    def shard(self, shard: int) -> ShardReads | None:
        return self._shards[shard] if shard in self._shards and self._joined.has(shard) else None

    def on_revert(self) -> None:
        """Switch to the core's new chain objects after a snapshot revert."""
        self._health_monitor = HealthMonitor(self._core, self._now())
        self.beacon = BeaconReads(self._core.beacon, self._store.read)
        for shard, reads in self._shards.items():
            reads.follow(self._core.shards[shard])

    def after_turn(self) -> None:
        """Notify subscribers of new heads and update the monitors. Called after the core handles each batch of events."""
        self.feed.after_turn()
        self._joined.update()
        now = self._now()
        self._health_monitor.update(now)
        self._replay_monitor.update(now.monotonic_ms)

    def _state(self) -> BeaconState:
        return self._core.beacon.final_state

    def beacon_head(self) -> BeaconHead:
        head = self._core.beacon.tree.head
        state = self._state()
        block = decode_block(head.data)[0]
        return BeaconHead(
            block=BlockRef(head.info.height, head.info.root),
            epoch=block.epoch,
            view=block.view,
            timestamp=block.timestamp,
            proposer=block.proposer,
            parent_root=block.parent_root,
            state_root=block.state_root,
            crosslinks=tuple(CrosslinkView(BlockRef(record.height, record.hash), record.base_fee) for record in state.shards),
        )

    def committee(self, chain: int) -> tuple[int, ...]:
        return tuple(member.index for member in committee_of(self._state(), chain).members)

    def versions(self) -> VersionsView:
        return versions_of(self._core.beacon)

    def peers(self) -> int:
        """Return the number of connected peers, excluding those with a different genesis."""
        return max(0, self._peers() - len(self._core.context.fetcher.foreign_peers))

    def instruct(self, instruction: Instruction) -> None:
        self._perform(self._core.submit_instruction(instruction, self._now()))

    def accuse(self, evidence: Evidence) -> None:
        self._perform(self._core.submit_evidence(evidence, self._now()))

    def supply(self) -> SupplyTerms:
        state = self._state()
        head = self._core.beacon.tree.head.info
        flows = tuple(
            (source, destination, value) for source, row in enumerate(state.in_flight) for destination, value in enumerate(row) if value
        )
        return SupplyTerms(
            block=BlockRef(head.height, head.root),
            crosslinks=tuple(BlockRef(record.height, record.hash) for record in state.shards),
            shards=tuple(record.supply for record in state.shards),
            in_flight=flows,
            stakes=sum(v.stake for v in state.validators) + state.delegated + state.queued + state.unbonding,
            unclaimed=state.unclaimed,
            fee_pool=state.fee_pool,
            treasury=state.treasury,
            genesis=state.genesis_wei,
            issued=state.issued,
            burned=state.burned,
        )

    async def receipt_progress(self, receipt: OutgoingReceipt) -> ReceiptProgress:
        state = self._state()
        source = receipt.source
        destination = receipt.destination
        is_delivered = destination < state.beacon and receipt.nonce < self.channels.view(source, destination).delivered
        try:
            found = find_crosslink(self._store, source, receipt.block_number, state.shards[source].height)
        except InvalidQuery:
            return ReceiptProgress(None, None, None, is_pruned=True, is_delivered=is_delivered)
        is_held = self._core.production.holds_messages and destination < state.beacon and not is_delivered
        if found is None:
            return ReceiptProgress(None, None, None, is_held=is_held)
        height, timestamp = found
        root = self._core.beacon.root_at(height)
        arrived = self.arrived_at(source, destination, receipt.nonce)
        crosslink = None if root is None else BlockRef(height, root)
        return ReceiptProgress(crosslink, timestamp, arrived, is_delivered=is_delivered, is_held=is_held)

    def arrived_at(self, source: int, destination: int, nonce: int) -> int | None:
        return self._core.context.timings.arrived_ms(source, destination, nonce)

    def final_at(self, chain: int, height: int) -> int | None:
        return self._core.context.timings.final_ms(chain, height)

    def queued_at(self, transaction: bytes) -> int | None:
        context = self._core.context
        found = (chain.pool.get(transaction) for chain in self._core.shards.values())
        waiting = next((pooled.arrived_ms for pooled in found if pooled is not None), None)
        if waiting is None:
            return context.timings.queued_ms(transaction)
        return context.now.wall_ms - (context.now.monotonic_ms - waiting)

    async def finality(self, shard: int, epoch: int | None) -> FinalityView | None:
        return await FinalityReads(self._core, self._store).find(shard, epoch)

    async def receipt_proof(self, receipt: OutgoingReceipt) -> bytes | None:
        proof = await self._proofs.prove(receipt)
        return None if proof is None else proof.encode()

    def is_ready(self) -> bool:
        """Return whether the node is ready: it is synced and not isolated, and each permanent shard has a crosslink and its pool."""
        core = self._core
        height_min = 1 if core.context.parameters.needs_first_block else 0
        return (
            core.beacon.tree.head.info.height >= 1
            and self._kept <= self._shards.keys()
            and all(reads.heads().finalized.number >= height_min for shard, reads in self._shards.items() if shard in self._kept)
            and all(self._shards[shard].rollbacks.restored.is_set() for shard in self._kept)
            and core.has_caught_up(self._kept)
            and not any(chain.lacks_final_blocks for shard, chain in core.shards.items() if shard in self._kept)
            and not self._health_monitor.is_isolated(self._now())
            and not self._more_problems()
            and not self._executor_problems()
        )

    def _executor_problems(self) -> list[str]:
        return [problem for link in self._links.values() if isinstance(link, Executor) and (problem := link.problem)]

    def health(self) -> list[str]:
        problems = self._more_problems() + conflict_problems(self._core)
        problems += [f"chain {chain.number} has halted here: {chain.halted}" for chain in self._core.chains if chain.halted]
        problems += self._executor_problems()
        for shard, link in self._links.items():
            if isinstance(link, ExecutorLink) and shard in self._core.shards:
                problems += [
                    f"message 0x{message.hex()} crashes both engines of shard {shard}, which cannot skip it; report this bug with the log"
                    for message in link.crashes.undeliverable(self._core.shards[shard].tree.head.info.height + 1)
                ]
        problems += self._health_monitor.problems(self._now())
        if self._state_sync is not None:
            problems += self._state_sync.problems(stall_timeout_ms(self._core.context.parameters) / 1000)
        if self._core.context.imbalance:
            problems.append(self._core.context.imbalance)
        return problems


def require_dev_mode(core: Core) -> None:
    """Check that development controls are enabled and that this node runs the genesis validators. Raise `InvalidControl` otherwise."""
    context = core.context
    if not context.parameters.developer_controls:
        raise InvalidControl(ControlReason.NOT_GRANTED, NO_CONTROLS)
    if not isinstance(core.production, DeveloperProduction):
        if context.local:
            raise InvalidControl(ControlReason.NOT_ALONE, "this node's validators joined later: use the network's first node")
        raise InvalidControl(ControlReason.NOT_ALONE, "this node is an observer: use the node that runs the validators")
