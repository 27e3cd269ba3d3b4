"""The gas and bytes that inbound receipts count in a block (docs/reference/protocol/shards.md#inbound-order)."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Protocol

from primitives.blocks import INBOUND_PER_BLOCK_MAX
from primitives.parameters import Parameters
from primitives.receipts import CALL_KINDS, RECEIPT_FIXED_BYTES, CrossShardReceipt, ReceiptKind
from shard.prices import DELIVERY_GAS, MOVE_GAS

ENCODED_FIXED_BYTES = 160
"""The bytes that a receipt takes in a block besides its data, rounded up."""


def is_call(receipt: CrossShardReceipt) -> bool:
    """Return whether delivering a cross-shard receipt may run code. This is true for calls and for their callbacks."""
    return receipt.kind in CALL_KINDS or receipt.kind == ReceiptKind.RESULT


def counted_gas(receipt: CrossShardReceipt, receipt_gas_max: int) -> int:
    """Return the gas that a block must reserve to deliver a cross-shard receipt."""
    if not is_call(receipt):
        return DELIVERY_GAS
    return min(max(receipt.gas_limit, DELIVERY_GAS), receipt_gas_max)


@dataclass(slots=True)
class InboundBudget:
    """The gas and bytes that a block still has available for inbound receipts."""

    receipt_gas_max: int
    """The most gas that one receipt counts."""
    gas: int
    call_gas: int
    """Gas still available to inbound cross-shard calls. It is a sub-limit: a call counts against both this field and `gas`."""
    size: int
    """Bytes still available in the block for inbound receipts."""
    has_moves: bool = False
    """True if the network's rules let contracts move between shards."""
    credit_gas: int = DELIVERY_GAS
    fixed_bytes: int = RECEIPT_FIXED_BYTES

    @classmethod
    def of(cls, parameters: Parameters) -> InboundBudget:
        """Return the budget of a block's required receipts. It bounds their time, so it is the same in every version."""
        return cls(
            parameters.receipt_gas_max,
            parameters.inbound_gas_max,
            parameters.inbound_call_gas_max,
            parameters.inbound_bytes_max,
            parameters.rules.has_contract_moves,
        )

    @classmethod
    def with_optional(cls, parameters: Parameters, version: int) -> InboundBudget:
        """Return the budget of a block's required and optional receipts together.

        If the rules count actual usage, a call takes only the least gas that it can use. `GasRoom` then checks it during execution.
        """
        rules = parameters.block_rules(version)
        budget = cls.of(parameters)
        budget.call_gas = budget.gas
        budget.credit_gas = rules.credit_gas
        if rules.counts_actual_usage:
            budget.receipt_gas_max = DELIVERY_GAS
            budget.size = parameters.block_bytes_max // 2
            budget.fixed_bytes = ENCODED_FIXED_BYTES
        return budget

    @property
    def credits_max(self) -> int:
        """The number of credits that still fit. No other kind of receipt counts less."""
        return min(INBOUND_PER_BLOCK_MAX, self.gas // self.credit_gas, self.size // self.fixed_bytes)

    @property
    def fits_none(self) -> bool:
        """True if the remaining budget is too small for any receipt."""
        return self.gas < self.credit_gas or self.size < self.fixed_bytes

    def gas_of(self, receipt: CrossShardReceipt) -> int:
        """Return the gas that a receipt counts."""
        if receipt.kind == ReceiptKind.CREDIT:
            return self.credit_gas
        return min(MOVE_GAS, self.receipt_gas_max) if self._is_move(receipt) else counted_gas(receipt, self.receipt_gas_max)

    def take(self, receipt: CrossShardReceipt, *, is_required: bool = False) -> bool:
        """Deduct a receipt's gas and size from the budget. If it neither fits nor `is_required`, deduct nothing and return False."""
        gas = self.gas_of(receipt)
        size = self.fixed_bytes + len(receipt.data)
        call_gas = gas if is_call(receipt) or self._is_move(receipt) else 0
        if (gas > self.gas or call_gas > self.call_gas or size > self.size) and not is_required:
            return False
        self.gas -= gas
        self.call_gas -= call_gas
        self.size -= size
        return True

    def _is_move(self, receipt: CrossShardReceipt) -> bool:
        return receipt.kind == ReceiptKind.MOVE and self.has_moves


class GasCounts(Protocol):
    """The gas of a block that is being executed: see `shard.engine.interface.BlockExecution`."""

    @property
    def gas_used(self) -> int: ...

    @property
    def new_account_gas(self) -> int: ...


class GasRoom:
    """Decides during execution whether a block has the gas for its next optional receipt. Only rules that count actual usage need it."""

    def __init__(self, parameters: Parameters, version: int, execution: GasCounts) -> None:
        """Start with a block that has delivered exactly its required receipts."""
        rules = parameters.block_rules(version)
        self._execution = execution
        self._is_checked = rules.counts_actual_usage
        self._whole = InboundBudget.of(parameters)
        self._whole.credit_gas = rules.credit_gas
        self._exempt_gas = execution.new_account_gas
        """The required receipts' new accounts do not count. Otherwise one source could use up the gas before the others had a turn."""

    def fits(self, receipt: CrossShardReceipt) -> bool:
        """Return whether the next receipt may use all its gas."""
        counted = self._execution.gas_used + self._execution.new_account_gas - self._exempt_gas
        return not self._is_checked or counted + self._whole.gas_of(receipt) <= self._whole.gas


def required_count(receipts: Sequence[CrossShardReceipt], parameters: Parameters) -> int:
    """Return how many of a block's receipts are required, if they are in a valid order. The first optional one never fits their budget."""
    budget = InboundBudget.of(parameters)
    return next((index for index, receipt in enumerate(receipts) if not budget.take(receipt)), len(receipts))


def deliveries_max(parameters: Parameters, version: int) -> int:
    """Return the largest number of receipts that one block can deliver."""
    return max(InboundBudget.of(parameters).credits_max, InboundBudget.with_optional(parameters, version).credits_max)


def delivered_bytes_max(parameters: Parameters, version: int) -> int:
    """Return the largest size of one block's receipts, if each counts `RECEIPT_FIXED_BYTES` plus its data."""
    budget = InboundBudget.with_optional(parameters, version)
    return max(parameters.inbound_bytes_max, budget.size + budget.credits_max * (RECEIPT_FIXED_BYTES - budget.fixed_bytes))
