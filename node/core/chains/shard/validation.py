"""Checks a shard block against consensus and the beacon chain, queues it for the executor, and handles the executor's result."""

from __future__ import annotations

from collections.abc import Callable

from consensus.simplex import events as simplex
from node.core.building.scheduler import ExecutorScheduler
from node.core.chains.beacon.chain import BeaconChain
from node.core.chains.chain import EXECUTIONS_LOST_MAX, Chain
from node.core.chains.shard.outcome import BODY_REASONS, ShardOutcome, decode_block
from node.core.chains.tree import BlockEntry, Status
from node.core.effects import Execute
from node.core.receipts.inbound import Inbound
from node.core.records import body_key
from node.core.sync.planner import DATA_WAIT_MS, REFERENCE_WAIT_MS
from primitives.blocks import ExtraData, ShardBlock
from primitives.errors import BlockReason, InvalidBlock
from primitives.headers import ShardHeader
from shard.body import check_body
from shard.inbound import check_inbound
from shard.results import BlockResult


class ShardValidation:
    """Validates the blocks that this node receives for one shard."""

    def __init__(
        self,
        chain: Chain[ShardOutcome],
        beacon: BeaconChain,
        scheduler: ExecutorScheduler,
        outcome: Callable[[BlockResult, ShardHeader], ShardOutcome],
    ) -> None:
        self._chain = chain
        self._beacon = beacon
        self._scheduler = scheduler
        self._outcome = outcome
        self.lacks_reference = False
        """True if the last block that was checked refers to a beacon block that this node does not have."""

    @property
    def lacks_head_reference(self) -> bool:
        """True if the final head is not crosslinked yet, and refers to a beacon block that this node does not have."""
        head = self._chain.tree.head
        shard = self._chain.number
        if head.executed.reference_height or head.info.height <= self._beacon.final_state.shards[shard].height:
            return False
        return self._beacon.reference_record(shard, ShardHeader.decode(head.executed.result.header).parent_beacon_block_root) is None

    def validate(self, entry: BlockEntry[ShardOutcome], parent: BlockEntry[ShardOutcome], inbound: Inbound) -> None:
        """Check a block's consensus fields and inbound cross-shard receipts, then queue it for execution."""
        chain = self._chain
        block = decode_block(entry.data)
        header = ShardHeader.decode(block.header)
        extra = header.extra()
        record = self._beacon.reference_record(chain.number, header.parent_beacon_block_root)
        leader = chain.committee.leader(chain.instances.seed, chain.number, extra.view)
        try:
            _check_position(extra, chain.instance.epoch, parent.info, leader.index)
            if record is not None:
                _check_reference(record.reference.height, record.instance_epoch, parent.executed, chain.instance.epoch)
                if extra.version != self._beacon.upgrades.version_at(record.reference.height):
                    raise InvalidBlock(BlockReason.BAD_VERSION, f"the block's version ({extra.version}) is not its beacon reference's")
        except InvalidBlock as error:
            chain.blocks.set_outcome(entry, error)
            return
        self._note_reference(entry, is_missing=record is None)
        if record is None:
            # the referenced beacon block is not final locally yet, so the verdict must wait
            chain.context.observe("blocks_waiting_for_reference", chain=str(chain.number))
            return
        reference = record.reference
        if not entry.certified:
            try:
                needed = check_inbound(
                    header.number,
                    parent.executed.summary.incoming,
                    reference.inbound,
                    block.inbound,
                    extra.missing,
                    chain.context.parameters,
                    shard=chain.number,
                    version=extra.version,
                    available=inbound.for_checking(parent.executed.summary, reference, block.inbound),
                )
            except InvalidBlock as error:
                if self._check_body(entry, header, block):
                    chain.blocks.set_outcome(entry, error)
                return
            if needed and not entry.is_notarized:
                if self._check_body(entry, header, block):
                    inbound.fetch()
                return
        entry.status = Status.QUEUED
        self._scheduler.add(
            Execute(chain.number, entry.info.root, entry.data, reference, self._beacon.fee_address(extra.proposer), entry.certified)
        )

    def _note_reference(self, entry: BlockEntry[ShardOutcome], *, is_missing: bool) -> None:
        """Record whether this node lacks the beacon block that `entry` references. Tell `SyncPlanner` when shard sync must wait for it."""
        if is_missing and entry.certified and entry.info.height <= self._beacon.final_state.shards[self._chain.number].height:
            self._chain.sync.on_blocked(REFERENCE_WAIT_MS, self._chain.context.now.monotonic_ms)
        elif self.lacks_reference and not is_missing:
            self._chain.sync.on_unblocked()
        self.lacks_reference = is_missing

    def _check_body(self, entry: BlockEntry[ShardOutcome], header: ShardHeader, block: ShardBlock) -> bool:
        """Return whether a block's body matches its header. If not, fetch the block again, because a peer may have forged the body."""
        if not entry.is_body_checked:
            try:
                check_body(header, block, self._chain.context.parameters.receipt_form, has_edits=self._chain.context.parameters.has_edits)
            except InvalidBlock as error:
                self._drop_body(entry.info.root, error)
                return False
            entry.is_body_checked = True
        return True

    def _drop_body(self, root: bytes, error: InvalidBlock) -> None:
        # the header may still be valid: the sender swapped the body, and another peer has the right one
        entry = self._chain.tree.get(root)
        if entry is not None:
            self._chain.context.penalize(entry.peer, error.reason)
            if entry.is_on_disk:
                self._chain.context.persist(body_key(self._chain.number, root), None, durable=False)
        self._chain.tree.drop(root)
        self._chain.context.observe("blocks_rejected", chain=str(self._chain.number), reason=error.reason.code, message=error.message)
        self._chain.mark_dirty()

    def executed(self, root: bytes, result: BlockResult | InvalidBlock | None) -> None:
        """Handle the result of executing a block. If the executor crashed, the result is None and execution is retried."""
        self._scheduler.on_done()
        entry = self._chain.tree.get(root)
        if entry is None or entry.status is not Status.EXECUTING:
            return
        if result is None:
            entry.executions_lost += 1
            if entry.executions_lost >= EXECUTIONS_LOST_MAX and not entry.certified and not entry.is_notarized:
                entry.is_abandoned = True
                self._chain.context.observe("limit_hits", limit="executions_lost_max")
                self._chain.blocks.set_outcome(
                    entry, InvalidBlock(BlockReason.NOT_EXECUTABLE, f"the executor crashed {entry.executions_lost} times on this block")
                )
            else:
                entry.status = Status.UNCHECKED
        elif isinstance(result, InvalidBlock) and result.reason in BODY_REASONS:
            self._drop_body(root, result)
        elif isinstance(result, InvalidBlock):
            self._chain.blocks.set_outcome(entry, result)
        else:
            self._chain.blocks.set_outcome(entry, self._outcome(result, ShardHeader.decode(result.header)))
        self._chain.mark_dirty()
        self._chain.post(simplex.ChainChanged())

    def execution_withdrawn(self, root: bytes, *, lacks_storage: bool = False) -> None:
        """Handle a block execution that was cancelled before it finished. The block is executed again if consensus still needs it."""
        self._scheduler.on_done()
        self._chain.context.observe(
            "blocks_waiting_for_storage" if lacks_storage else "executions_withdrawn", shard=str(self._chain.number)
        )
        entry = self._chain.tree.get(root)
        if entry is not None and entry.status is Status.EXECUTING:
            if lacks_storage and entry.certified:
                self._chain.sync.on_blocked(DATA_WAIT_MS, self._chain.context.now.monotonic_ms)
            entry.status = Status.UNCHECKED
            self._chain.mark_dirty()


def _check_position(extra: ExtraData, epoch: int, parent: simplex.BlockInfo, leader: int) -> None:
    """Raise `InvalidBlock` if a block has the wrong committee epoch or proposer, or if its view is not after its parent's."""
    if extra.epoch != epoch:
        raise InvalidBlock(BlockReason.WRONG_INSTANCE, f"the block has an unexpected epoch ({extra.epoch})")
    # views restart in each instance, so the base block may have a higher view
    if extra.epoch == parent.epoch and extra.view <= parent.view:
        raise InvalidBlock(BlockReason.WRONG_VIEW, f"view {extra.view} is not after the parent's view {parent.view}")
    if extra.proposer != leader:
        raise InvalidBlock(BlockReason.WRONG_PROPOSER, f"validator {extra.proposer} is not the leader of view {extra.view}")


def _check_reference(height: int, opened_epoch: int, parent: ShardOutcome, epoch: int) -> None:
    """Raise `InvalidBlock` if the referenced beacon block (`height`) is older than the parent block's, or predates the committee."""
    if height < parent.reference_height:
        raise InvalidBlock(BlockReason.BAD_REFERENCE, f"the block references an older beacon block ({height}) than its parent does")
    if opened_epoch < epoch:
        raise InvalidBlock(BlockReason.BAD_REFERENCE, f"the referenced beacon block {height} predates the shard block's committee")
