"""A fast, deterministic fake of a shard's executor. It builds real headers and bodies, but has no EVM and no state trie.

Each block is executed once, and all nodes share the result. To test whether nodes agree on results, use the real executor.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import cast

from primitives.blocks import ExtraData, ShardBlock, ShardReference
from primitives.errors import BlockReason, InvalidBlock, InvalidEncoding, InvalidTransaction
from primitives.headers import ShardHeader
from primitives.receipts import BUNDLE_RECEIPTS_MAX, Bundle, ChannelTotals, CrossShardReceipt
from primitives.settings.retention import Retention
from shard.body import check_body
from shard.engine.interface import BlockExecution, Charge, Meter
from shard.executor.blocks.rules import check_header, check_results, child_header, decode_header
from shard.executor.blocks.terms import HeaderTerms, next_base_fee
from shard.executor.blocks.timers import Clocks
from shard.executor.building.body import Candidates, Checked
from shard.executor.building.code_gas import CodeGas
from shard.executor.building.open_block import OpenBlock
from shard.executor.executor import BLOCKS_PAGE_MAX
from shard.inbound import choose_inbound, choose_more
from shard.inbound_budget import GasRoom
from shard.pruning.base import choose_base
from shard.results import BlockResult, BuildContext, BuiltBlock, FillProgress, FinalizedBlock, HeadInfo, JoinStep, PruneStep
from shard.sync.nodes import Kind, Part, join, split
from shard.time_limits import transaction_timeout_ms
from shard.transactions import Transaction
from shard.views import big
from shardnet.simulator.executors.block_cache import Block, BlockCache
from shardnet.simulator.executors.ledger import Ledger
from shardnet.simulator.executors.machine import Machine, code_gas_of

USER_GAS_PER_BLOCK_MAX = 15_000_000
"""Gas target for blocks built by the simulator's fake executor. Once a block exceeds it, no more user transactions are added."""
DELETED_PER_STEP_MAX = 2
"""Number of blocks that one step of pruning deletes."""


@dataclass(slots=True, eq=False)
class _Write:
    """An unsynced write to a `StandInDisk`, with the data that undoes it."""

    began: int
    added: bytes
    removed: list[Block]


class StandInDisk:
    """The simulated storage of one shard on one node, for the stand-in executor."""

    def __init__(self, cache: BlockCache, shard: int, machine: Machine) -> None:
        self.cache = cache
        self.shard = shard
        self.machine = machine
        first = cache.first[shard]
        self.blocks = {first.result.hash: first}
        self.chain = [first.result.hash]
        """The canonical hashes by height. Those below a downloaded state are empty."""
        self.begins = 0
        """Height of the oldest block after genesis whose body is served, or 0 if all are. The state of that block's parent is kept too."""
        self.channels: dict[tuple[int, int], tuple[CrossShardReceipt, bytes]] = {}
        """Outgoing cross-shard receipts. Maps (destination, nonce) to (receipt, running hash of the receipts before it)."""
        self.finalized = 0
        self._unsynced: list[_Write] = []

    @property
    def unsynced(self) -> int:
        return len(self._unsynced)

    def copy_from(self, other: StandInDisk) -> None:
        """Replace the contents with those of another disk of the shard, as if they were synced."""
        self.blocks = dict(other.blocks)
        self.chain = list(other.chain)
        self.begins = other.begins
        self.channels = dict(other.channels)
        self.finalized = other.finalized
        self._unsynced.clear()

    def crash(self, kept: int) -> None:
        for write in reversed(self._unsynced[kept:]):
            self.begins = write.began
            self.blocks.pop(write.added, None)
            for block in write.removed:
                self.blocks[block.result.hash] = block
        self._unsynced.clear()

    def put(self, block: Block) -> None:
        """Store an executed block without syncing it."""
        if block.result.hash not in self.blocks:
            self.blocks[block.result.hash] = block
            self._unsynced.append(_Write(self.begins, block.result.hash, []))

    def begin_at(self, height: int) -> None:
        """Set the height at which the stored history begins. The change is not yet flushed to the simulated disk."""
        self._unsynced.append(_Write(self.begins, b"", []))
        self.begins = height

    def delete_some(self) -> bool:
        """Delete a few blocks from before the retained history, without syncing to disk. Return False if there are none left."""
        old = [block for block in self.blocks.values() if 0 < block.result.number < self.begins - 1][:DELETED_PER_STEP_MAX]
        for block in old:
            del self.blocks[block.result.hash]
        if old:
            self._unsynced.append(_Write(self.begins, b"", old))
        return bool(old)

    def sync(self) -> None:
        self._unsynced.clear()

    def open(self) -> StandIn:
        return StandIn(self)


@dataclass(slots=True)
class _TimedLedger:
    """Adapts a `Ledger` to the real block builder, and makes each transaction take its modelled time."""

    ledger: Ledger
    machine: Machine
    is_replaying: bool = False

    @property
    def gas_used(self) -> int:
        return self.ledger.gas_used

    def gas_used_at_most(self, gas_limit: int) -> int:
        return self.ledger.gas_used + gas_limit

    def is_plain_transfer(self, transaction: Transaction) -> bool:
        return False

    def apply(self, transaction: Transaction, sender: bytes, meter: Meter | None, charge: Charge) -> None:
        if transaction.nonce == self.ledger.account(sender)[0]:
            self.machine.run(self.machine.cpu_ms_of(transaction), meter)
            charge(code_gas_of(transaction))
        self.ledger.apply(transaction, sender)


@dataclass(frozen=True, slots=True)
class _Draft:
    """The block that the stand-in executor is building."""

    parent: Block
    context: BuildContext
    ledger: Ledger
    receipts: Sequence[CrossShardReceipt]
    extra: ExtraData
    block: OpenBlock


class StandIn:
    """A shard executor that models transactions without an EVM. The real block builder chooses the transactions of its blocks."""

    def __init__(self, disk: StandInDisk) -> None:
        self._disk = disk
        self._cache = disk.cache
        self.shard = disk.shard
        self.parameters = disk.cache.genesis.parameters
        self._draft: _Draft | None = None
        self._is_pruning = False
        self._target = b""
        """Hash of the block whose state is being downloaded."""
        self._joined: Block | None = None
        self._parts = 0

    @property
    def latest(self) -> Block:
        return self._disk.blocks[self._disk.chain[-1]]

    def head(self) -> HeadInfo:
        first = self._cache.first[self.shard]
        supply = sum(wei for _, wei in first.state.accounts.values())
        return HeadInfo(self.latest.result, self._disk.finalized, first.result.header, big(supply), self._disk.begins)

    def result(self, block_hash: bytes) -> BlockResult | None:
        block = self._disk.blocks.get(block_hash)
        return None if block is None else block.result

    def _parent(self, parent_hash: bytes) -> Block:
        parent = self._disk.blocks.get(parent_hash)
        if parent is None:
            raise InvalidBlock(BlockReason.WRONG_PARENT, f"parent 0x{parent_hash.hex()} has not been executed on this node")
        return parent

    def _draft_of(self, parent_hash: bytes, context: BuildContext) -> _Draft:
        """Return the unfinished block for this parent and context. If there is none, start one and deliver its inbound receipts."""
        if self._draft is not None and (self._draft.parent.result.hash, self._draft.context) == (parent_hash, context):
            return self._draft
        parent = self._parent(parent_hash)
        parameters = self.parameters
        machine = self._disk.machine
        reference = ShardReference.decode(context.reference)
        channels = parent.header.number + 1, parent.state.summary.incoming, reference.inbound, context.receipts()
        required, missing = choose_inbound(*channels, parameters)
        fork = parameters.chain_config(self.shard).fork_at(max(parent.result.timestamp, context.timestamp), context.version)
        ledger = Ledger(
            self.shard, parent.state, parameters, reference, context.coinbase, next_base_fee(parent.header), fork, context.version
        )
        for receipt in required:
            ledger.deliver(receipt)
        # Under earlier rules, only the reference executor delivers optional receipts.
        if parameters.block_rules(context.version).counts_actual_usage:
            _deliver_optional(ledger, choose_more(*channels, required, parameters, context.version))
        receipts = tuple(ledger.taken)
        block = OpenBlock(
            execution=cast(BlockExecution, _TimedLedger(ledger, machine)),
            gas_end=min(USER_GAS_PER_BLOCK_MAX, parameters.gas_limit),
            block_bytes=parameters.block_bytes_max,
            work_ms_max=context.work_ms_max,
            transaction_timeout_ms=transaction_timeout_ms(parameters),
            decode=lambda raw: self._cache.transaction(raw)[0],
            clocks=Clocks(machine.monotonic, machine.cpu_time),
            slow_work=context.slow_work,
            code_gas=CodeGas(context.code_gas_max),
            target_bytes=context.transaction_bytes(sum([len(receipt.encode()) for receipt in receipts])),
        )
        extra = ExtraData(context.version, context.epoch, context.view, context.proposer, missing)
        self._draft = _Draft(parent, context, ledger, receipts, extra, block)
        return self._draft

    def fill(
        self, parent_hash: bytes, context: BuildContext, candidates: Candidates, budget_ms: float, checked: Checked = ()
    ) -> FillProgress:
        block = self._draft_of(parent_hash, context).block
        block.offer(candidates)
        block.work(budget_ms)
        return block.progress()

    def build(
        self, parent_hash: bytes, context: BuildContext, candidates: Candidates, budget_ms: float, checked: Checked = ()
    ) -> BuiltBlock:
        draft = self._draft_of(parent_hash, context)
        self._draft = None
        parent = draft.parent
        ledger = draft.ledger
        draft.block.offer(candidates)
        draft.block.work(budget_ms, is_last=True)
        draft.block.work_on_slow()
        chosen = draft.block.transactions
        if context.slow_work is not None:
            self._disk.machine.wall_ms += self._disk.machine.stall_ms
        state, executed = self._cache.finish(ledger, draft.receipts, chosen)
        terms = HeaderTerms.usual(self.parameters, parent.header, ledger.reference, context.coinbase)
        timestamp = max(parent.result.timestamp, context.timestamp)
        header = child_header(parent.header, terms, timestamp=timestamp, extra=draft.extra, executed=executed)
        body = ShardBlock(header.encode(), tuple(draft.receipts), tuple(chosen)).encode()
        block = self._cache.store(header, body, ledger, state, len(draft.receipts), chosen)
        self._disk.put(block)
        return draft.block.built(body, block.result)

    def execute(
        self, block: bytes, reference: ShardReference, coinbase: bytes, available: Mapping[int, tuple[CrossShardReceipt, ...]] | None
    ) -> BlockResult:
        known = self._cache.blocks.get(block)
        header = known.header if known is not None else _header(block)
        parent = self._parent(header.parent_hash)
        check_header(header, parent.header, HeaderTerms.usual(self.parameters, parent.header, reference, coinbase), self.parameters)
        if known is None:
            decoded = ShardBlock.decode(block)
            check_body(header, decoded, self.parameters.receipt_form)
            fork = self.parameters.chain_config(self.shard).fork_at(header.timestamp, header.version)
            ledger = Ledger(
                self.shard, parent.state, self.parameters, reference, coinbase, next_base_fee(parent.header), fork, header.version
            )
            for receipt in decoded.inbound:
                ledger.deliver(receipt)
            try:
                for raw in decoded.transactions:
                    ledger.apply(*self._cache.transaction(raw))
            except InvalidTransaction as error:
                raise InvalidBlock(BlockReason.BAD_TRANSACTION, str(error)) from error
            state, executed = self._cache.finish(ledger, decoded.inbound, decoded.transactions)
            check_results(header, executed)
            known = self._cache.store(header, block, ledger, state, len(decoded.inbound), decoded.transactions)
        machine = self._disk.machine
        machine.run(sum(machine.cpu_ms_of(self._cache.transaction(raw)[0]) for raw, _ in known.users))
        self._disk.put(known)
        return known.result

    def finalize(self, block_hash: bytes) -> tuple[FinalizedBlock, ...]:
        disk = self._disk
        path = []
        block = disk.blocks[block_hash]
        while block.result.number >= len(disk.chain):
            path.append(block)
            block = disk.blocks[block.result.parent]
        assert disk.chain[block.result.number] == block.result.hash, "what is canonical is never replaced"
        path.reverse()
        for made in path:
            assert made.result.parent == disk.chain[-1], "canonical blocks follow one another"
            disk.chain.append(made.result.hash)
            for receipt in made.sent:
                before = disk.blocks[made.result.parent].state.summary.outgoing[receipt.destination]
                earlier = [sent for sent in made.sent if sent.destination == receipt.destination and sent.nonce < receipt.nonce]
                accumulator = before.add(earlier, self.parameters.receipt_form).accumulator
                disk.channels[receipt.destination, receipt.nonce] = (receipt, accumulator)
        disk.sync()
        return tuple(self._finalized_block(made) for made in path)

    def _finalized_block(self, block: Block) -> FinalizedBlock:
        result = block.result
        sent = block.ranges(self._disk.blocks[result.parent].state)
        return FinalizedBlock(
            hash=result.hash,
            number=result.number,
            timestamp=result.timestamp,
            transaction_hashes=result.transaction_hashes,
            gas_used=result.gas_used,
            next_base_fee=result.next_base_fee,
            receipts_delivered=block.received,
            sent=sent,
        )

    def truncate(self, block_hash: bytes) -> tuple[FinalizedBlock, ...]:
        disk = self._disk
        undone = []
        assert disk.blocks[block_hash].result.number >= disk.finalized, "nothing undoes a crosslinked block"
        while disk.chain[-1] != block_hash:
            block = disk.blocks[disk.chain.pop()]
            undone.append(block)
            for receipt in block.sent:
                disk.channels.pop((receipt.destination, receipt.nonce), None)
        disk.sync()
        return tuple(self._finalized_block(block) for block in undone)

    def set_finalized(self, height: int) -> None:
        self._disk.finalized = max(self._disk.finalized, height)

    def body(self, block_hash: bytes) -> bytes | None:
        block = self._disk.blocks.get(block_hash)
        return None if block is None or 0 < block.result.number < self._disk.begins else block.body

    def blocks(self, first_height: int, count: int) -> tuple[bytes, ...]:
        if first_height < self._disk.begins:
            return ()
        chain = self._disk.chain[first_height : first_height + min(count, BLOCKS_PAGE_MAX)]
        return tuple(self._disk.blocks[block_hash].body for block_hash in chain)

    def user_transactions(self, block_hash: bytes) -> tuple[tuple[bytes, bytes], ...]:
        block = self._disk.blocks.get(block_hash)
        return () if block is None else block.users

    def outgoing(self, destination: int, first_nonce: int, count: int) -> Bundle | None:
        found = []
        for nonce in range(first_nonce, first_nonce + min(count, BUNDLE_RECEIPTS_MAX)):
            held = self._disk.channels.get((destination, nonce))
            if held is None:
                break
            found.append(held)
        return Bundle(self.shard, destination, first_nonce, found[0][1], tuple(receipt for receipt, _ in found)) if found else None

    def prune_outgoing(self, destination: int, below_nonce: int) -> None:
        for key in [key for key in self._disk.channels if key[0] == destination and key[1] < below_nonce]:
            del self._disk.channels[key]

    def ancestry(self, block_hash: bytes, count: int) -> tuple[tuple[bytes, ...], bytes]:
        """Return the headers of a block and its parent, and the parent's `Summary`. `count` is ignored: two headers suffice here."""
        block = self._disk.blocks.get(block_hash)
        parent = None if block is None else self._disk.blocks.get(block.result.parent)
        if block is not None and parent is not None:
            return (block.result.header, parent.result.header), parent.result.summary
        if block is not self.latest or not block.result.number:
            return (), b""
        executed = (self._cache.first[self.shard], *self._cache.blocks.values())
        headers = {other.result.hash: other.result.header for other in executed}
        return (block.result.header, headers[block.result.parent]), block.result.summary

    def prune(self, retention: Retention, fetched: int | None) -> PruneStep:
        disk = self._disk
        base = 0 if self._is_pruning else choose_base(retention, self.head(), disk.begins, fetched, self._timestamp_at)
        if base:
            disk.begin_at(base + 1)
        self._is_pruning = base > 0 or disk.delete_some()
        first = self.canonical(max(1, disk.begins))
        reference = b"" if first is None else disk.blocks[first].header.parent_beacon_block_root
        return PruneStep(not self._is_pruning, disk.begins, reference, 0.0)

    def _timestamp_at(self, height: int) -> int:
        return self._disk.blocks[self._disk.chain[height]].result.timestamp

    def begins(self) -> int:
        return self._disk.begins

    def state_parts(self, wanted: Sequence[Part]) -> bytes:
        """Respond to a state sync request with the block's body, or b'' if unknown. No state is sent, as the nodes share it in memory."""
        key = wanted[0][1]
        blocks = self._disk.blocks
        block = blocks.get(key) or next((other for other in blocks.values() if other.state.root == key), None)
        return b"" if block is None else join([block.body])

    def rebuild_for_peers(self, state_root: bytes) -> None:
        """Do nothing, because every state is in memory."""

    def begin_join(self, above: bytes, headers: Sequence[bytes], summary: bytes, is_direct: bool) -> None:
        self._target = above if is_direct else ShardHeader.decode(headers[0]).parent_hash
        self._joined = None
        self._parts = 0

    def join(self, asked: Sequence[Part], nodes: bytes, requests: int) -> JoinStep:
        """Download a state in one request per `Kind`, so that a download can stop halfway."""
        self._parts += bool(nodes)
        is_done = self._parts == len(Kind)
        if is_done:
            self._joined = self._cache.blocks.get(split(nodes)[0], self._cache.first[self.shard])
        return JoinStep(() if is_done else (((self._parts, self._target),),), self._parts, self._parts / len(Kind), is_done)

    def keep_outgoing(self, bundle: Bundle) -> None:
        totals = ChannelTotals(bundle.first_nonce, 0, bundle.accumulator_before)
        for receipt in bundle.receipts:
            self._disk.channels[receipt.destination, receipt.nonce] = (receipt, totals.accumulator)
            totals = totals.add((receipt,), self.parameters.receipt_form)

    def end_join(self) -> HeadInfo | None:
        disk = self._disk
        base = self._joined
        assert base is not None, "the state comes first"
        height = base.result.number
        disk.blocks[base.result.hash] = base
        disk.chain += [b""] * height
        disk.chain[height] = base.result.hash
        disk.begins = height + 1
        disk.finalized = height
        disk.sync()
        return self.head()

    def incomplete_state(self) -> int | None:
        disk = self._disk
        for height in range(max(0, disk.begins - 1), len(disk.chain)):
            if disk.chain[height] not in disk.blocks:
                return height
        return None

    def canonical(self, height: int) -> bytes | None:
        return (self._disk.chain[height] or None) if height < len(self._disk.chain) else None

    def account(self, address: bytes, block_hash: bytes | None = None) -> tuple[int, int]:
        block = self.latest if block_hash is None else self._disk.blocks[block_hash]
        return block.state.accounts.get(address, (0, 0))

    def holds_state(self, block_hash: bytes) -> bool:
        block = self._disk.blocks[block_hash]
        return block.state.root == block.header.state_root

    def total_wei(self, block_hash: bytes) -> int | None:
        block = self._disk.blocks.get(block_hash)
        return None if block is None else sum(wei for _, wei in block.state.accounts.values())


def _deliver_optional(ledger: Ledger, receipts: Iterable[CrossShardReceipt]) -> None:
    """Deliver each source's receipts until one finds no room for its gas."""
    room = GasRoom(ledger.parameters, ledger.version, ledger)
    waiting_sources: set[int] = set()
    for receipt in receipts:
        if receipt.source in waiting_sources or not room.fits(receipt):
            waiting_sources.add(receipt.source)
        else:
            ledger.deliver(receipt)


def _header(block: bytes) -> ShardHeader:
    try:
        return decode_header(ShardBlock.decode(block).header)
    except InvalidEncoding as error:
        raise InvalidBlock(BlockReason.MALFORMED, str(error)) from error
