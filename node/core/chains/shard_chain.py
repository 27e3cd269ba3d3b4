"""A shard chain as a node follows it: its executor checks and executes; references, receipts and vote rules are here."""

from __future__ import annotations

from collections.abc import Container

from consensus.beacon.state import BeaconState
from consensus.simplex import events as simplex
from node.core.building.builder import Builder
from node.core.building.pending_block import Assembly
from node.core.building.scheduler import Desk
from node.core.building.times import BlockTimes
from node.core.chains.beacon_chain import BeaconChain
from node.core.chains.branch import Place
from node.core.chains.chain import EXECUTIONS_LOST_MAX
from node.core.chains.crosslinking import make_crosslink
from node.core.chains.forks import ForkingChain
from node.core.chains.instances import Instances
from node.core.chains.observed_load import observed_load
from node.core.chains.shard_outcome import BODY_REASONS, ShardOutcome, decode_block, decode_summary
from node.core.chains.supply_checks import ShardSupply
from node.core.chains.tree import Held, Status
from node.core.chains.view_began import ViewBegan
from node.core.context import Context
from node.core.effects import Admit, Execute, Finalize, MarkCrosslinked, Observe, ReadOutgoing, ShardTruncated, Truncate, Withdraw
from node.core.receipts.inbound import Inbound
from node.core.records import HeadRecord, Opening, certificate_key, head_key
from p2p.messages import ShardHead
from primitives.blocks import BLOCK_VERSION, Crosslink, ShardBlock, ShardReference, sources_of
from primitives.errors import BlockReason, InvalidBlock
from primitives.headers import ShardHeader
from primitives.receipts import BUNDLE_RECEIPTS_MAX, Summary
from primitives.types import Address, Height, Root, ValidatorIndex, View
from primitives.votes import Certificate
from shard.body import check_body
from shard.contracts import DEVELOPER, OUTBOX
from shard.inbound import check_inbound
from shard.pool import Pool
from shard.results import BlockResult, BuildContext, BuiltBlock, FillProgress, FinalizedBlock, HeadInfo
from shard.views import small


class ShardChain(ForkingChain[ShardOutcome]):
    """One hosted shard."""

    def __init__(self, context: Context, shard: int, beacon_chain: BeaconChain, head: HeadInfo, pool: Pool, hosted: Container[int]) -> None:
        self.beacon = beacon_chain
        self.pool = pool
        self.crosslinked = head.finalized_number
        """Height of the shard's `finalized` tag."""
        self._commit: tuple[list[Held[ShardOutcome]], Certificate] | None = None
        self._link: tuple[BeaconState, Certificate | None, Held[ShardOutcome], Crosslink | None] | None = None
        """The crosslink on the state last asked about, with what it rests on: it is asked for at every event."""
        self._reference: tuple[Held[BeaconState], ShardReference] | None = None
        """What the beacon chain's final head says to this shard, likewise."""
        self._closing_since_ms: int | None = None
        """When a final beacon block that ends the running instance was first held."""
        self._view_began = ViewBegan(context.now.monotonic_ms, beacon_chain.tree.head.info.height, is_closing=False, is_ending=False)
        self.times = BlockTimes()
        self._desk = Desk()
        self.builder = Builder(context, shard, pool)
        self._hosted = hosted
        self._supply = ShardSupply(context, shard, small(head.genesis_supply), is_at_genesis=head.result.number == 0)
        header = ShardHeader.decode(head.result.header)
        reference = beacon_chain.reference(shard, header.parent_beacon_block_root) if header.number else None
        outcome = ShardOutcome(head.result, Summary.decode(head.result.summary), 0 if reference is None else reference.height)
        info = self.info_of(header)
        genesis = self.info_of(ShardHeader.decode(head.genesis_header))
        stored = context.read(head_key(shard))
        if stored is None and header.number:
            self._supply.accept(head.result, outcome.summary)
        self._supply.check_block(head.result, outcome.summary)
        certificate = HeadRecord.decode(stored).certificate if stored else None
        context.passages.begin(shard, outcome.summary, header.number)
        self.inbound = Inbound(context, shard, self._hosted, outcome.summary, beacon_chain.outgoing)
        super().__init__(
            context, shard, Instances(context, shard, Opening(beacon_chain.first_members[shard], 0, genesis.root), info),
            Held(info, b"", Status.VALID, outcome),
            certificate if certificate is not None and certificate.root == info.root else None,
        )  # fmt: skip

    @staticmethod
    def info_of(header: ShardHeader) -> simplex.BlockInfo:
        """What agreement needs to know of a header; genesis has no view and no proposer."""
        root, parent = header.hash(), Root(header.parent_hash)
        if header.number == 0:
            return simplex.BlockInfo(root, parent, Height(0), View(0), 0, ValidatorIndex(0), is_boundary=False)
        extra = header.extra()
        return simplex.BlockInfo(
            root, parent, Height(header.number), View(extra.view), extra.epoch, ValidatorIndex(extra.proposer), is_boundary=False
        )

    # -- see Chain

    def decode(self, data: bytes) -> simplex.BlockInfo:
        """See `Chain.decode`."""
        return self.info_of(ShardHeader.decode(decode_block(data).header))

    def examine(self, held: Held[ShardOutcome], parent: Held[ShardOutcome]) -> None:
        """See `Chain.examine`: what agreement knows is checked here, the rest by the executor."""
        assert parent.outcome is not None
        block = decode_block(held.data)
        header = ShardHeader.decode(block.header)
        extra = header.extra()
        if extra.version != BLOCK_VERSION or extra.epoch != self.instance.epoch:
            self.settle(held, InvalidBlock(BlockReason.WRONG_INSTANCE, f"version {extra.version}, c {extra.epoch}"))
            return
        # views count within an instance: the base may stand in a higher one of the instance before
        if extra.epoch == parent.info.epoch and extra.view <= parent.info.view:
            self.settle(held, InvalidBlock(BlockReason.WRONG_VIEW, f"view {extra.view} on a block of view {parent.info.view}"))
            return
        if extra.proposer != self.committee.leader(self.instances.seed, self.number, extra.view).index:
            self.settle(held, InvalidBlock(BlockReason.WRONG_PROPOSER, f"validator {extra.proposer} does not lead view {extra.view}"))
            return
        record = self.beacon.reference_record(self.number, header.parent_beacon_block_root)
        if record is None:
            # not final here yet: undecided until the beacon chain has caught up
            self.context.observe("blocks_waiting_for_reference", chain=str(self.number))
            return
        reference = record.reference
        if reference.height < parent.outcome.reference_height:
            self.settle(held, InvalidBlock(BlockReason.BAD_REFERENCE, f"beacon block {reference.height} is older than the parent's"))
            return
        if record.instance_epoch < self.instance.epoch:
            self.settle(held, InvalidBlock(BlockReason.BAD_REFERENCE, f"beacon block {reference.height} has not opened this instance"))
            return
        if not held.certified:
            try:
                needed = check_inbound(
                    header.number,
                    parent.outcome.summary.incoming,
                    reference.inbound,
                    block.inbound,
                    extra.missing,
                    self.context.parameters,
                    shard=self.number,
                    available=self.inbound.available(parent.outcome.summary, reference),
                )
            except InvalidBlock as error:
                if self._bind(held, header, block):
                    self.settle(held, error)
                return
            if needed:
                if self._bind(held, header, block):
                    self.inbound.fetch()
                return
        held.status = Status.QUEUED
        self._desk.add(Execute(self.number, held.info.root, held.data, reference, self._fee_address(extra.proposer), held.certified))

    def _bind(self, held: Held[ShardOutcome], header: ShardHeader, block: ShardBlock) -> bool:
        """Whether the body is the header's; one that is not is dropped, before it can speak against the header."""
        if not held.is_bound:
            try:
                check_body(header, block, self.context.parameters.receipt_form)
            except InvalidBlock as error:
                self._drop_body(held.info.root, error)
                return False
            held.is_bound = True
        return True

    def _drop_body(self, root: bytes, error: InvalidBlock) -> None:
        # the header may still be good: whoever delivered this body swapped it, and another peer has the right one
        held = self.tree.get(root)
        if held is not None:
            self.context.penalize(held.peer, error.reason)
        self.tree.drop(root)
        self.context.observe("blocks_rejected", chain=str(self.number), reason=error.reason.code, message=error.message)
        self.poke()

    def executed(self, root: bytes, result: BlockResult | InvalidBlock | None) -> None:
        """The executor's answer; None where it was lost, then the block is tried again."""
        self._desk.answered()
        held = self.tree.get(root)
        if held is None or held.status is not Status.EXECUTING:
            return
        if result is None:
            held.executions_lost += 1
            if held.executions_lost >= EXECUTIONS_LOST_MAX and not held.certified:
                self.context.observe("limit_hits", limit="executions_lost_max")
                self.settle(held, InvalidBlock(BlockReason.NOT_EXECUTABLE, f"the executor was lost {held.executions_lost} times over it"))
            else:
                held.status = Status.UNCHECKED
        elif isinstance(result, InvalidBlock) and result.reason in BODY_REASONS:
            self._drop_body(root, result)
        elif isinstance(result, InvalidBlock):
            self.settle(held, result)
        else:
            self.settle(held, self._outcome(result, ShardHeader.decode(result.header)))
        self.poke()
        self.post(simplex.ChainChanged())

    def execution_withdrawn(self, root: bytes, *, lacks_storage: bool = False) -> None:
        """The executor's answer to `Withdraw`: nothing is known of the block, which is executed should it be needed after all."""
        self._desk.answered()
        self.context.observe("blocks_waiting_for_storage" if lacks_storage else "executions_withdrawn", shard=str(self.number))
        held = self.tree.get(root)
        if held is not None and held.status is Status.EXECUTING:
            held.status = Status.UNCHECKED
            self.poke()

    def refusal(self, held: Held[ShardOutcome]) -> BlockReason | None:
        """See `Chain.refusal`: clock; and, when the view began, boundary, age of the reference, receipts passed over."""
        assert held.outcome is not None
        parameters, began = self.context.parameters, self._view_began
        header = ShardHeader.decode(held.outcome.result.header)
        parent = self.tree.get(held.info.parent)
        if self._is_ahead_of_clock(header.timestamp, None if parent is None or parent.outcome is None else parent.outcome.result.timestamp):
            return BlockReason.AHEAD_OF_CLOCK
        if began.is_ending or (self._is_past_boundary() and not held.info.is_boundary):
            return BlockReason.AFTER_BOUNDARY
        if held.outcome.reference_height < began.beacon_height - parameters.reference_lag_max:
            return BlockReason.REFERENCE_TOO_OLD
        passed_over = sources_of(header.extra().missing)
        if any(self.inbound.held_for_ms(source, held.outcome.summary, began.at_ms) >= 4 * parameters.delta_ms for source in passed_over):
            return BlockReason.CENSORS_RECEIPTS
        return None

    def prepare(self, parent: Held[ShardOutcome], announced: simplex.Prepare) -> None:
        """See `Chain.prepare`."""
        ahead_ms = max(0, announced.due_ms - self.context.now.monotonic_ms)
        self._assemble(parent, self._build_context(parent, announced.view, announced.leader, self.context.now.wall_ms + ahead_ms))

    def construct(self, parent: Held[ShardOutcome], build: simplex.Build) -> None:
        """See `Chain.construct`."""
        now = self.context.now
        fresh = self._build_context(parent, build.view, build.leader, now.wall_ms)
        begun = self.builder.assembly
        if begun is not None and begun.serves(parent.info.root, self.instance.epoch, build.view):
            if not begun.is_outdated(fresh, is_time_ordered=self.context.decides_alone):
                begun.seal_by(now.monotonic_ms)
                return
        self._assemble(parent, fresh).seal_by(now.monotonic_ms + self.context.parameters.build_budget_ms)

    def _build_context(self, parent: Held[ShardOutcome], view: int, leader: int, wall_ms: int) -> BuildContext:
        assert parent.outcome is not None
        reference = self._newest_reference()
        timestamp = self.times.of_child(
            parent.info.height,
            parent.outcome.result.timestamp,
            wall_ms // 1000,
            is_mined=parent.info.height < self.mine_until,
            has_work=self.work_on(parent),
        )
        available = self.inbound.available(parent.outcome.summary, reference)
        return BuildContext.of(reference, self._fee_address(leader), self.instance.epoch, view, leader, timestamp, available)

    def _assemble(self, parent: Held[ShardOutcome], context: BuildContext) -> Assembly:
        assert parent.outcome is not None
        above_head = [held.outcome.result for held in self.tree.path(parent.info.root)[0] if held.outcome is not None]
        is_operation = self.context.interval_ms is not None and self.times.is_operation and parent.info.height < self.mine_until
        return self.builder.begin(parent.outcome.result, above_head, context, DEVELOPER if is_operation else None)

    def block_filled(self, parent_root: bytes, view: View, filled: FillProgress | None) -> None:
        """The executor's answer to `Build` where the block takes more."""
        self._desk.answered()
        if filled is not None:
            self.builder.drop_refused(filled)
        begun, parent = self.builder.assembly, self.tree.get(parent_root)
        if begun is None or parent is None or not begun.serves(parent_root, self.instance.epoch, view):
            return
        if filled is not None:
            begun.filled(filled)
            return
        # the executor begins anew, and is given again what it had
        again = self._assemble(parent, begun.context)
        if begun.is_due:
            again.seal_by(self.context.now.monotonic_ms + self.context.parameters.build_budget_ms)

    def block_built(self, parent_root: bytes, view: View, built: BuiltBlock | None) -> None:
        """The executor's answer to `Build` where the block is sealed."""
        self._desk.answered()
        begun = self.builder.assembly
        if begun is not None and begun.serves(parent_root, self.instance.epoch, view):
            self.builder.end()
        if built is None:
            self.built(parent_root, view, None)
            return
        self.builder.drop_refused(built)
        self.builder.allowance.built(built.result.hash)
        if built.received_more:
            self.context.emit(Observe("receipts_taken_early", {"shard": str(self.number)}, built.received_more))
        header = ShardHeader.decode(built.result.header)
        if header.extra().epoch != self.instance.epoch:
            return  # asked for by an instance that has ended meanwhile
        self.built(parent_root, view, Held(self.info_of(header), built.block, Status.VALID, self._outcome(built.result, header)))

    def commit(self, path: list[Held[ShardOutcome]], certificate: Certificate) -> None:
        """See `Chain.commit`: the executor's work."""
        self._commit = (path, certificate)
        self.context.emit(Finalize(self.number, path[-1].info.root))

    def finalized(self, root: bytes, blocks: tuple[FinalizedBlock, ...] | None) -> None:
        """The executor's answer to `Finalize`; None where it was lost, then it is tried again."""
        assert self._commit is not None, "only what was asked for is answered"
        assert self._commit[1].root == root
        (path, certificate), self._commit = self._commit, None
        if blocks is None:
            self.uncommitted(certificate)
            return
        self.committed(path, certificate)
        for block in blocks:
            for seen in observed_load(self.number, block):
                self.context.emit(seen)
            if block.programs_forgotten:
                self.context.emit(Observe("programs_forgotten", {"shard": str(self.number)}, block.programs_forgotten))
            if block.senders_recovered:
                self.context.emit(Observe("signature_recoveries", {"process": "executor"}, block.senders_recovered))
            for destination, (first, end) in block.sent.items():
                for page in range(first, end, BUNDLE_RECEIPTS_MAX):
                    self.context.emit(ReadOutgoing(self.number, destination, page, min(page + BUNDLE_RECEIPTS_MAX, end)))

    def dispatch(self) -> None:
        """Gives the executor what it is to do next, and takes back what nobody needs any more; comes at the end of every turn."""
        if self.halted:
            return
        withdrawn = self._desk.withdraw(self._needed)
        if withdrawn is not None:
            self.context.emit(Withdraw(self.number, withdrawn))
        self.builder.expire(self.instance.epoch, self.engine.view)
        now_ms = self.context.now.monotonic_ms
        work = self._desk.next(self.builder.assembly, now_ms, self._needed, lambda root: self.tree.get(root) is not None)
        if work is None:
            return
        if isinstance(work, Execute):
            held = self.tree.get(work.root)
            assert held is not None, "only what is held is given out"
            held.status = Status.EXECUTING
        self.context.emit(work)

    def on_final(self, path: list[Held[ShardOutcome]]) -> None:
        """See `Chain.on_final`."""
        for held in path:
            self.branch.note(Place(held.info.height, held.info.root))
            assert held.outcome is not None
            result, context = held.outcome.result, self.context
            self.builder.allowance.final(result.hash)
            for pooled in filter(None, map(self.pool.get, result.transaction_hashes)):
                if pooled.transaction.to == OUTBOX and held.since_ms:
                    context.emit(context.passages.on_queued(pooled.hash, pooled.arrived_ms, held.since_ms, context.now))
            context.effects += context.passages.on_shard_block(
                self.number, result.number, result.timestamp, held.since_ms, held.outcome.summary, context.now
            )
            self.pool.on_block(
                {Address(address): (nonce, small(balance)) for address, (nonce, balance) in result.senders.items()},
                self.context.now.monotonic_ms,
            )
            self.context.observe(
                "block_final",
                chain=str(self.number),
                height=str(result.number),
                transactions=str(len(result.transaction_hashes)),
                timestamp=str(result.timestamp),
                execution_ms=str(result.execution_ms),
                hash=result.hash.hex(),
            )
            self.inbound.taken(held.outcome.summary)

    def on_view(self) -> None:
        """See `Chain.on_view`."""
        self._view_began = ViewBegan.now(self.context, self.beacon, self.number, self.instance.epoch)

    def work_on(self, parent: Held[ShardOutcome]) -> bool:
        """See `Chain.work_on`: an executable transaction, a deliverable receipt, or a chain that has yet to show that it lives."""
        assert parent.outcome is not None
        if self.tree.head.info.height == 0:
            return True
        if self._closing_since_ms is not None and not parent.info.is_boundary:
            return True
        if self.inbound.is_deliverable(parent.outcome.summary, self._newest_reference()):
            return True
        if not self.pool.has_executable(small(parent.outcome.result.next_base_fee)):
            return False
        # what is in blocks that are not final is in the pool still
        included = [held.outcome.result.transaction_hashes for held in self.tree.path(parent.info.root)[0] if held.outcome is not None]
        pending = self.pool.counts()[0]
        return pending > sum(map(len, included)) or pending > sum(self.pool.get(h) is not None for hashes in included for h in hashes)

    # -- beacon chain and receipts

    def follow_beacon(self, state: BeaconState) -> None:
        """The beacon chain's final head has moved."""
        record = state.shards[self.number]
        self._supply.check_record(state)
        self.follow_crosslink(Place(record.height, record.hash))
        if record.instance_epoch != self.instance.epoch or record.closes_from == 0:
            self._closing_since_ms = None
        elif self._closing_since_ms is None:
            self._closing_since_ms = self.context.now.monotonic_ms
        self.inbound.follow(self._newest_reference().inbound)
        self.poke()
        self.post(simplex.ChainChanged())

    def _is_past_boundary(self) -> bool:
        """Whether the running instance should have ended: only its boundary is voted for from now on (PROTOCOL 3)."""
        began, since_ms = self._view_began, self._closing_since_ms
        return began.is_closing or (since_ms is not None and began.at_ms - since_ms >= 2 * self.context.parameters.delta_ms)

    def ends_instance(self, held: Held[ShardOutcome]) -> bool:
        """See `Chain.ends_instance`: the referenced beacon block closes the instance, or belongs to the next."""
        assert held.outcome is not None
        header = ShardHeader.decode(held.outcome.result.header)
        if header.number == 0:
            return False
        record = self.beacon.reference_record(self.number, header.parent_beacon_block_root)
        # the head's may be missing, where the node's store was emptied and the executors' were not
        return record is not None and (bool(record.closing) or record.instance_epoch > self.instance.epoch)

    def is_coming(self, epoch: int) -> bool:
        """See `Chain.is_coming`."""
        return self.beacon.has_run(self.number, epoch)

    def mark(self, height: int) -> None:
        """See `ForkingChain.mark`."""
        state = self.beacon.tree.head.outcome
        assert state is not None
        if height > self.crosslinked:
            self.crosslinked = height
            taken = {d: state.recorded_in(self.number, d).count for d in range(state.beacon + 1) if d != self.number}
            self.context.emit(MarkCrosslinked(self.number, height, taken))

    def take_back(self, root: bytes) -> None:
        """See `ForkingChain.take_back`."""
        self.context.emit(Truncate(self.number, root))

    def truncated(self, event: ShardTruncated) -> None:
        """The executor's answer to `Truncate`; None where it was lost, then it is tried again."""
        self._committing = None
        self.poke()
        if event.result is None:
            return
        context, gone = self.context, self.tree.head.info.height
        header = ShardHeader.decode(event.result.header)
        for height in range(header.number + 1, gone + 1):
            context.persist(certificate_key(self.number, height), None)
        stored = context.read(certificate_key(self.number, header.number))
        self.certificate = None if stored is None else Certificate.decode(stored)
        if self.certificate is not None:
            context.persist(head_key(self.number), HeadRecord(event.root, header.number, self.certificate).encode())
        outcome = self._outcome(event.result, header)
        self.has_returned(Held(self.info_of(header), b"", Status.VALID, outcome))
        context.passages.begin(self.number, outcome.summary, header.number)
        self.inbound = Inbound(context, self.number, self._hosted, outcome.summary, self.beacon.outgoing)
        self.inbound.follow(self._newest_reference().inbound)
        self.pool.on_block({Address(sender): account for sender, account in event.accounts.items()}, context.now.monotonic_ms)
        context.emit(Admit(self.number, None, event.transactions))
        context.emit(Observe("blocks_undone", {"chain": str(self.number)}, gone - header.number))

    def crosslink(self, state: BeaconState) -> Crosslink | None:
        """The crosslink of this shard's newest final block on top of a beacon state; None if it says nothing new."""
        known = self._link
        if known is None or known[0] is not state or known[1] is not self.certificate or known[2] is not self.tree.head:
            newest = self.newest_final
            link = None if newest is None else make_crosslink(self.context, self.number, state, newest)
            known = self._link = (state, self.certificate, self.tree.head, link)
        return known[3]

    @property
    def newest_final(self) -> ShardHead | None:
        """What others need to crosslink the newest final block; None where its finalization is not here."""
        outcome = self.tree.head.outcome
        if outcome is None or self.certificate is None or self.certificate.root != outcome.result.hash:
            return None
        return ShardHead(outcome.result.header, outcome.summary, self.engine.with_all_votes(self.certificate))

    def _newest_reference(self) -> ShardReference:
        head = self.beacon.tree.head
        if self._reference is None or self._reference[0] is not head:
            reference = self.beacon.reference(self.number, head.info.root)
            assert reference is not None, "the final head can always be referenced"
            self._reference = (head, reference)
        return self._reference[1]

    def _outcome(self, result: BlockResult, header: ShardHeader) -> ShardOutcome:
        reference = self.beacon.reference(self.number, header.parent_beacon_block_root) if header.number else None
        summary = decode_summary(result.summary)
        if not self._supply.is_forged(result, summary):
            self._supply.check_block(result, summary)
        elif not self.is_lost:
            self.lose(f"the balances after block {result.number} do not add up, on a state that came from peers")
        # the block that a snapshot began with was not executed here, and may refer to anything
        return ShardOutcome(result, summary, 0 if reference is None else reference.height)

    def _fee_address(self, proposer: int) -> bytes:
        state = self.beacon.tree.head.outcome
        assert state is not None
        return state.validators[proposer].fee_address
