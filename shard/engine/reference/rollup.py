"""The engine of rollups: the reference's, with the prices that let a block of theirs be judged on a shard (PROTOCOL 6, "Replay")."""

from __future__ import annotations

from typing import Any, cast

from eth_typing import Hash32

from primitives.errors import InvalidQuery, QueryReason
from primitives.parameters import Parameters
from primitives.receipts import CrossShardReceipt
from shard.contracts import BLOCK_HASHES
from shard.engine.interface import ANCESTORS_MAX, BlockContext, Meter, NodeReader, SimulateBlock, TransactionOutcome
from shard.engine.reference.accesses import AccessListAccounts, SimulatedAccounts
from shard.engine.reference.accounts import Accounts
from shard.engine.reference.block import ReferenceBlock
from shard.engine.reference.calls import simulate, simulate_accesses
from shard.engine.reference.computation import InboundComputation, MeteredInboundComputation
from shard.engine.reference.engine import ReferenceEngine
from shard.engine.reference.state import ShardState
from shard.engine.reference.storage import Storage
from shard.engine.reference.tracing.state import TracedState
from shard.views import AccessOutcome, CallOutcome, CallRequest

HISTORY_WINDOW = 8191
"""EIP-2935."""
CALL_READ_BYTES_MAX = 40_000
"""A call from the shard that has read so much fails at its next read. With one more contract of 24 KiB, and what every block reads, a block
that holds nothing else is still small enough for Replay (`READ_BYTES_MAX`). So no call can stop those after it."""
CLEARED_WORD_BYTES = 600
"""Counted for a word that is set to zero: the end of the block may read the node beside it."""
_CODE_DEPOSIT_REASON = "Write contract code for CREATE"
"""The library's name for that charge."""


class RollupComputation(InboundComputation):
    """Precompiled contracts cost what they do in calls from other shards, and storing code is free, or no contract would fit a block."""

    def consume_gas(self, amount: int, reason: str) -> None:
        """See above."""
        if reason != _CODE_DEPOSIT_REASON:
            self._gas_meter.consume_gas(amount, reason)


class MeteredRollupComputation(MeteredInboundComputation):
    """As RollupComputation."""

    consume_gas = RollupComputation.consume_gas


class ReadLimitExceeded(Exception):
    """A call from the shard does."""


class ReadLimiter:
    """Counts what a call from the shard reads."""

    def __init__(self, reader: NodeReader) -> None:
        self._reader = reader
        self._left: int | None = None

    def limit(self, size: int | None) -> None:
        """Allows so many bytes from here on; None: any."""
        self._left = size

    def count(self, size: int) -> None:
        """Adds to what was read."""
        if self._left is not None:
            self._left -= size

    def get(self, key: bytes) -> bytes | None:
        """See `NodeReader`."""
        if self._left is not None and self._left <= 0:
            raise ReadLimitExceeded
        node = self._reader.get(key)
        self.count(len(node or b""))
        return node


class RollupAccounts(Accounts):
    """Accounts of a block in the making."""

    def __init__(self, reads: ReadLimiter, state_root: bytes) -> None:
        super().__init__(reads, state_root)
        self._reads = reads

    def change_word(self, storage: Storage, slot: int, old: int, value: int) -> None:
        """See `Accounts`."""
        if not value:
            self._reads.count(CLEARED_WORD_BYTES)
        super().change_word(storage, slot, old, value)


class RollupBlock(ReferenceBlock):
    """A block in which a call from the shard fails if it reads too much, and its coins go back."""

    def __init__(self, state: ShardState, parameters: Parameters, shard: int, reads: ReadLimiter) -> None:
        super().__init__(state, parameters, shard)
        self._reads = reads

    def deliver(self, receipt: CrossShardReceipt, meter: Meter | None = None) -> TransactionOutcome:
        """See `BlockExecution.deliver`."""
        parameters = self._parameters
        self._reads.limit(CALL_READ_BYTES_MAX)
        try:
            return super().deliver(receipt, meter)
        except ReadLimitExceeded:
            self._reads.limit(None)
            # as a call that names more gas than it may have
            self._parameters = parameters.model_copy(update={"receipt_gas_max": 0})
            return super().deliver(receipt, meter)
        finally:
            self._parameters = parameters
            self._reads.limit(None)


class RollupState(ShardState):
    """State of a block in the making."""

    def use_meter(self, meter: Meter | None) -> None:
        """See `ShardState`."""
        self.meter = meter
        self.computation_class = cast(Any, MeteredRollupComputation if meter is not None else RollupComputation)

    use_inbound_prices = use_meter

    def get_ancestor_hash(self, block_number: int) -> Hash32:
        """As the contract of EIP-2935 has it, because a block that is judged comes without earlier headers."""
        if not max(0, self.context.number - ANCESTORS_MAX) <= block_number < self.context.number:
            return Hash32(b"")
        return Hash32(self.accounts.get_storage(BLOCK_HASHES, block_number % HISTORY_WINDOW).to_bytes(32, "big"))


class RollupEngine(ReferenceEngine):
    """Implements `shard.engine.interface.Engine`, but for traces and simulated blocks, which know the prices of shards only."""

    @property
    def parameters(self) -> Parameters:
        """Of the rollup."""
        return self._parameters

    def call(self, state_root: bytes, context: BlockContext, request: CallRequest, meter: Meter | None = None) -> CallOutcome:
        """See `Engine.call`."""
        return simulate(self._on(SimulatedAccounts(self._reader, state_root), context), request, meter)

    def access_list(self, state_root: bytes, context: BlockContext, request: CallRequest, meter: Meter | None = None) -> AccessOutcome:
        """See `Engine.access_list`."""
        accesses = AccessListAccounts(self._reader, state_root)
        return simulate_accesses(self._on(accesses, context), accesses, request, meter)

    def simulation(self, validation: bool, transfers: bool, meter: Meter) -> SimulateBlock:
        """Refuses."""
        raise InvalidQuery(QueryReason.NOT_TRACEABLE, "a rollup simulates no blocks: use eth_call")

    def _traced(self, state_root: bytes, context: BlockContext, meter: Meter) -> TracedState:
        raise InvalidQuery(QueryReason.NOT_TRACEABLE, "a rollup has no traces: use eth_call, or the logs of the receipt")

    def begin(self, parent_state_root: bytes, context: BlockContext) -> ReferenceBlock:
        """See `Engine.begin`."""
        reads = ReadLimiter(self._reader)
        return RollupBlock(self._on(RollupAccounts(reads, parent_state_root), context), self._parameters, self._shard, reads)

    def _state(self, root: bytes, context: BlockContext) -> RollupState:
        return self._on(Accounts(self._reader, root), context)

    def _on(self, accounts: Accounts, context: BlockContext) -> RollupState:
        return RollupState(accounts, context, self._chain_id, self._replay)
