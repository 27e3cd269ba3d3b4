"""One shard's executor: builds, checks and executes blocks, and keeps its chain. Synchronous; block work in one thread."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial

import msgspec

from primitives.blocks import BLOCK_VERSION, HEADER_BYTES_MAX, ExtraData, ShardBlock, ShardReference
from primitives.errors import BlockReason, Interrupted, InvalidBlock, InvalidEncoding, InvalidTransaction
from primitives.genesis import Genesis
from primitives.hashing import keccak256
from primitives.headers import ShardHeader
from primitives.receipts import BUNDLE_RECEIPTS_MAX, Bundle, CrossShardReceipt, Summary, empty_summary
from shard.contracts import DEVELOPER
from shard.database import Database
from shard.engine.interface import BlockContext, BlockExecution, Engine, Meter
from shard.executor.ancestors import ancestor_hashes
from shard.executor.building import TRANSACTION_TIMEOUT_MS, OpenBlock
from shard.executor.ended_moves import with_moves
from shard.executor.load import LoadCounter
from shard.executor.records import ExecutedBlock, records_of
from shard.executor.rules import check_header, check_results, child_header, decode_header, genesis_header, supply_after
from shard.executor.schema import STORE_VERSION, StoredBlock, StoredGenesis
from shard.executor.senders import SenderCache
from shard.executor.store import BlockStore, finalized_of, genesis_body
from shard.executor.terms import HeaderTerms, next_base_fee, terms_of
from shard.executor.validation import check_body_and_size, check_inbound_proven, execute_body
from shard.inbound import choose_inbound, choose_more
from shard.moving.openings import OpeningThrottle
from shard.results import BlockResult, BuildContext, BuiltBlock, FillProgress, FinalizedBlock, HeadInfo
from shard.sync.storage import is_whole
from shard.transactions import Transaction, check_stateless, decode_transaction
from shard.views import big, small

BLOCKS_PAGE_MAX = 128
"""Blocks of one answer to `ShardExecutor.blocks`."""
BLOCKS_PAGE_BYTES_MAX = 16 * 1024 * 1024
MANY_CANDIDATES = 512
"""Of so many candidates or more, half may be left for `ShardExecutor.work_ahead`."""
AHEAD_MS = 5
"""How long that goes on before it looks for other work."""
AHEAD_MS_MAX = 250
"""How long after the last `ShardExecutor.fill` it does: the node may have given the block up."""


@dataclass(slots=True)
class Draft:
    """A block that is being put together here."""

    parent: BlockResult
    parent_header: ShardHeader
    before: Summary
    context: BuildContext
    terms: HeaderTerms
    extra: ExtraData
    timestamp: int
    inbound: tuple[CrossShardReceipt, ...]
    required: int
    """Of those, the first that the block has to take in."""
    block: OpenBlock
    spent_seconds: float
    """Wall-clock time of the work on it so far."""


class ShardExecutor:
    """Executes one shard. Block work (build, execute, finalize, ...) comes from one thread; reads may come from others.

    Args:
        database: the shard's own.
        genesis: of the network.
        shard: its number.
        engine: reads state through `shard.executor.schema.StateReader` of the same database.
        monotonic: seconds, for budgets and measurement.
        worked: seconds of processor time of the thread that executes; None: as `monotonic`, as if the machine were all its own.

    Raises:
        StartupRefused: the database is of another network or shard.
    """

    def __init__(
        self,
        database: Database,
        genesis: Genesis,
        shard: int,
        engine: Engine,
        monotonic: Callable[[], float],
        worked: Callable[[], float] | None = None,
    ) -> None:
        self.parameters = genesis.parameters
        self.shard = shard
        self.engine = engine
        self.store, self.senders = BlockStore(database), SenderCache()
        self.is_whole = partial(is_whole, database)
        """Whether a contract from another shard can run here, by its storage root and code hash."""
        self._openings = OpeningThrottle(self.is_whole)
        self._monotonic, self._cpu_time = monotonic, worked or monotonic
        parameters = self.parameters
        self._check_stateless = partial(
            check_stateless, chain_id=parameters.chain_id(shard), chain_id_base=parameters.chain_id_base,
            shard_count=parameters.shard_count, block_gas_limit=parameters.gas_limit, presigned=parameters.rules.presigned,
        )  # fmt: skip
        self._genesis = self.store.genesis(genesis, shard) or self._create(genesis)
        self.latest: StoredBlock = self.store.latest()
        """The newest canonical block; replaced as a whole, so that readers see one or the next."""
        self.finalized_number = self.store.finalized_height()
        """Height of the newest crosslinked block."""
        self.load = LoadCounter(self.store, shard, parameters)
        self._draft: Draft | None = None
        self._ahead_until = 0.0
        """When `work_ahead` ends, in seconds of `monotonic`."""

    def _create(self, genesis: Genesis) -> StoredGenesis:
        state = self.engine.genesis(genesis.accounts)
        summary = empty_summary(self.parameters.shard_count)
        header = genesis_header(self.parameters, genesis.timestamp, state.state_root, summary)
        body = genesis_body(header)
        result = BlockResult(
            header.hash(), header.parent_hash, 0, header.timestamp, header.encode(), summary.encode(), 0,
            big(header.base_fee_per_gas), big(next_base_fee(header)), (), {}, 0, big(state.supply),
        )  # fmt: skip
        stored = StoredGenesis(STORE_VERSION, genesis.root, self.shard, result.hash, big(state.supply))
        self.store.put_genesis(stored, StoredBlock(result, 0, {}, len(body)), body, state.writes)
        return stored

    def head(self) -> HeadInfo:
        """Where the store is, for the node's start."""
        genesis = self.store.block(self._genesis.hash)
        assert genesis is not None, "block 0 is never pruned"
        return HeadInfo(self.latest.result, self.finalized_number, genesis.result.header, self._genesis.supply)

    def supply_after(self, summary: Summary) -> int | None:
        """See `shard.executor.rules.supply_after`."""
        return supply_after(small(self._genesis.supply), summary, self.parameters)

    def begin_at(self, blocks: Sequence[StoredBlock]) -> None:
        """Goes on from a block whose state came from peers. Before it stand its ancestors, of which only the headers are known.

        Args:
            blocks: the block, then its ancestors, the newest first.
        """
        assert self.latest.result.number == 0, "only a shard without blocks begins anew"
        self.store.put_base(blocks)
        self.latest = blocks[0]
        self.set_finalized(blocks[0].result.number)

    def ancestry(self, block_hash: bytes, count: int) -> tuple[tuple[bytes, ...], bytes]:
        """Headers of a canonical block and of those before it, the newest first, and the Summary after its parent."""
        headers: list[bytes] = []
        summary = b""
        block = self.store.block(block_hash)
        while block is not None and len(headers) < count:
            if len(headers) == 1:
                summary = block.result.summary
            headers.append(block.result.header)
            block = self.store.block(block.result.parent)
        return tuple(headers), summary

    def result(self, block_hash: bytes) -> BlockResult | None:
        """Result of a block that was executed here, canonical or not."""
        block = self.store.block(block_hash)
        return None if block is None else block.result

    def fill(self, parent_hash: bytes, context: BuildContext, candidates: Sequence[tuple[bytes, bytes]], budget_ms: float) -> FillProgress:
        """Executes transactions in the block that is being put together, which is begun where it is another one.

        Only one block is open at a time, and only here: it leaves no trace unless `build` seals it.

        Args:
            parent_hash: executed here.
            context: what the block takes from outside; with the parent it says which block is meant.
            candidates: (signed bytes, sender) of user transactions in the order to try, after those that wait already.
            budget_ms: wall-clock time; what is left waits for the next call, or for `work_ahead`. Of many candidates some are always left,
                so that there is work while the answer travels.

        Raises:
            InvalidBlock: WRONG_PARENT: the parent was never executed here.
        """
        draft = self._draft_of(parent_hash, context)
        self._work_on(draft, candidates, budget_ms, leave=len(candidates) // 2 if len(candidates) >= MANY_CANDIDATES else 0)
        self._ahead_until = self._monotonic() + AHEAD_MS_MAX / 1000
        block = draft.block
        return FillProgress(block.waiting, block.is_full, block.worked_ms, *block.take_rejected())

    def build(self, parent_hash: bytes, context: BuildContext, candidates: Sequence[tuple[bytes, bytes]], budget_ms: float) -> BuiltBlock:
        """As `fill`; then seals the block, and keeps it as an executed one."""
        draft = self._draft_of(parent_hash, context)
        self._work_on(draft, candidates, budget_ms, is_last=True)
        self._draft = None
        started, block = self._monotonic(), draft.block
        executed = block.execution.finish()
        header = child_header(draft.parent_header, draft.terms, timestamp=draft.timestamp, extra=draft.extra, executed=executed)
        body = ShardBlock(header.encode(), draft.inbound, tuple(block.transactions)).encode()
        done = ExecutedBlock(header, body, draft.inbound, draft.terms.reference.height, draft.before, small(draft.parent.supply), executed)
        result = self._store_block(done, started - draft.spent_seconds)
        self._openings.seal(result)
        return BuiltBlock(body, result, *block.take_rejected(), received_more=len(draft.inbound) - draft.required)

    def work_ahead(self) -> bool:
        """Goes on with the open block for a moment, when nothing else is to be done. Returns whether there is more to do."""
        draft = self._draft
        if draft is None or not draft.block.waiting or draft.block.is_full or self._monotonic() >= self._ahead_until:
            return False
        self._work_on(draft, (), AHEAD_MS)
        return True

    def _work_on(
        self, draft: Draft, candidates: Sequence[tuple[bytes, bytes]], budget_ms: float, *, leave: int = 0, is_last: bool = False
    ) -> None:
        started = self._monotonic()
        draft.block.offer(candidates)
        draft.block.work(budget_ms, leave=leave, is_last=is_last)
        draft.spent_seconds += self._monotonic() - started

    def _draft_of(self, parent_hash: bytes, context: BuildContext) -> Draft:
        """The open block, if it is the one that is meant, or a new one."""
        draft = self._draft
        if draft is not None and draft.parent.hash == parent_hash and draft.context == context:
            return draft
        started = self._monotonic()
        parent, parent_header, before = self._parent(parent_hash)
        reference = ShardReference.decode(context.reference)
        chosen, missing = choose_inbound(parent_header.number + 1, before.incoming, reference.inbound, context.receipts(), self.parameters)
        extra = ExtraData(BLOCK_VERSION, context.epoch, context.view, context.proposer, missing)
        timestamp = max(parent.timestamp, context.timestamp)
        terms = self._terms(parent_header, reference, context.coinbase)
        may_open = self._openings.begin(parent_header.number + 1)
        execution = self._begin(parent_hash, parent_header, before, terms, timestamp, may_open)
        for receipt in chosen:
            execution.deliver(receipt)
        worked, required = self._cpu_time(), len(chosen)
        more = choose_more(parent_header.number + 1, before.incoming, reference.inbound, context.receipts(), chosen, self.parameters)
        chosen = (*chosen, *self._deliver_more(execution, more, context.work_ms_max))
        room = self.parameters.block_bytes_max - len(ShardBlock(bytes(HEADER_BYTES_MAX), tuple(chosen), ()).encode())
        transaction_timeout_ms = max(TRANSACTION_TIMEOUT_MS, self.parameters.build_budget_ms / 2)
        block = OpenBlock(
            execution, terms.gas_limit, room, context.work_ms_max, transaction_timeout_ms, self._decode, self._monotonic, self._cpu_time
        )
        block.worked_ms = 1000 * (self._cpu_time() - worked)
        spent = self._monotonic() - started
        self._draft = Draft(parent, parent_header, before, context, terms, extra, timestamp, tuple(chosen), required, block, spent)
        return self._draft

    def _deliver_more(
        self, execution: BlockExecution, receipts: Iterator[CrossShardReceipt], work_ms_max: int | None
    ) -> Iterator[CrossShardReceipt]:
        """Delivers receipts that could wait, for half of the time that users' transactions have; a call that overruns it is undone."""
        budget_ms = self.parameters.build_budget_ms if work_ms_max is None else work_ms_max
        deadline = self._monotonic() + budget_ms / 2 / 1000

        def check_time() -> None:
            if self._monotonic() >= deadline:
                raise Interrupted("build_budget_ms", "the time for receipts that could wait is over")

        for receipt in receipts:
            try:
                check_time()
                execution.deliver(receipt, check_time)
            except Interrupted:
                return
            yield receipt

    def execute(
        self,
        block: bytes,
        reference: ShardReference,
        coinbase: bytes,
        available: Mapping[int, tuple[CrossShardReceipt, ...]] | None = None,
        meter: Meter | None = None,
    ) -> BlockResult:
        """Checks, executes and keeps a block; one that is known already gives its result again.

        Args:
            block: SSZ of ShardBlock.
            reference: of the beacon block that its header names.
            coinbase: registered address of its proposer.
            available: proven inbound receipts by source, from the parent's cursor on. None: whoever asks has checked the
                inbound receipts, or knows the block to be final, so that they need no check (PROTOCOL 2, rule 1).
            meter: asked all through the work, which it can take back; None: it is done to its end.

        Raises:
            InvalidBlock: see `BlockReason`. BAD_BODY: the body is not the header's, of which nothing is said; BAD_INBOUND
                also when its receipts are not all proven by `available` and itself.
            Interrupted: raised by `meter`; all is as before.
        """
        started = self._monotonic()
        try:
            decoded = ShardBlock.decode(block)
        except InvalidEncoding as error:
            raise InvalidBlock(BlockReason.MALFORMED, str(error)) from error
        known = self.store.block(keccak256(decoded.header))
        if known is not None:
            if self.store.body(known.result.hash) != block:
                raise InvalidBlock(BlockReason.BAD_BODY, "the header is known with another body")
            return known.result
        header = decode_header(decoded.header)
        parent, parent_header, before = self._parent(header.parent_hash)
        terms = self._terms(parent_header, reference, coinbase)
        extra = check_header(header, parent_header, terms, self.parameters)
        check_body_and_size(header, decoded, len(block), self.parameters)
        if available is not None:
            check_inbound_proven(header.number, before, reference, decoded, extra.missing, available, self.parameters, self.shard)
        transactions = self._recovered(decoded.transactions)
        execution = self._begin(header.parent_hash, parent_header, before, terms, header.timestamp, self.is_whole)
        execute_body(execution, decoded.inbound, transactions, self.parameters.gas_limit, meter)
        # `check_body_and_size` has compared the header's root with the body.
        executed = execution.finish(header.transactions_root)
        check_results(header, executed)
        done = ExecutedBlock(header, block, decoded.inbound, reference.height, before, small(parent.supply), executed)
        return self._store_block(done, started)

    def finalize(self, block_hash: bytes) -> tuple[FinalizedBlock, ...]:
        """Makes an executed block and its ancestors canonical, synced; returns those that were not, lowest first.

        Raises:
            AssertionError: it was never executed here, or is no descendant of the newest canonical block nor part of its chain.
        """
        path: list[StoredBlock] = []
        block = self.store.block(block_hash)
        assert block is not None, "a block is executed before it is final"
        while block.result.number > self.latest.result.number:
            path.append(block)
            block = self.store.block(block.result.parent)
            assert block is not None, "the parent of a stored block is stored"
        assert self.store.canonical(block.result.number) == block.result.hash, "what is canonical is never replaced"
        if path:
            assert block.result.hash == self.latest.result.hash, "canonical blocks follow one another"
            path.reverse()
            self.store.make_canonical(path)
            self.latest = path[-1]
        for made in path:
            self._openings.accept(made.result.hash)
        blocks = [with_moves(self.load.finalized(made), self.store, self.engine, self.shard) for made in path]
        if blocks:
            blocks[-1] = msgspec.structs.replace(
                blocks[-1], programs_forgotten=self.engine.take_evictions(), senders_recovered=self.senders.take_recovered()
            )
        return tuple(blocks)

    def truncate(self, block_hash: bytes) -> tuple[FinalizedBlock, ...]:
        """Ends the canonical chain in `block_hash`, synced (a forced close, PROTOCOL 3); returns the blocks undone, highest first.

        They stay stored as blocks that lost, for their transactions to be read by hash.

        Raises:
            AssertionError: it is not canonical, or below a crosslinked block.
        """
        newest = self.store.block(block_hash)
        assert newest is not None, "only a canonical block can become the newest"
        assert self.store.canonical(newest.result.number) == block_hash, "only a canonical block can become the newest"
        assert newest.result.number >= self.finalized_number, "nothing undoes a crosslinked block"
        undone = []
        block = self.latest
        while block.result.number > newest.result.number:
            undone.append(block)
            parent = self.store.block(block.result.parent)
            assert parent is not None, "the parent of a stored block is stored"
            block = parent
        if undone:
            self.latest = newest
            self.store.undo_canonical(undone, block_hash)
            self.load, self._openings = LoadCounter(self.store, self.shard, self.parameters), OpeningThrottle(self.is_whole)
        return tuple(finalized_of(gone) for gone in undone)

    def set_finalized(self, height: int) -> None:
        """Moves the `finalized` tag to a crosslinked height; a height not yet canonical here is remembered, lower ones are ignored."""
        if height > self.finalized_number:
            self.store.set_finalized_height(height)
            self.finalized_number = height

    def body(self, block_hash: bytes) -> bytes | None:
        """SSZ of a block that was executed here."""
        return self.store.body(block_hash)

    def blocks(self, first_height: int, count: int) -> tuple[bytes, ...]:
        """SSZ of canonical blocks from a height on, as far as they are here.

        Args:
            first_height: of the first block; block 0 has no body anyone asks for.
            count: blocks wanted, at most `BLOCKS_PAGE_MAX` and `BLOCKS_PAGE_BYTES_MAX` are given, but always the first.
        """
        found: list[bytes] = []
        size = 0
        for height in range(first_height, first_height + min(count, BLOCKS_PAGE_MAX)):
            block_hash = self.store.canonical(height)
            body = None if block_hash is None else self.store.body(block_hash)
            if body is None or (found and size + len(body) > BLOCKS_PAGE_BYTES_MAX):
                break
            found.append(body)
            size += len(body)
        return tuple(found)

    def user_transactions(self, block_hash: bytes) -> tuple[tuple[bytes, bytes], ...]:
        """(signed bytes, sender) of an executed block's user transactions, in order."""
        block = self.store.block(block_hash)
        return () if block is None else tuple((t.raw, t.sender) for t in self.store.transactions(block_hash))[block.received :]

    def outgoing(self, destination: int, first_nonce: int, count: int) -> Bundle | None:
        """A page of canonical receipts to a destination, as far as they are here; None when the first is not.

        Args:
            destination: chain number.
            first_nonce: of the page's first receipt.
            count: receipts wanted, at most `BUNDLE_RECEIPTS_MAX` are given.
        """
        found = self.store.channel(destination, first_nonce, first_nonce + min(count, BUNDLE_RECEIPTS_MAX))
        if not found:
            return None
        return Bundle(self.shard, destination, first_nonce, found[0].accumulator_before, tuple(sent.decoded() for sent in found))

    def prune_outgoing(self, destination: int, below_nonce: int) -> None:
        """Forgets the bodies a destination has taken in; where each receipt was sent stays known."""
        self.store.prune_channel(destination, below_nonce)

    def close(self) -> None:
        """Ends use; the database is closed with it."""
        self.senders.close()
        self.store.database.close()

    def _parent(self, parent_hash: bytes) -> tuple[BlockResult, ShardHeader, Summary]:
        parent = self.store.block(parent_hash)
        if parent is None:
            raise InvalidBlock(BlockReason.WRONG_PARENT, f"parent 0x{parent_hash.hex()} was never executed here")
        return parent.result, ShardHeader.decode(parent.result.header), Summary.decode(parent.result.summary)

    def _terms(self, parent: ShardHeader, reference: ShardReference, coinbase: bytes) -> HeaderTerms:
        return terms_of(self.parameters, parent, reference, coinbase, lambda slot: self.engine.storage(parent.state_root, DEVELOPER, slot))

    def _begin(
        self, parent_hash: bytes, parent: ShardHeader, before: Summary, terms: HeaderTerms, timestamp: int,
        may_open: Callable[[bytes, bytes], bool],
    ) -> BlockExecution:  # fmt: skip
        ancestors = ancestor_hashes(self.store, parent, parent_hash)
        context = BlockContext(
            parent.number + 1,
            timestamp,
            terms.coinbase,
            terms.gas_limit,
            terms.base_fee,
            parent_hash,
            terms.reference,
            ancestors,
            self.supply_after(before),
            may_open,
        )
        return self.engine.begin(parent.state_root, context)

    def _decode(self, raw: bytes) -> Transaction:
        transaction = decode_transaction(raw, impersonation=self.parameters.developer_controls)
        self._check_stateless(transaction)
        return transaction

    def _recovered(self, raws: Sequence[bytes]) -> list[tuple[Transaction, bytes]]:
        try:
            transactions = [self._decode(raw) for raw in raws]
            senders = self.senders.of(transactions)
        except InvalidTransaction as error:
            raise InvalidBlock(BlockReason.BAD_TRANSACTION, str(error)) from error
        return list(zip(transactions, senders, strict=True))

    def _store_block(self, executed: ExecutedBlock, started: float) -> BlockResult:
        milliseconds = round((self._monotonic() - started) * 1000)
        block, transactions, outgoing, load = records_of(executed, self.shard, self.parameters, milliseconds)
        self.store.put_block(block, executed.body, transactions, outgoing, executed.result.writes, load)
        return block.result
