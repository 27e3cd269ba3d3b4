"""Tracks the beacon chain on one node. Beacon blocks are validated synchronously, by running the state transition."""

from __future__ import annotations

import functools
from collections.abc import Callable, Sequence

from consensus.beacon.committees import epoch_set, instance_of, is_boundary, members_in
from consensus.beacon.lineage import prove_set
from consensus.beacon.staked import OutgoingReceipt
from consensus.beacon.state import BeaconState
from consensus.beacon.transition import process_block
from consensus.simplex import events as simplex
from node.core import records
from node.core.chains.beacon.evidence import EvidencePool
from node.core.chains.beacon.proposal_offsets import observe_proposal_offset
from node.core.chains.beacon.proposer import BeaconProposer, Contents
from node.core.chains.beacon.records import BeaconStart, References, decode_block, persist_block
from node.core.chains.blocks import is_ahead_of_clock
from node.core.chains.chain import Chain
from node.core.chains.instances import Instances
from node.core.chains.policy import BeaconPolicy
from node.core.chains.supply_checks import state_imbalance
from node.core.chains.tree import BlockEntry, Status
from node.core.chains.upgrades import Upgrades, encoded_version
from node.core.context import Context
from node.core.effects import Peer
from node.core.history.bounds import lineage_begins
from node.core.history.checkpoint_start import CheckpointStart
from node.core.receipts.outgoing import Outgoing
from node.core.sync.planner import Position
from primitives.blocks import BeaconBlock, Evidence, ShardReference
from primitives.errors import BlockReason, InvalidBlock
from primitives.settings.trust import TrustedBlock
from primitives.types import Height, Root, ValidatorIndex, View
from primitives.upgrades import unknown_version_message
from primitives.votes import Certificate

VALIDATED_PER_TURN_MAX = 8
"""Maximum number of beacon blocks validated per batch of events. The rest wait for the next batch.

Each block takes a few ms. Without a limit, a syncing node would be too busy to serve its peers.
"""


def shard_openings(before: Sequence[int], state: BeaconState) -> list[tuple[int, records.Opening]]:
    """Return (shard, committee record) for each shard whose committee in `state` did not take over in the epoch listed in `before`."""
    return [
        (shard, records.Opening(members_in(state, shard, record.instance_epoch), record.base_height, record.base_hash))
        for shard, record in enumerate(state.shards)
        if record.instance_epoch != before[shard]
    ]


Listener = Callable[[BeaconState, list[tuple[int, records.Opening]]], None]
"""Called when a beacon block becomes final, with the new state and the shard committees that take over in it."""


class BeaconChain(Chain[BeaconState]):
    """Validates, builds and stores beacon blocks. It knows the shard chains only through `Contents` and its listener."""

    def __init__(self, context: Context, start: BeaconStart, policy: BeaconPolicy, contents: Contents, listener: Listener) -> None:
        number = context.parameters.beacon
        record = start.record
        state = start.state
        block = start.block
        self._policy = policy
        self._listener = listener
        self.evidence = EvidencePool(context)
        self.upgrades = Upgrades(context, block)
        self._proposer = BeaconProposer(context, contents, self.evidence, self.upgrades)
        self.first_members = tuple(members_in(start.genesis_state, chain, 0) for chain in range(number + 1))
        """Each chain's committee at genesis, indexed by chain number."""
        self._open = tuple(shard.instance_epoch for shard in state.shards)
        """First epoch of each shard's current committee, as of the newest final beacon block. It is kept to detect committee changes."""
        self.lineage_height = 0
        """Height of the newest beacon committee change that this node has verified during checkpoint sync."""
        self.checkpoint_start = CheckpointStart(context)
        self.is_backfilling = False
        """True while shards should wait for skipped beacon blocks instead of downloading a newer state."""
        self.has_more = False
        """True if blocks are left to validate or build. Such work is spread over several batches of events to keep the node responsive."""
        self._validated = 0
        self._references = References(context)
        context.follow_beacon(state, block.view)
        context.report_imbalance(state_imbalance(state))
        self.outgoing = Outgoing(context, policy.on_sent)
        context.timings.init_beacon({shard: record.summary for shard, record in enumerate(state.shards)})
        head = BlockEntry(self._info(block, Root(record.root)), block.encode(), Status.VALID, state)
        first = records.Opening(self.first_members[number], 0, start.genesis_block.hash_tree_root())
        instances = Instances(context, number, first, head.info)
        super().__init__(context, number, instances, head, record.certificate if record.height else None, policy.pacing)
        if record.height == 0:
            self._persist_final(head)
        elif context.trusted is not None and context.trusted.height <= record.height:
            self._check_stored(context.trusted)

    def _check_stored(self, trusted: TrustedBlock) -> None:
        """Halt if the stored chain contradicts the trusted block. Only a checkpoint start above that block excuses its absence."""
        root = self.root_at(trusted.height)
        if root is None and trusted.height < lineage_begins(self.context.read) * self.context.parameters.epoch_length:
            self.context.observe("trusted_root_skipped", height=str(trusted.height))
        else:
            self.halted = trusted.conflict(trusted.height, root)

    @staticmethod
    def _info(block: BeaconBlock, root: Root) -> simplex.BlockInfo:
        """Return the fields of a beacon block that consensus needs. `is_boundary` stays False until the block has been executed."""
        return simplex.BlockInfo(
            root,
            Root(block.parent_root),
            Height(block.height),
            View(block.view),
            block.parent_certificate.instance.epoch,
            ValidatorIndex(block.proposer),
            is_boundary=False,
        )

    def start_turn(self) -> None:
        """Prepare for a new batch of events: reset the count of validated blocks, and resume any postponed validation or building."""
        self._validated = 0
        if self.has_more:
            self.has_more = False
            self.mark_dirty()
            self.post(simplex.ChainChanged())

    def wants_now(self, parent: Root) -> bool:
        return self._validated == 0 and super().wants_now(parent)

    def is_starting(self, parent: Root) -> bool:
        """Return whether to propose early at startup. True if the next block can crosslink every shard that has no crosslink yet."""
        entry = self.tree.get(parent)
        if self.context.expected_peers is None or entry is None or entry.outcome is None:
            return False
        lacking = {shard for shard, record in enumerate(entry.outcome.shards) if record.height == 0}
        return bool(lacking) and lacking <= {link.shard for link in self._proposer.timely_crosslinks(entry.outcome)}

    # -- hooks of Chain

    def decode(self, data: bytes) -> simplex.BlockInfo:
        return self._info(*decode_block(data))

    def validate(self, entry: BlockEntry[BeaconState], parent: BlockEntry[BeaconState]) -> None:
        """Validate a block by running the state transition. Postpone the work if many blocks have just been validated."""
        if self._validated >= VALIDATED_PER_TURN_MAX:
            self.has_more = True
        else:
            self._execute(entry, parent)

    def _execute(self, entry: BlockEntry[BeaconState], parent: BlockEntry[BeaconState], applied: BeaconState | None = None) -> None:
        """Validate a block and record the outcome. `applied` is the block's post-state, if it is already known from building the block."""
        self._validated += 1
        transition = self.context.transition if applied is None else functools.partial(process_block, applied=applied)
        block = decode_block(entry.data)[0]
        try:
            self.upgrades.check(encoded_version(parent.data), block, block.timestamp)
            state = transition(
                parent.executed,
                block,
                parent_root=parent.info.root,
                genesis_root=self.context.genesis.root,
                parameters=self.context.parameters,
                scheme=self.context.scheme,
                verified=self.context.verified,
            )
        except InvalidBlock as error:
            if error.reason is BlockReason.SUPPLY_MISMATCH:
                # the block is at fault, unless the local parent state is itself out of balance
                self.context.report_imbalance(state_imbalance(parent.executed))
            self.blocks.set_outcome(entry, error)
        else:
            self.blocks.set_outcome(entry, state)

    def vote_refusal(self, entry: BlockEntry[BeaconState]) -> BlockReason | None:
        """Return the reason not to vote for a valid block, or None: an upgrade that the operator has not accepted, or a future time."""
        parent = self.tree.get(entry.info.parent)
        unchanged = self.upgrades.active if parent is None else encoded_version(parent.data)
        if encoded_version(entry.data) not in (unchanged, self.upgrades.accepted):
            return BlockReason.UPGRADE_NOT_ACCEPTED
        before = None if parent is None or parent.outcome is None else parent.outcome.timestamp
        timestamp = decode_block(entry.data)[0].timestamp
        if self._pacing.follows_clocks:
            observe_proposal_offset(self.context, entry, timestamp, before)
        return BlockReason.AHEAD_OF_CLOCK if is_ahead_of_clock(self.context, timestamp, before, self._pacing.drift_max_ms) else None

    def build_block(self, parent: BlockEntry[BeaconState], build: simplex.Build) -> None:
        block, after = self._proposer.prepare(parent, build, self.engine.with_all_votes(build.parent))
        data = block.encode()
        entry: BlockEntry[BeaconState] = BlockEntry(self.decode(data), data)
        # never deferred: a node that has just used up the turn's validation limit may lead the next view
        self._execute(entry, parent, None if self._policy.reapplies_own_blocks else after)
        self.has_more = self.has_more or self._policy.hurries_after(parent.info.height + 1)
        assert entry.status is Status.VALID, "a block of our own making is valid"
        self.built(build.parent_root, build.view, entry)

    def try_final(self) -> None:
        """Finalize the blocks that are ready, unless a checkpoint start is about to skip the trusted block that would prove them."""
        if not self.checkpoint_start.skips_root(self.tree.head.info.height):
            super().try_final()

    def commit(self, path: list[BlockEntry[BeaconState]], certificate: Certificate) -> None:
        """Write newly final beacon blocks to the node's store, and make the last one the head. Unlike on a shard, this is synchronous."""
        for entry in path:
            if self.context.trusted is not None and (why := self.context.trusted.conflict(entry.info.height, entry.info.root)):
                self._halt(certificate, why)
                return
        for entry in path:
            self._persist_final(entry)
        self.committed(path, certificate)

    def _halt(self, certificate: Certificate, why: str) -> None:
        path, missing = self.tree.path(certificate.root)
        unknown = next((entry for entry in path if encoded_version(entry.data) not in self.upgrades.known), None)
        if unknown is None or missing is not None:
            super()._halt(certificate, why)
        else:
            self.stop_at(decode_block(unknown.data)[0], certificate, is_first=True)

    def stop_at(self, block: BeaconBlock, certificate: Certificate, *, is_first: bool) -> None:
        """Halt at a final block of an unknown version. `is_first` is False if an earlier block may have had that version."""
        self.upgrades.stop_reason = unknown_version_message(block.version, block.height, is_first=is_first)
        super()._halt(certificate, self.upgrades.stop_reason)

    def on_final(self, path: list[BlockEntry[BeaconState]]) -> None:
        openings: list[tuple[int, records.Opening]] = []
        for entry in path:
            self.context.report_imbalance(state_imbalance(entry.executed))
            openings += self._openings(entry)
            self.outgoing.follow(entry.executed)
        state = path[-1].executed
        self.context.follow_beacon(state, path[-1].info.view)
        self._announce_successor(state, path[-1].info.root)
        self.evidence.prune(state)
        for entry in path:
            self._record_timings(entry)
        self._listener(state, openings)

    def _announce_successor(self, state: BeaconState, root: bytes) -> None:
        """If a final block ends the beacon committee's term, schedule the next committee and store a proof of the change."""
        instance = instance_of(state, self.number)
        if instance != self.instance:
            self.instances.announce(records.Opening(epoch_set(state, instance.epoch), state.height, root))
            self.context.persist(records.set_proof_key(self.number, instance.epoch), prove_set(state, instance.epoch).encode())

    def skip_to(
        self, data: bytes, state: BeaconState, certificate: Certificate, opening: records.Opening, undelivered: list[OutgoingReceipt]
    ) -> None:
        """Make a verified checkpoint the final head. `data` is its encoded block, and `opening` describes its beacon committee."""
        head = BlockEntry(self.decode(data), data, Status.VALID, state)
        self.blocks.finalize(head, certificate.view)
        self._persist_final(head)
        self.context.follow_beacon(state, head.info.view)
        self.outgoing.replace(undelivered)
        self.context.timings.init_beacon({shard: record.summary for shard, record in enumerate(state.shards)})
        self.context.report_imbalance(state_imbalance(state))
        if opening.members.epoch != self.instance.epoch:
            self.instances.next.clear()
            self.instances.announce(opening)
            self._enter_next()
        self.sync.restart(head.info.height)
        self.pending_finalization = None
        self._build.clear()
        self._record_final(head, certificate)
        self._announce_successor(state, head.info.root)
        self.mark_dirty()
        self.evidence.prune(state)
        self._listener(state, self._openings(head))

    def _record_timings(self, entry: BlockEntry[BeaconState]) -> None:
        state = entry.outcome
        context = self.context
        assert state is not None
        summaries = {link.shard: state.shards[link.shard].summary for link in decode_block(entry.data)[0].crosslinks}
        context.effects += context.timings.on_beacon_block(
            self.number, state.height, state.timestamp, entry.since_ms, summaries, context.now
        )

    def on_peer_evidence(self, pieces: tuple[Evidence, ...], peer: Peer) -> None:
        """Add slashing evidence from one peer. At the first invalid piece, penalize the peer and ignore the rest."""
        for evidence in pieces:
            try:
                self.add_evidence(evidence, peer)
            except InvalidBlock as error:
                self.context.penalize(peer, error.reason)
                return

    def add_evidence(self, evidence: Evidence, peer: Peer | None) -> None:
        """Pool slashing evidence from `peer` (None if found locally). Raise `InvalidBlock` if a peer's evidence is invalid."""
        if self.evidence.add(self.final_state, evidence, peer):
            self.post(simplex.ChainChanged())

    @property
    def final_state(self) -> BeaconState:
        return self.tree.head.executed

    def fee_address(self, validator: int) -> bytes:
        return self.final_state.validators[validator].fee_address

    @property
    def newest_state(self) -> BeaconState:
        """State after the newest notarized beacon block if it has been executed locally, otherwise the final state."""
        entry = self.tree.get(self.engine.newest_notarization.root)
        return self.final_state if entry is None or entry.outcome is None else entry.outcome

    def _openings(self, entry: BlockEntry[BeaconState]) -> list[tuple[int, records.Opening]]:
        """Return the shards that get a new committee in this finalized beacon block, as (shard, committee record) pairs."""
        state = entry.executed
        before = self._open
        self._open = tuple(shard.instance_epoch for shard in state.shards)
        return shard_openings(before, state)

    def ends_instance(self, entry: BlockEntry[BeaconState]) -> bool:
        """Return whether a block is the current beacon committee's last, because the next epoch has a different committee."""
        return is_boundary(entry.executed, self.instance)

    def is_coming(self, epoch: int) -> bool:
        return self.has_run(self.number, epoch)

    def has_run(self, chain: int, epoch: int) -> bool:
        """Return whether the finalized beacon state lists a committee for `chain` whose term starts in `epoch`."""
        return any(members.runs[chain] == epoch for members in self.final_state.epoch_sets)

    def reaches(self, opening: records.Opening) -> bool:
        """Return True. A new beacon committee always builds on this node's final head, so no rollback is ever needed."""
        assert opening.base_root == self.tree.head.info.root, "a beacon instance starts from the head"
        return True

    @property
    def is_behind(self) -> bool:
        """True if the chain is far behind its peers, or has not reached the trusted block that the operator configured to verify it."""
        trusted = self.context.trusted
        return (trusted is not None and self.tree.head.info.height < trusted.height) or super().is_behind

    def position(self) -> Position:
        pending = self.pending_finalization
        trusted = self.context.trusted
        certified = None if pending is None else self.tree.get(pending.root)
        proven = max(self.lineage_height, 0 if certified is None else certified.info.height, 0 if trusted is None else trusted.height)
        state = self.final_state
        awaits_checkpoint = self.checkpoint_start.holds_ranges(state.height, state.timestamp)
        return Position(self.tree.head.info.height, proven, self.context.is_recent(state.timestamp), awaits_checkpoint=awaits_checkpoint)

    def start_peers(self) -> list[Peer]:
        """Return the peers that the setting `checkpoint_start` makes this node ask for a checkpoint."""
        return [] if self.halted else self.checkpoint_start.peers(self.final_state.height, self.final_state.timestamp)

    def on_view(self) -> None:
        """Do nothing. The beacon chain has nothing to record when a new view starts."""

    def has_work(self, parent: BlockEntry[BeaconState]) -> bool:
        """Return whether a beacon block on `parent` is worth building: at genesis, for evidence or operations, or if the policy says so."""
        if self._pacing.needs_first_block(self, parent.info) or self._proposer.has_urgent_content(parent.executed):
            return True
        return self._policy.has_work(self._proposer, parent)

    # -- records

    def _persist_final(self, entry: BlockEntry[BeaconState]) -> None:
        persist_block(self.context, entry.data, entry.info.root, entry.executed)
        self.upgrades.follow(decode_block(entry.data)[0])
        self.context.persist(records.beacon_state_key(self.number), entry.executed.encode())

    def root_at(self, height: int) -> Root | None:
        """Return the root of the final beacon block at `height`, or None if there is none yet."""
        stored = self.context.read(records.beacon_block_key(self.number, height))
        return None if stored is None else decode_block(stored)[1]

    def reference_record(self, shard: int, root: bytes) -> records.ReferenceRecord | None:
        """Return the data that a shard needs from a finalized beacon block, or None if this node has not finalized that block."""
        return self._references.get(self.tree.head, shard, root)

    def reference(self, shard: int, root: bytes) -> ShardReference | None:
        """Return the data that a shard block reads from the beacon block `root`, or None if that block is not final on this node."""
        record = self.reference_record(shard, root)
        return None if record is None else record.reference
