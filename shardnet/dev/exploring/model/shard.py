"""One shard of the model: mines blocks on any of its states, and recognizes the states that it has seen."""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import lru_cache, partial
from typing import NamedTuple, TypeVar

import trio

from node.executors.gate import CALL_DEADLINE_MS, Gate
from node.executors.handlers import Handlers, add_reads
from node.executors.requests import calls, reads
from node.executors.requests.base import Request
from primitives.blocks import ExtraData, ShardBlock, ShardReference
from primitives.errors import ControlReason, InvalidControl
from primitives.evm.opcodes import Op
from primitives.genesis import Genesis
from primitives.headers import ShardHeader
from primitives.receipts import CrossShardReceipt
from shard.database import Database
from shard.edits import encode_edit
from shard.engine.interface import TransactionOutcome
from shard.engine.native.host import BlockRead
from shard.engine.state.accounts import Accounts
from shard.executor.blocks.records import ExecutedBlock, records_of
from shard.executor.blocks.rules import child_header
from shard.executor.blocks.runner import BlockRunner
from shard.executor.executor import ShardExecutor
from shard.executor.store.schema import StateReader, StoredBlock
from shard.operations import Operation, OperationKind
from shard.results import EditStatus
from shard.time_limits import CPU_LIMIT_MS
from shard.transactions import Transaction
from shard.views import NextBlock, small
from shardnet.dev.attempts import Attempts, GivenUp
from shardnet.dev.exploring.blind_spots import BlindSpots
from shardnet.dev.exploring.errors import Unsupported
from shardnet.dev.exploring.merging.jobs import JobChange, changes_between
from shardnet.dev.exploring.merging.ledger import Digest, Ledger
from shardnet.dev.exploring.merging.requests import note_edit
from shardnet.dev.exploring.model.database import Branch, BranchingDatabase
from shardnet.dev.exploring.model.executions import EXECUTION_BYTES, Execution, NewState, Recorder, RecordingEngine
from shardnet.dev.exploring.model.keys import Observed

Result = TypeVar("Result")
Content = CrossShardReceipt | tuple[Transaction, bytes] | None
"""The content of a block: a message, a transaction with its sender, or nothing."""
VERSION_BYTES = 4000
"""Memory that a `Version` and its key take besides the branch."""
SUMMARIES_MAX = 256
"""Maximum number of states whose summary is cached. Several blocks start from each state."""
DIGEST_BYTES = 1000
"""Memory of a version's `Digest` besides its jobs."""
JOB_BYTES = 150
ATTEMPT_SECONDS = 0.05
"""Time limit of a job on the event loop. With a lower limit, a busy machine would abort and repeat many gas estimates."""


class Origin(NamedTuple):
    """The real shard at the start of a search."""

    number: int
    genesis: Genesis
    """The genesis, with the rule that keeps this shard's base fee constant."""
    database: Database
    height: int
    next_block: NextBlock

    @property
    def can_skip_calls(self) -> bool:
        """Whether a rising base fee could skip a call or callback on this shard, as it can before protocol version 5."""
        return not self.genesis.parameters.block_rules(self.next_block.version).runs_underpaid_calls


@dataclass(frozen=True, slots=True, eq=False)
class Version:
    """A shard in one state. `ModelShard.settled` returns the same object for equal keys, so compare those by identity."""

    branch: Branch
    head: StoredBlock
    header: ShardHeader
    logs_digest: bytes
    digest: Digest | None = None
    """The remembered part of the state, if the key forgets the adapters' history."""


class ModelShard:
    """A shard whose `version` the caller may replace between two operations."""

    def __init__(self, origin: Origin, observed: Observed, spots: BlindSpots, *, is_recorded: bool) -> None:
        """`is_recorded` says whether to fill `executions`."""
        self.origin = origin
        self.observed = observed
        self._spots = spots
        self._database = BranchingDatabase(origin.database)
        parameters = origin.genesis.parameters
        self._is_recorded = is_recorded
        self._recorder = Recorder()
        self.executions: list[Execution] = []
        self._executions_bytes = 0
        self.read_slots: set[tuple[bytes, int]] = set()
        """The account and slot of each storage word that a step or check has read directly."""
        self.height_max = origin.height
        self._is_scheduling = False
        engine = RecordingEngine(parameters, origin.number, StateReader(self._database), origin.height, self._note_read)
        engine.recorder = self._recorder
        executor = ShardExecutor(self._database, origin.genesis, origin.number, engine, time.monotonic, counts_lazily=True)
        self._executor = executor
        self._engine = engine
        self._summary_at = lru_cache(SUMMARIES_MAX)(engine.summary)
        self.ledger: Ledger | None = None
        self._committed: Digest | None = None
        """The digest after the latest block or edit that the engine has executed."""
        self.job_changes: list[JobChange] = []
        """The changes of jobs since the last `load`. Only a ledger finds them."""
        self.runner = BlockRunner(
            executor.store, engine, parameters, origin.number, small(executor.head().genesis_supply), executor.crashes
        )
        self._reference = ShardReference.decode(origin.next_block.reference)
        self._attempts = Attempts(ATTEMPT_SECONDS)
        self._gate = Gate(CALL_DEADLINE_MS, self._attempts.clock)
        self._handlers = Handlers()
        add_reads(self._handlers, executor, self._gate)
        self._versions: dict[object, Version] = {}
        self._versions_bytes = 0
        self.version = Version(self._database.branch, executor.latest, ShardHeader.decode(executor.latest.result.header), b"")
        self._loaded = self.version

    @property
    def size_bytes(self) -> int:
        return self._database.nodes_bytes + self._versions_bytes + self._executions_bytes

    def accounts(self) -> Accounts:
        """Return the present state for reading."""
        return self._engine.accounts_at(self._state_root())

    def merge_by(self, ledger: Ledger) -> None:
        """Use a ledger's digests in place of state roots. Call this before any other operation."""
        self.ledger = ledger
        self._engine.ledger = ledger
        self._engine.on_commit = partial(self._note_commit, ledger)
        self._advance(self.version, ledger.first(self.accounts()))

    def load(self, version: Version, *, is_scheduling: bool = False) -> None:
        """Put the shard into a state. `is_scheduling` says that the search itself will list or run jobs."""
        self._is_scheduling = is_scheduling
        if self.ledger is not None:
            self.ledger.is_scheduling = is_scheduling
        self.version = version
        self._loaded = version
        self.job_changes = []
        self._database.branch = version.branch
        self._executor.chain.latest = version.head

    def settled(self) -> Version:
        """Return the first version that had the current key."""
        version = self.version
        state = self._state_root() if self.ledger is None or version.digest is None else self.ledger.key(version.digest)
        key = self.observed.key(state, version.header, version.head.result.hash, version.logs_digest)
        if key not in self._versions:
            self._versions[key] = version
            self._versions_bytes += VERSION_BYTES + version.branch.size_bytes - self._loaded.branch.size_bytes
            self._versions_bytes += 0 if version.digest is None else DIGEST_BYTES + JOB_BYTES * len(version.digest.jobs)
        return self._versions[key]

    async def read(self, request: Request[Result]) -> Result:
        result = await self._run(partial(self._handlers.answer, request))
        if isinstance(request, calls.Call | calls.EstimateGas):
            execution = self._recorder.execution(partial(self._answer_at, self.version, request), result)
            self._record(execution._replace(overrides_time=request.request.block.timestamp is not None))
        elif isinstance(request, reads.Storage):
            self.read_slots.add((request.address, small(request.slot)))
        return result

    def repeat(self, execution: Execution, new_state: NewState) -> bool:
        """Run an execution again on states from `new_state`, and return whether its result is the same. This blocks."""
        self._recorder.new_state = new_state
        try:
            return execution.run() == execution.result
        finally:
            self._recorder.new_state = None

    def edit(self, operation: Operation) -> None:
        """Apply a developer's edit. Raise InvalidControl if the real chain would reject it."""
        if self.ledger is not None and operation.kind is not OperationKind.FAILURE:
            note_edit(self.ledger, operation.address)
        edited = self._executor.edit([encode_edit(operation)])
        if edited.status is EditStatus.INVALID:
            raise InvalidControl(ControlReason.IMPOSSIBLE, edited.error)
        if edited.status is not EditStatus.APPLIED:
            raise Unsupported("a step makes more edits than one block holds")
        self._advance(replace(self.version, branch=self._database.branch), self._committed)

    async def mine(self, content: Content, timestamp: int) -> tuple[TransactionOutcome | None, list[CrossShardReceipt]]:
        """Append a block. Return the outcome of its content, and the messages that it has sent. Raise InvalidTransaction."""
        executed = await self._run(partial(self._execute, content, timestamp))
        execution = self._recorder.execution(partial(self._root_after, self.version, content, timestamp), executed.header.state_root)
        self._record(execution._replace(is_mined=True, returns_receipt=isinstance(content, tuple) and not self._is_scheduling))
        self.height_max = max(self.height_max, executed.header.number)
        executor = self._executor
        block, transactions, outgoing, _ = records_of(executed, executor.shard, executor.parameters, execution_ms=0)
        executor.store.put_block(block, executed.body, transactions, outgoing, executed.result.writes)
        executor.store.make_canonical([block])
        executor.chain.latest = block
        logs_digest = self.observed.logs_after(self.version.logs_digest, executed.header, transactions)
        self._advance(Version(self._database.branch, block, executed.header, logs_digest), self._committed)
        outcome = next(iter(executed.result.outcomes), None)
        if self.ledger is not None and self.version.digest is not None and outcome is not None:
            blocks = executed.header.number - self.origin.height
            self.version = replace(
                self.version, digest=self.ledger.without_gas(self.version.digest, content, outcome, self.accounts(), blocks)
            )
        self._spots.readers.note_block(executor.shard, executed.header.number)
        for transaction in transactions:
            self._spots.unrelayed.note_transaction(executor.shard, transaction.logs)
        return outcome, [each.decoded() for each in outgoing]

    def _note_read(self, read: BlockRead) -> None:
        self._recorder.reads_time |= read.opcode == Op.TIMESTAMP
        self._spots.readers.note_read(self.origin.number, read)

    def _record(self, execution: Execution) -> None:
        if self._is_recorded:
            self.executions.append(execution)
            # The record keeps its version alive, even if that is only an intermediate state of a move.
            self._executions_bytes += EXECUTION_BYTES + (0 if self.version is self._loaded else VERSION_BYTES)

    def _answer_at(self, version: Version, request: Request[Result]) -> Result:
        self.load(version)
        return self._handlers.answer(request)

    def _root_after(self, version: Version, content: Content, timestamp: int) -> bytes:
        self.load(version)
        return self._execute(content, timestamp).header.state_root

    def _advance(self, version: Version, digest: Digest | None) -> None:
        if digest is not None:
            self.job_changes += changes_between(self.origin.number, self.version.digest.jobs if self.version.digest else {}, digest.jobs)
        self.version = version if digest is None else replace(version, digest=digest)

    def _note_commit(self, ledger: Ledger, accounts: Accounts) -> None:
        assert self.version.digest is not None, "a shard with a ledger has digests"
        self._committed = ledger.after(self.version.digest, accounts)

    def _state_root(self) -> bytes:
        return self._executor.edits.state_root(self.version.head.result, self.version.header)

    def _execute(self, content: Content, timestamp: int) -> ExecutedBlock:
        """Execute the next block, and change nothing."""
        parent = self.version.head.result
        header = self.version.header
        root = self._state_root()
        # The parent's own summary has the running hashes that its state has replaced.
        before = self._summary_at(root)
        terms = self.runner.terms(header, root, self._reference, self.origin.next_block.coinbase)
        extra = ExtraData(self.origin.next_block.version, 0, 0, 0, 0)
        execution = self.runner.begin(parent.hash, header, root, before, terms, timestamp, extra.version, self._executor.is_whole)
        meter = self._gate.call_meter(CPU_LIMIT_MS)
        inbound = (content,) if isinstance(content, CrossShardReceipt) else ()
        raws = (content[0].raw,) if isinstance(content, tuple) else ()
        if isinstance(content, CrossShardReceipt):
            execution.deliver(content, meter)
        elif content is not None:
            execution.apply(*content, meter)
        if execution.outbox_refusals:
            raise Unsupported("a transaction or delivery sends more messages than one block takes")
        result = execution.finish()
        edits = self._executor.edits.after(parent.hash)
        child = child_header(header, terms, timestamp=timestamp, extra=extra, executed=result, edits=edits)
        body = ShardBlock(child.encode(), inbound, (*edits, *raws)).encode()
        return ExecutedBlock(child, body, inbound, self._reference.height, before, small(parent.supply), result)

    async def _run(self, job: Callable[[], Result]) -> Result:
        """Run a job without effects on the event loop, or in a thread if it turns out to be slow."""
        self._recorder.reset()
        try:
            return self._attempts.run(job)
        except GivenUp:
            return await trio.to_thread.run_sync(job)
