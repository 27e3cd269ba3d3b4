"""The gas that a leader gives to optional deliveries. It may be less than the rules allow, so validators never check it."""

from __future__ import annotations

from collections import Counter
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
        self._sources = max(1, parameters.shard_count - 1)
        self._calls: Counter[int] = Counter()
        self._call_gas: Counter[int] = Counter()
        """The gas that calls and callbacks have used, by source. Only the sum of the required ones is known, so they share it equally."""
        calls = [receipt for receipt in required if receipt.kind != ReceiptKind.CREDIT]
        call_gas = execution.gas_used - (len(required) - len(calls)) * self._budget.credit_gas
        for receipt in calls:
            self.count(receipt, call_gas // len(calls))

    def count(self, receipt: CrossShardReceipt, gas_used: int) -> None:
        """Note that the block has delivered a receipt."""
        if receipt.kind != ReceiptKind.CREDIT:
            self._calls[receipt.source] += 1
            self._call_gas[receipt.source] += gas_used

    def fits(self, receipt: CrossShardReceipt) -> bool:
        """Return whether the block has the gas for this receipt."""
        if self._lowered_share is not None and self._execution.gas_used + self._budget.gas_of(receipt) > self._lowered_share:
            return False
        if self._call_gas_limit is not None and is_call(receipt) and not self._fits_limit(receipt, self._call_gas_limit):
            return False
        return self._rules.fits(receipt)

    def _fits_limit(self, call: CrossShardReceipt, limit: int) -> bool:
        """Return whether a call fits the limit of all calls, or its source's equal share, which no other source can take from it."""
        own = self._call_gas[call.source]
        used = self._call_gas.total()
        # A call is expected to use the mean gas of the earlier ones. Its reserved gas may be far more.
        if self._calls[call.source]:
            expected = own // self._calls[call.source]
        else:
            expected = min(used // max(1, self._calls.total()), self._budget.gas_of(call))
        return used + expected <= limit or own + expected <= limit // self._sources
