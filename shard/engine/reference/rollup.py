"""The rollup engine: the reference engine, with prices and limits that let a shard re-execute any rollup block in bounded time."""

from __future__ import annotations

from typing import Any, cast

from eth_typing import Hash32

from primitives.errors import InvalidQuery, QueryReason
from primitives.parameters import Parameters
from primitives.receipts import CrossShardReceipt
from shard.contracts import BLOCK_HASHES
from shard.engine.interface import ANCESTORS_MAX, BlockContext, Meter, NodeReader, SimulateBlock, TransactionOutcome
from shard.engine.reference.block import ReferenceBlock
from shard.engine.reference.calls import simulate, simulate_accesses
from shard.engine.reference.computation import InboundComputation, MeteredInboundComputation
from shard.engine.reference.creation import CODE_DEPOSIT
from shard.engine.reference.engine import ReferenceEngine
from shard.engine.reference.state import ShardState
from shard.engine.reference.tracing.state import TracedState
from shard.engine.state.accesses import AccessListAccounts, SimulatedAccounts
from shard.engine.state.accounts import Accounts
from shard.engine.state.storage import Storage
from shard.views import AccessOutcome, CallOutcome, CallRequest

HISTORY_WINDOW = 8191
"""Number of block hashes in the ring buffer of the EIP-2935 history contract."""
CALL_READ_BYTES_MAX = 40_000
"""Maximum bytes of rollup state that one call from the shard into the rollup may read. Further reads fail.

Calls are delivered in order, so a call too large for any block would hold up all later calls. This limit is therefore below the block's
limit (`READ_BYTES_MAX`). The margin covers one last read of a 24 KiB contract, and the state that the block itself reads.
"""
CLEARED_WORD_BYTES = 600
"""Bytes charged to a rollup call's read limit for clearing a storage slot. Deleting the slot may load a sibling trie node."""


class RollupComputation(InboundComputation):
    """A call frame with rollup gas prices: slow precompiles cost more, and storing a new contract's code is free."""

    def consume_gas(self, amount: int, reason: str) -> None:
        """Charge gas for an operation. Storing a new contract's code is free, so that deployments fit in a rollup block."""
        if reason != CODE_DEPOSIT:
            self._gas_meter.consume_gas(amount, reason)


class MeteredRollupComputation(MeteredInboundComputation):
    """A rollup call frame that can be interrupted."""

    consume_gas = RollupComputation.consume_gas


class ReadLimitExceeded(Exception):
    """Raised when a call from the shard into the rollup reads more than `CALL_READ_BYTES_MAX` bytes of state."""


class ReadLimiter:
    """A `NodeReader` that raises `ReadLimitExceeded` once a given number of bytes has been read."""

    def __init__(self, reader: NodeReader) -> None:
        self._reader = reader
        self._left: int | None = None

    def limit(self, size: int | None) -> None:
        """Limit further state reads to `size` bytes. None means no limit."""
        self._left = size

    def count(self, size: int) -> None:
        if self._left is not None:
            self._left -= size

    def get(self, key: bytes) -> bytes | None:
        if self._left is not None and self._left <= 0:
            raise ReadLimitExceeded
        node = self._reader.get(key)
        self.count(len(node or b""))
        return node


class RollupAccounts(Accounts):
    """Account state for a rollup block. Clearing a storage slot counts as a state read, because it may load a trie node."""

    def __init__(self, reads: ReadLimiter, state_root: bytes) -> None:
        super().__init__(reads, state_root)
        self._reads = reads

    def change_word(self, storage: Storage, slot: int, old: int, value: int) -> None:
        if not value:
            self._reads.count(CLEARED_WORD_BYTES)
        super().change_word(storage, slot, old, value)


class RollupBlock(ReferenceBlock):
    """Executes one rollup block. If an incoming call from the shard reads too much state, the call fails and its coins are refunded."""

    def __init__(self, state: ShardState, parameters: Parameters, shard: int, reads: ReadLimiter) -> None:
        super().__init__(state, parameters, shard)
        self._reads = reads

    def deliver(self, receipt: CrossShardReceipt, meter: Meter | None = None, check: Meter | None = None) -> TransactionOutcome:
        parameters = self._parameters
        self._reads.limit(CALL_READ_BYTES_MAX)
        try:
            return super().deliver(receipt, meter, check)
        except ReadLimitExceeded:
            self._reads.limit(None)
            # Deliver it again as if its gas limit were too high, so that it is refunded without running.
            self._parameters = parameters.model_copy(update={"receipt_gas_max": 0})
            return super().deliver(receipt, meter, check)
        finally:
            self._parameters = parameters
            self._reads.limit(None)


class RollupState(ShardState):
    """The state of the rollup block being executed. It runs each message with the rollup's gas prices."""

    def use_meter(self, meter: Meter | None) -> None:
        self.meter = meter
        self.computation_class = cast(Any, MeteredRollupComputation if meter is not None else RollupComputation)

    use_inbound_prices = use_meter

    def get_ancestor_hash(self, block_number: int) -> Hash32:
        """Return an earlier block's hash. Read it from the EIP-2935 contract, because a shard does not have the rollup's headers."""
        if not max(0, self.context.number - ANCESTORS_MAX) <= block_number < self.context.number:
            return Hash32(b"")
        return Hash32(self.accounts.get_storage(BLOCK_HASHES, block_number % HISTORY_WINDOW).to_bytes(32, "big"))


class RollupEngine(ReferenceEngine):
    """The `Engine` for rollups. Tracing and eth_simulateV1 are not supported, because they would use a shard's gas prices."""

    @property
    def parameters(self) -> Parameters:
        return self._parameters

    def call(self, state_root: bytes, context: BlockContext, request: CallRequest, meter: Meter | None = None) -> CallOutcome:
        return simulate(self._on(SimulatedAccounts(self._reader, state_root), context), request, meter)

    def access_list(self, state_root: bytes, context: BlockContext, request: CallRequest, meter: Meter | None = None) -> AccessOutcome:
        accesses = AccessListAccounts(self._reader, state_root)
        return simulate_accesses(self._on(accesses, context), accesses, request, meter)

    def simulation(self, validation: bool, transfers: bool, meter: Meter) -> SimulateBlock:
        """Raise `InvalidQuery`: rollups do not support eth_simulateV1."""
        raise InvalidQuery(QueryReason.NOT_TRACEABLE, "rollups do not support block simulation: use eth_call")

    def _traced(self, state_root: bytes, context: BlockContext, meter: Meter) -> TracedState:
        raise InvalidQuery(QueryReason.NOT_TRACEABLE, "rollups do not support traces: use eth_call, or the logs of the receipt")

    def begin(self, parent_state_root: bytes, context: BlockContext) -> ReferenceBlock:
        reads = ReadLimiter(self._reader)
        return RollupBlock(self._on(RollupAccounts(reads, parent_state_root), context), self._parameters, self._shard, reads)

    def _state(self, root: bytes, context: BlockContext) -> RollupState:
        return self._on(Accounts(self._reader, root), context)

    def _on(self, accounts: Accounts, context: BlockContext) -> RollupState:
        return RollupState(accounts, context, self._config, self._replay)
