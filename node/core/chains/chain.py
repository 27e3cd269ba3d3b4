"""Logic shared by beacon and shard chains: driving the consensus engine, building, finalizing and catching up."""

from __future__ import annotations

from abc import abstractmethod
from collections import deque
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import TypeVar

from consensus.committee import Committee
from consensus.simplex import events as simplex
from consensus.simplex.pacing import Pace
from node.core.chains.blocks import BlockHandler, BlockStore
from node.core.chains.build_request import BuildRequest
from node.core.chains.conflict import Conflict
from node.core.chains.engine import Engine
from node.core.chains.instances import Instances, Message
from node.core.chains.long_branch import BranchWalk, slowed
from node.core.chains.overtaken import Overtaken
from node.core.chains.policy import Pacing
from node.core.chains.room import NeededBlocks
from node.core.chains.tree import BlockEntry, BlockTree, Status
from node.core.context import Context, KeyUse
from node.core.effects import Notify, Observe
from node.core.records import HeadRecord, Opening, certificate_key, engine_key, head_key
from node.core.sync.needs import CertificatesNeed
from node.core.sync.planner import DATA_WAIT_MS, Position, SyncPlanner
from node.core.sync.ranges import is_far
from p2p.messages import CertificatesByView, Finality
from primitives.errors import Fault
from primitives.types import Root, View
from primitives.votes import EMPTY_SIGNATURE, Certificate, Instance, VoteKind

Outcome = TypeVar("Outcome")
EXECUTIONS_LOST_MAX = 3
"""Maximum number of executor crashes on one proposed block. The node then treats the block as invalid, unless it is notarized."""


class Chain(BlockHandler[Outcome]):
    """Base class of the beacon and shard chains that a node follows. The type parameter `Outcome` is a block's execution result."""

    def __init__(
        self,
        context: Context,
        number: int,
        instances: Instances,
        head: BlockEntry[Outcome],
        certificate: Certificate | None,
        pacing: Pacing,
    ) -> None:
        self._pacing = pacing
        self.context = context
        self.number = number
        self.tree: BlockTree[Outcome] = BlockTree(head)
        self.blocks: BlockStore[Outcome] = BlockStore(context, number, self.tree, self)
        self.started_height = 0
        """Height of the highest block that this node has started to build."""
        self._dirty = False
        self.instances = instances
        self.certificate = certificate
        """Finalization certificate of the head, or None at genesis."""
        self.halted: str = ""
        """Reason why this chain has halted on this node, or an empty string while it runs."""
        self.conflict = Conflict(context, number)
        self.pending_finalization: Certificate | None = None
        """The newest finalization certificate that cannot be applied yet, because its blocks must first be fetched or executed."""
        self._overtaken = Overtaken(context)
        self.committing: simplex.BlockInfo | None = None
        """The block that the current commit is writing to disk, or the old head during a rollback. Finalization waits until it is None."""
        self.sync = SyncPlanner(context.fetcher, number, context.parameters, context.replay_limit(number), self._has_finalization)
        self._walk = BranchWalk(self.sync)
        self._build = BuildRequest(self, pacing)
        self._inbox: deque[simplex.Event] = deque()
        self._entered: tuple[int, View] | None = None
        """The last (epoch, view) seen on the consensus engine. It is compared with the current pair to detect a new view."""
        self.views_watched = 0
        """Number of views that the current engine has entered. It knows earlier views only from their certificates."""
        self.engine: Engine = self._make_engine(instances.engine_records())

    def _make_engine(self, records: Mapping[bytes, bytes]) -> Engine:
        context = self.context
        instances = self.instances
        is_silent = context.imbalance or context.is_withheld or instances.is_silent or context.vote_recovery.is_silent(instances.instance)
        return self._pacing.create_engine(self, records, is_silent=bool(is_silent))

    def start_engine(self, records: Mapping[bytes, bytes]) -> None:
        """Create and start the current committee's consensus engine. `records` holds the persisted votes and certificates."""
        self.engine = self._make_engine(records)
        self.views_watched = 0
        self._apply(self.engine.start(self.context.now.monotonic_ms))

    def restart_engine(self) -> None:
        """Start the consensus engine again from the store, because the local validators may now vote."""
        self.start_engine(self.instances.engine_records())
        self._report_boundary()
        for event in self.instances.pop_early():
            self.post(event)

    def _report_boundary(self) -> None:
        """Tell a new engine if the final head is the last block of its committee."""
        if self.tree.head.info.is_boundary and self.certificate is not None and self.certificate.instance == self.instance:
            self.post(simplex.BlockFinalized(self.certificate))

    @property
    def instance(self) -> Instance:
        return self.engine.instance

    @property
    def committee(self) -> Committee:
        return self.engine.committee

    def open_next(self, opening: Opening) -> None:
        """Prepare for a committee change: queue the new committee that the beacon chain announced, and stop voting in the old one."""
        self.instances.announce(opening)
        self.engine.abstain()

    # -- hooks for beacon and shard chains

    def prepare(self, parent: BlockEntry[Outcome], announced: simplex.Prepare) -> None:
        """Start building a block early, before the engine requests it. Does nothing by default."""

    @abstractmethod
    def has_work(self, parent: BlockEntry[Outcome]) -> bool:
        """Return whether a block on `parent` would have anything to include, such as transactions. Idle chains build less often."""

    @abstractmethod
    def build_block(self, parent: BlockEntry[Outcome], build: simplex.Build) -> None:
        """Build a block on `parent`. Pass the new block to the `built` method, either at once or when the executor has finished."""

    @abstractmethod
    def commit(self, path: list[BlockEntry[Outcome]], certificate: Certificate) -> None:
        """Persist a run of executed blocks as finalized. Subclasses must call `committed` once the write is done."""

    @abstractmethod
    def on_final(self, path: list[BlockEntry[Outcome]]) -> None: ...

    @abstractmethod
    def on_view(self) -> None:
        """Handle the start of a new consensus view. This hook runs before the engine's effects for the view are applied."""

    @abstractmethod
    def is_coming(self, epoch: int) -> bool:
        """Return whether the beacon chain has scheduled a new committee to take over this chain in `epoch`."""

    @abstractmethod
    def reaches(self, opening: Opening) -> bool:
        """Return whether the next committee will build on this node's final head.

        A committee change can discard shard blocks that are not crosslinked. If the head is one of them, start a rollback and return False.
        """

    @abstractmethod
    def position(self) -> Position:
        """Return the chain's sync status, such as its final height. `SyncPlanner` uses this status to decide how to catch up."""

    # -- queries from the engine

    def block(self, root: Root) -> simplex.BlockInfo | None:
        """Return the block summary that consensus needs, or None unless the block is the final head or a known block above it."""
        entry = self.tree.get(root)
        return None if entry is None else entry.info

    def sees_work(self, parent: Root) -> bool:
        """Return whether a new block on `parent` would have anything to include. Return False if `parent` is not executed yet."""
        entry = self.tree.get(parent)
        return entry is not None and entry.status is Status.VALID and self.has_work(entry)

    def wants_now(self, parent: Root) -> bool:
        return self._pacing.wants_now(self, parent)

    def is_starting(self, parent: Root) -> bool:
        """Return whether the network is still starting up, in which case the block after `parent` may be proposed early."""
        entry = self.tree.get(parent)
        return entry is not None and entry.info.height == 0

    def pace(self, parent: Root) -> Pace:
        is_overlong = self.pending_finalization is None and self.tree.is_long(parent)
        pace = self._pacing.pace(self, parent)
        return slowed(pace, self.context.parameters) if is_overlong else pace

    def extra_wait_ms(self, view: View) -> int:
        return 0

    # -- the engine

    def start(self) -> None:
        """Reload the blocks that this node had voted for when it last stopped, then start the consensus engine."""
        self.blocks.load()
        head = self.tree.head
        if head.info.root != self.instances.running.base_root:
            head.info = replace(head.info, is_boundary=self.ends_instance(head))
        self._apply(self.engine.start(self.context.now.monotonic_ms))
        self._report_boundary()
        self._dirty = True
        self.drain()

    def receive(self, instance: Instance, event: Message) -> None:
        """Pass a peer's consensus message to the engine if it is for the current committee.

        If it is for an upcoming committee, buffer it. If it is for a past one, send the peer a finalization to help it catch up.
        """
        if instance.chain != self.number or instance == self.instance:
            self.post(event)
            if self.context.keys is KeyUse.UNCHECKED and instance == self.instance:
                self.instances.buffer(instance, event)  # for the engine that will vote
        elif instance.epoch < self.instance.epoch:
            # a certificate may itself be such a reply, and replying to it would loop forever
            if not isinstance(event, simplex.CertificateReceived):
                self.instances.notify_ended(event.peer)
        elif self.is_coming(instance.epoch):
            self.instances.buffer(instance, event)

    def post(self, event: simplex.Event) -> None:
        if not self.halted:  # Nothing drains a halted chain's inbox.
            self._inbox.append(event)

    def mark_dirty(self) -> None:
        self._dirty = True

    @property
    def is_waiting(self) -> bool:
        """True while the chain waits for a block to be fetched, executed or built. Requests to peers may then need retrying."""
        return self.blocks.is_waiting or self.pending_finalization is not None or self._build.is_waiting or self.sync.is_active

    def awaits_block(self, root: bytes) -> bool:
        """Return whether this node lacks a block that is certified or proposed in the current view, or is an ancestor of one."""
        ends_range = self.sync.ranges.ends_at(root) and self.tree.get(root) is None
        return ends_range or self.blocks.awaits(root, self.engine.view, self.engine.newest_notarization.root)

    @property
    def is_busy(self) -> bool:
        """True if the chain has not halted and has work to do: queued events for the engine, or waiting blocks to retry."""
        return not self.halted and bool(self._inbox or self._dirty)

    def drain(self) -> None:
        """Retry waiting blocks and deliver queued events to the engine until the chain is idle."""
        while self.is_busy:
            if self._dirty:
                self._dirty = False
                self._resume()
            else:
                self._apply(self.engine.handle_all(self._inbox, self.context.now.monotonic_ms))

    def _resume(self) -> None:
        while self.instances.next and self.committing is None and self.reaches(self.instances.next[0]):
            self._enter_next()
        self.blocks.advance_all()
        self.try_final()
        self._build.retry()
        self.catch_up()

    def _enter_next(self) -> None:
        """Switch consensus to the next committee, which builds on the newest final block, and deliver the messages buffered for it."""
        self.instances.enter()
        self.start_instance(self.instances.engine_records())
        for event in self.instances.pop_early():
            self.post(event)

    def start_instance(self, records: Mapping[bytes, bytes]) -> None:
        """Discard all unfinalized blocks and pending work, then start the consensus engine from the persisted `records`."""
        self.blocks.reset()
        self._inbox.clear()
        self._overtaken.clear()
        self.pending_finalization = None
        self._build.clear()
        self.sync.restart(self.tree.head.info.height)
        self.start_engine(records)

    def _apply(self, effects: list[simplex.Effect]) -> None:
        entered = (self.instance.epoch, self.engine.view)
        if entered != self._entered:
            self._entered = entered
            self.views_watched += 1
            if self.context.has_slow_links:
                self.blocks.on_view(self.engine.view, self.engine.newest_notarization.root)
            self.on_view()
        for effect in effects:
            match effect:
                case simplex.Persist(key, value):
                    self.context.persist(engine_key(self.number, self.instance.epoch, key), value)
                case simplex.Observe(name, value, labels):
                    self.context.emit(Observe(name, {**labels, "chain": str(self.number)}, value))
                case simplex.PersistBlock(root):
                    self.blocks.persist(root)
                case simplex.Broadcast(message):
                    self.context.broadcast(self.number, message)
                case simplex.SendTo(peer, message):
                    if peer in self.context.fetcher.peers:
                        # other peers learn it from their neighbours: gossip would let anyone's stale message trigger a broadcast
                        self.context.emit(Notify(peer, Finality(message)))
                case simplex.Prepare() | simplex.Build():
                    self._build.start(effect)
                case simplex.Check():
                    self.blocks.start_check(effect)
                case simplex.CertificateAdded(certificate):
                    self._on_certificate(certificate)
                case simplex.FetchBlock(root):
                    self.blocks.fetch_for_engine(root)
                case simplex.FetchCertificates(first, last):
                    need = CertificatesNeed(self.number)
                    self.context.request(need, CertificatesByView(self.instance, first, last))
                case simplex.Penalize(peer, reason):
                    self.context.penalize(peer, reason)
                    if reason.fault is Fault.PEER:
                        # ignore the peer's other messages in this turn, so it costs at most one failed check per turn
                        self._inbox = deque(event for event in self._inbox if getattr(event, "peer", None) != peer)
                case simplex.EvidenceFound(evidence):
                    self.context.observe("equivocations", chain=str(self.number), validator=str(evidence.first.validator))
                    self.context.new_evidence.append(evidence)

    # -- building

    def built(self, parent_root: bytes, view: View, entry: BlockEntry[Outcome] | None) -> None:
        """Store a locally built block and pass it to the engine. `entry` is None if building failed."""
        if entry is not None:
            entry.since_ms = self.context.now.monotonic_ms
            entry.info = replace(entry.info, is_boundary=self.ends_instance(entry))
            if not self.blocks.room.add(entry):
                entry = None
        self.post(simplex.BlockBuilt(view, Root(parent_root), None if entry is None else entry.data, None if entry is None else entry.info))

    # -- finality

    def _on_certificate(self, certificate: Certificate) -> None:
        self.blocks.require_executed(certificate.root, certificate.view)
        if certificate.kind == VoteKind.FINALIZE and (
            self.pending_finalization is None or certificate.view > self.pending_finalization.view
        ):
            if self.pending_finalization is not None:
                self._overtaken.add(self.pending_finalization)
            self.pending_finalization = certificate
            self.try_final()

    def try_final(self) -> None:
        """Finalize the next blocks, if they have been fetched and executed."""
        if self.committing is not None or self.halted:
            return
        certificate = self.sync.ranges.front(self.tree.head.info.height)
        if certificate is not None:
            self._finalize(certificate, is_range=True)
        elif (certificate := self.pending_finalization) is not None and certificate.root == self.tree.head.info.root:
            self.pending_finalization = None
            if self.certificate is None or self.certificate.root != certificate.root:
                # the executor had finalized this block, but the node stopped before recording that
                self._record_final(self.tree.head, certificate)
        elif certificate is not None and self._finalize(certificate, is_range=False):
            self.pending_finalization = None
        elif self.pending_finalization is not None and not self.halted and (earlier := self._overtaken.take_executed(self.tree)):
            self._finalize(earlier, is_range=False)

    def _finalize(self, certificate: Certificate, *, is_range: bool) -> bool:
        """Fetch, execute and commit the blocks that `certificate` finalizes. Return False if the caller must try again later.

        `is_range` is True if the blocks were downloaded in bulk during sync.
        """
        path, missing = self.tree.path(certificate.root)
        if missing is not None:
            if path and path[0].info.height <= self.tree.head.info.height + 1:
                self.conflict.record(certificate, self.tree.head.info.height)
                self._halt(certificate, f"a finalization conflicts with the final block at height {self.tree.head.info.height}")
            elif is_range:
                if self.blocks.fetch_for_range(missing):
                    self.sync.on_unblocked()
                self.sync.on_blocked(DATA_WAIT_MS, self.context.now.monotonic_ms)
            else:
                self.blocks.fetch_parent(path, missing)
            return False
        if self.is_void([entry.info for entry in path]):
            if is_range:
                self.abandon_ranges(path)
            return True
        for entry in path:
            entry.retry_if_abandoned()
        if any(entry.status is Status.INVALID for entry in path):
            self._halt(certificate, f"a block at height {path[-1].info.height} is final although it is invalid here")
            return False
        if any(entry.status is not Status.VALID for entry in path):
            for entry in path:
                entry.certified = True
            self.blocks.advance(certificate.root)
            if waiting := [entry for entry in path if entry.status is not Status.VALID]:
                self.sync.on_executed(waiting[0].info.height - 1, self.context.now.monotonic_ms)
                return False
        self.committing = path[-1].info
        self.commit(path, certificate)
        return True

    def is_void(self, blocks: Sequence[simplex.BlockInfo]) -> bool:
        """Return whether `blocks` go past the height at which the next committee takes over. Such blocks must be discarded."""
        return bool(self.instances.next) and blocks[-1].height > self.instances.next[0].base_height

    def committed(self, path: list[BlockEntry[Outcome]], certificate: Certificate) -> None:
        """Advance the finalized head, and drop obsolete blocks. Call this once the newly finalized blocks are on disk."""
        self.committing = None
        head = path[-1]
        for entry in path:
            if entry.since_ms:
                seconds = (self.context.now.monotonic_ms - entry.since_ms) / 1000
                self.context.emit(Observe("finality_seconds", {"chain": str(self.number)}, seconds))
        self.blocks.finalize(head, certificate.view)
        self._overtaken.drop_until(certificate.view)
        self._build.drop_until(certificate.view)
        if self.pending_finalization is not None and self.pending_finalization.view <= certificate.view:
            self.pending_finalization = None
        self._record_final(head, certificate)
        self.on_final(path)
        self._dirty = True

    def _record_final(self, head: BlockEntry[Outcome], certificate: Certificate) -> None:
        self.certificate = certificate
        if self.conflict.found is not None:  # Asking the engine may cost a signature.
            self.conflict.on_final(certificate, self.engine.newest_finalization)
        record = HeadRecord(head.info.root, head.info.height, certificate)
        self.context.persist(head_key(self.number), record.encode())
        if certificate.signature != EMPTY_SIGNATURE:  # An engine may sign only on demand. Peers have no use for an unsigned certificate.
            self.context.persist(certificate_key(self.number, head.info.height), certificate.encode())
        self.post(simplex.BlockFinalized(certificate))

    def commit_failed(self, certificate: Certificate) -> None:
        """Schedule a retry of a commit that failed because the executor crashed."""
        self.committing = None
        if self.pending_finalization is None:
            self.pending_finalization = certificate
        self._dirty = True

    def _halt(self, certificate: Certificate, why: str) -> None:
        """Stop the chain on this node, because a finalized block is invalid here or conflicts with the local final chain."""
        self.halted = why
        self.context.observe("chain_halted", chain=str(self.number), why=why)

    # -- range sync

    @property
    def needs_peers(self) -> bool:
        """True if peers may have final blocks that this node lacks. The sole producer needs proof, because it may have reverted them."""
        if not self._pacing.is_sole_producer:
            return True
        return self.context.has_peers and (self.context.vote_recovery.is_silent(self.instance) or self.position().lacks_proven)

    def catch_up(self) -> None:
        """Request the next range of final blocks from a peer, if `SyncPlanner` decides that one is needed."""
        context = self.context
        may_lack = self.needs_peers or self.sync.is_active
        if may_lack and (step := self.sync.plan(self.position(), context.now.monotonic_ms, has_slow_links=context.has_slow_links)):
            context.request_from(step.peer, step.need, step.request)

    def _has_finalization(self, height: int) -> bool:
        return self.context.read(certificate_key(self.number, height)) is not None

    @property
    def is_behind(self) -> bool:
        """True if the chain is far behind its peers."""
        return self.needs_peers and self.sync.is_behind(self.position(), self.context.now.monotonic_ms)

    @property
    def has_conflict(self) -> bool:
        """True while two histories hold the chain up. That includes a stall after this node has changed from one to the other."""
        return self.conflict.found is not None or (self.instances.has_left_branch and not self.position().is_live)

    @property
    def is_proven_behind(self) -> bool:
        at = self.position()
        return is_far(max(at.proven, self.sync.ranges.last), at.final)

    def certified_tips(self) -> NeededBlocks:
        certificate = self.sync.ranges.front(self.tree.head.info.height) or self.pending_finalization
        # A finalization is no longer pending once its commit has begun.
        committing = () if self.committing is None else (self.committing.root,)
        notarized = (self.engine.newest_notarization.root, *committing)
        return NeededBlocks(None if certificate is None else certificate.root, notarized, (), self.engine.view)

    def is_left_to_ranges(self, height: int) -> bool:
        if is_far(height, self.tree.head.info.height):
            is_finalized = self.pending_finalization is not None
            return not self._walk.is_due(self.position(), self.context.now.monotonic_ms, is_finalized=is_finalized)
        return self.context.has_slow_links and self.sync.is_downloading(self.context.now.monotonic_ms) and height <= self.position().proven

    def abandon_ranges(self, path: list[BlockEntry[Outcome]]) -> None:
        """Discard the blocks downloaded for sync, because they are on a losing fork. Record a failure for the peer that sent them."""
        self.sync.ranges.clear()
        if path and path[-1].peer is not None:
            self.sync.sources.on_failure(path[-1].peer, self.context.now.monotonic_ms)
