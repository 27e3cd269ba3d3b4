"""Adds up the gas of an outcome by shard, and works out from the receipts who has paid and who was refunded."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence

from node.rpc.methods.shard.outcome_reads import Mined
from node.rpc.params.forms import data
from primitives.api.forms import Quantity
from primitives.api.outcomes import Payer, ShardCost
from primitives.callbacks import callback_gas_in
from primitives.receipts import CALL_KINDS, ReceiptKind
from shard.contracts import OUTBOX
from shard.prices import FEE_FACTOR
from shard.transactions import read_transaction
from shard.views import OutgoingReceipt, small


def costs_by_shard(executions: Iterable[Mined]) -> list[ShardCost]:
    """Return the gas and its price for each shard that has run one of these transactions and deliveries."""
    gas = Counter[int]()
    wei = Counter[int]()
    for each in executions:
        gas[each.shard] += each.receipt.gas_used
        wei[each.shard] += each.cost
    return [ShardCost(shard=Quantity(shard), gas_used=Quantity(gas[shard]), cost=Quantity(wei[shard])) for shard in sorted(gas)]


def payers_of(origin: Mined, messages: Sequence[OutgoingReceipt], deliveries: Mapping[bytes, Mined]) -> list[Payer]:
    """Return what each account has paid and was refunded. `messages` lists parents first, and `deliveries` has those known, by id."""
    books = _Books()
    books.add_transaction(origin)
    for message in messages:
        if (delivery := deliveries.get(message.id)) is not None:
            books.add_delivery(message, delivery)
    accounts = dict.fromkeys([origin.receipt.transaction.sender, *+books.paid, *+books.refunded])
    return [Payer(account=data(each), paid=Quantity(books.paid[each]), refunded=Quantity(books.refunded[each])) for each in accounts]


class _Books:
    """Mirrors the payments of outbox.vy and of `shard.engine.reference.delivery`."""

    def __init__(self) -> None:
        self.paid = Counter[bytes]()
        self.refunded = Counter[bytes]()
        self._escrows: dict[bytes, int] = {}
        """The wei that Outbox holds for the callback of each call, by the call's id."""

    def add_transaction(self, origin: Mined) -> None:
        transaction = origin.receipt.transaction
        value = read_transaction(transaction.raw).value if origin.receipt.status else 0
        self.paid[transaction.sender] += origin.cost + value
        self._add_sent(origin, value)

    def add_delivery(self, message: OutgoingReceipt, delivery: Mined) -> None:
        amount = small(message.amount)
        if message.kind == ReceiptKind.CREDIT and message.sender == OUTBOX:
            self.refunded[message.to] += amount
        elif message.kind == ReceiptKind.RESULT:
            # A result's parent is its call.
            self.refunded[message.refund_to] += amount + max(0, self._escrows.get(message.transaction_hash, 0) - delivery.cost)
        elif message.kind == ReceiptKind.CALL_REFUND_THERE and delivery.receipt.status:
            self.refunded[message.refund_to] += max(0, small(message.fee) - delivery.cost)
        self._add_sent(delivery, amount if message.kind in CALL_KINDS else 0)

    def _add_sent(self, execution: Mined, value: int) -> None:
        """Charge the senders of an execution's messages for what its `value`, which has been paid already, does not cover."""
        transaction = execution.receipt.transaction
        alias = transaction.sender if execution.is_delivery else None
        for message in execution.sent:
            # These only carry coins back to their owner, or along with a contract that moves.
            if message.sender in (OUTBOX, alias) or message.kind == ReceiptKind.MOVE:
                continue
            attached = small(message.amount) + small(message.fee)
            if message.kind == ReceiptKind.CALL_WITH_CALLBACK:
                self._escrows[message.id] = callback_gas_in(message.data) * FEE_FACTOR * small(transaction.base_fee)
                attached += self._escrows[message.id]
            covered = min(value, attached)
            value -= covered
            self.paid[message.sender] += attached - covered
