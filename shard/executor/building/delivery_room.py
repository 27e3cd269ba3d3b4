"""The gas that a leader gives to optional deliveries. It may be less than the rules allow, so validators never check it."""

from __future__ import annotations

from collections.abc import Sequence

from primitives.parameters import Parameters
from primitives.receipts import CrossShardReceipt, ReceiptKind
from shard.engine.interface import BlockExecution
from shard.inbound_budget import GasRoom, InboundBudget, is_call


def delivery_share(parameters: Parameters, gas_limit: int) -> int:
    """Return the gas for deliveries in a block with this gas limit. It follows a limit that a developer has lowered."""
    return min(gas_limit, parameters.gas_limit) * parameters.inbound_gas_share_percent // 100


class DeliveryRoom:
    """Decides whether a leader takes the next optional receipt.

    A receipt that never fits still arrives, because each block must deliver the first waiting one.
    """

    def __init__(
        self,
        parameters: Parameters,
        version: int,
        execution: BlockExecution,
        required: Sequence[CrossShardReceipt],
        gas_limit: int,
        call_gas_limit: int | None,
    ) -> None:
        """Start with a block that has delivered exactly `required`. Calls and callbacks get about `call_gas_limit`, if that is given."""
        self._execution = execution
        self._rules = GasRoom(parameters, version, execution)
        self._budget = InboundBudget.of(parameters)
        self._budget.credit_gas = parameters.block_rules(version).credit_gas
        self._lowered_share = delivery_share(parameters, gas_limit) if gas_limit < parameters.gas_limit else None
        self._call_gas_limit = call_gas_limit
        self._calls = 0
        self._credits = 0
        for receipt in required:
            self.count(receipt)

    def count(self, receipt: CrossShardReceipt) -> None:
        """Note that the block has delivered a receipt."""
        if receipt.kind == ReceiptKind.CREDIT:
            self._credits += 1
        else:
            self._calls += 1

    def fits(self, receipt: CrossShardReceipt) -> bool:
        """Return whether the block has the gas for this receipt."""
        if self._lowered_share is not None and self._execution.gas_used + self._budget.gas_of(receipt) > self._lowered_share:
            return False
        if self._call_gas_limit is not None and is_call(receipt):
            # The next call is expected to use the mean gas of the earlier ones. Its reserved gas may be far more.
            used = self._execution.gas_used - self._credits * self._budget.credit_gas
            if used + used // max(1, self._calls) > self._call_gas_limit:
                return False
        return self._rules.fits(receipt)
