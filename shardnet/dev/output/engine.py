"""Extends the fast EVM engine to record the details of transactions and client calls that `shardnet dev` prints."""

from __future__ import annotations

import threading
from collections import deque
from collections.abc import Callable, Sequence
from typing import Any, cast

from node.executors.requests import calls, work
from node.executors.requests.base import Request, Result
from primitives.parameters import Parameters
from primitives.receipts import CrossShardReceipt, ReceiptKind
from shard.contracts import OUTBOX
from shard.deliveries import delivered_call
from shard.engine.fast import FastEngine
from shard.engine.fast.block import FastBlock
from shard.engine.interface import BlockContext, Charge, ExecutionResult, Meter, NodeReader, TransactionOutcome
from shard.engine.reference.calls import simulate
from shard.engine.reference.tracing.replay import early_error
from shard.engines import replay_function
from shard.operations import is_operation
from shard.results import FinalizedBlock
from shard.transactions import Transaction
from shard.views import CallOutcome, CallRequest, Estimate, small
from shardnet.client.abis.adapters import JOB_DONE, JOB_FAILED, JOB_QUEUED
from shardnet.client.calls import INNER_OUT_OF_GAS
from shardnet.client.gas import GasRules
from shardnet.dev.output.frames import RecordingState
from shardnet.dev.output.lines import CREATING
from shardnet.dev.output.records import JOB_LOGS_MAX, JobLog, Record

EXECUTED_BLOCKS_MAX = 8
"""Number of executed blocks whose records wait for the block to become final. In `dev`, that follows at once."""
_JOB_TOPICS = {bytes.fromhex(topic[2:]): topic for topic in (JOB_QUEUED, JOB_DONE, JOB_FAILED)}
Sink = Callable[[Sequence[Record]], None]
"""Receives records to print. It must not block, and any thread may call it."""
_BlockKey = tuple[int, int, tuple[bytes, ...]]
"""Identifies a block by its height, its number of deliveries and its transaction hashes."""


class RecordingBlock(FastBlock):
    """Executes a block and keeps a `Record` of each transaction and delivered message. Development controls are not recorded."""

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self._recording = cast(RecordingState, self._fast_state)
        self._records: list[Record] = []
        self._hashes: list[bytes] = []
        self.on_finish: Callable[[tuple[_BlockKey, list[Record]]], None] = lambda _: None

    def apply(
        self, transaction: Transaction, sender: bytes, meter: Meter | None = None, charge: Charge | None = None
    ) -> TransactionOutcome:
        self._recording.begin_record()
        outcome = super().apply(transaction, sender, meter, charge)
        self._hashes.append(outcome.hash)
        if not is_operation(sender, transaction.to):
            error = "" if outcome.status else early_error(self._recording, transaction, sender)
            record = self._add("transaction", outcome, transaction.value, transaction.data, error)
            to = transaction.to
            record.lacks_code = bool(to and record.data) and outcome.calls is None and to not in self._recording.precompiles
        return outcome

    def deliver(self, receipt: CrossShardReceipt, meter: Meter | None = None, check: Meter | None = None) -> TransactionOutcome:
        self._recording.begin_record()
        outcome = super().deliver(receipt, meter, check)
        is_refund = receipt.kind == ReceiptKind.CREDIT and receipt.sender == OUTBOX
        call = delivered_call(receipt, self.parameters)
        kind = "callback" if receipt.kind == ReceiptKind.RESULT else "refund" if is_refund else "message"
        record = self._add(kind, outcome, call.value, call.data, "")
        record.source = "the beacon chain" if receipt.source == self.parameters.beacon else f"shard {receipt.source}"
        record.sender = outcome.sender if receipt.kind == ReceiptKind.RESULT else receipt.sender
        record.has_callback = receipt.kind == ReceiptKind.CALL_WITH_CALLBACK
        if (note := outcome.note) is not None:
            record.error = note.error
            record.revert_data = record.revert_data or note.revert_data
            record.lacks_code = note.has_no_code
        return outcome

    def _add(self, kind: str, outcome: TransactionOutcome, value: int, data: bytes, error: str) -> Record:
        record = self._recording.end_record(bool(outcome.status), error)
        record.kind = kind
        record.shard = self._shard
        record.block = self._context.number
        record.hash = outcome.hash
        record.sender = outcome.sender
        record.to = outcome.to
        record.value = value
        record.data = data
        record.gas_used = outcome.gas_used
        for log in outcome.logs:
            if len(log.topics) == 2 and log.topics[0] in _JOB_TOPICS and len(record.jobs) < JOB_LOGS_MAX:
                code = self._recording.accounts.get_code(log.address)
                record.jobs.append(JobLog(_JOB_TOPICS[log.topics[0]], log.topics[1], log.data, code))
        self._records.append(record)
        return record

    def finish(self, transactions_root: bytes | None = None) -> ExecutionResult:
        result = super().finish(transactions_root)
        if self._records:
            self.on_finish(((self._context.number, len(result.outcomes) - len(self._hashes), tuple(self._hashes)), self._records))
        return result


class _ThreadRecords(threading.local):
    def __init__(self) -> None:
        self.records: list[Record] = []


class RecordingEngine(FastEngine):
    """A `FastEngine` that records executions for display in the terminal. To print the records, run the request with `report`."""

    state_class = RecordingState
    block_class = RecordingBlock

    def __init__(self, parameters: Parameters, shard: int, reader: NodeReader, sink: Sink) -> None:
        super().__init__(parameters, shard, reader, replay_function(parameters))
        self._sink = sink
        self._executed: deque[tuple[_BlockKey, list[Record]]] = deque(maxlen=EXECUTED_BLOCKS_MAX)
        self._first_run = _ThreadRecords()
        """Per thread, the record to print for the current client call. A gas estimate runs many times, but is printed only once."""

    def begin(self, parent_state_root: bytes, context: BlockContext) -> FastBlock:
        block = cast(RecordingBlock, super().begin(parent_state_root, context))
        if not self.is_overlay:  # An overlay engine only simulates blocks.
            block.on_finish = self._executed.append
        return block

    def call(self, state_root: bytes, context: BlockContext, request: CallRequest, meter: Meter | None = None) -> CallOutcome:
        state = cast(RecordingState, self._call_state(state_root, context))
        outcome = simulate(state, request, meter)
        if not self._first_run.records and (state.record.console or not outcome.success):
            record = state.end_record(outcome.success, outcome.error)
            record.shard = self._shard
            record.sender = request.sender
            record.to = request.to
            record.created = []
            record.value = small(request.value)
            record.data = request.data
            record.gas_limit = request.gas
            if request.to in CREATING and (request.gas or context.gas_limit) >= context.gas_limit:
                fork = self._config.fork_at(context.timestamp, context.version)
                rules = GasRules(fork.prices, context.gas_limit)
                record.advice = rules.deployment_advice(INNER_OUT_OF_GAS if record.is_inner_out_of_gas else record.error)
            self._first_run.records.append(record)
        return outcome

    def report(self, request: Request[Result], perform: Callable[[Request[Result]], Result]) -> Result:
        """Return `perform(request)`. Also print the blocks that the request finalizes, or a simulated call's console logs and revert."""
        kind = type(request)
        if kind is work.Finalize:
            result = perform(request)
            for block in cast(tuple[FinalizedBlock, ...], result):
                self._report_block(block)
            return result
        if kind not in (calls.Call, calls.EstimateGas):
            return perform(request)
        self._first_run.records.clear()
        result = perform(request)
        for record in self._first_run.records:
            # A successful estimate would repeat its transaction's lines. Wallets probe for functions, which revert without data.
            if result.gas is None if isinstance(result, Estimate) else record.console or record.revert_data:
                record.kind = "eth_call" if kind is calls.Call else "eth_estimateGas"
                self._sink((record,))
        return result

    def _report_block(self, block: FinalizedBlock) -> None:
        wanted = (block.number, block.receipts_delivered, block.transaction_hashes)
        # After a revert, an older execution may have the same key.
        records = next((records for key, records in reversed(tuple(self._executed)) if key == wanted), None)
        if records is not None:
            self._sink(records)
