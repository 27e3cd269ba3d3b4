"""The expected outcome of each delivery in `receipt_world`. It restates the rules, and shares no code with the engines."""

from collections import Counter
from fractions import Fraction
from typing import NamedTuple

from primitives.callbacks import call_data_of
from primitives.receipts import ReceiptKind, alias_of
from shard import system
from shard.engine.reference.messages import FEE_TOO_LOW
from shard.views import small

PLAIN = b"\x77" * 20
"""An address without code."""
PAYING, DEBTOR, TRIGGERING, DELEGATING, REGRETTING, RETRYING, DESTRUCTING, CREATING = (bytes([0x90 + i]) * 20 for i in range(8))
_PAY_ALIAS = "5f5f5f5f34325af150"
_TRIGGER = f"5f5f5f5f3473{DEBTOR.hex()}5af1"


class Payer(NamedTuple):
    """A callee that passes its call value on to the caller's alias."""

    code: bytes
    change: Fraction | int = 0
    """The part that a successful call pays by a CALL from the callee's own address."""
    other: int = 0
    """The part that it pays in any other way."""


def _checked(code: str) -> bytes:
    """Return code that fails unless the last instruction of `code` has succeeded."""
    return bytes.fromhex(f"{code}60{len(code) // 2 + 4:02x}57fe5b")


PAYERS = {
    PAYING: Payer(bytes.fromhex("5f5f5f5f3460029004335af100"), change=Fraction(1, 2)),
    DEBTOR: Payer(bytes.fromhex(_PAY_ALIAS), change=1),
    TRIGGERING: Payer(_checked(_TRIGGER), other=1),
    DELEGATING: Payer(_checked(f"5f5f5f5f73{DEBTOR.hex()}5af4"), change=1),
    REGRETTING: Payer(bytes.fromhex(f"{_PAY_ALIAS}5f5ffd")),
    # It pays from its own address in a frame that reverts, and then lets the debtor pay.
    RETRYING: Payer(_checked(f"5f5f5f5f73{REGRETTING.hex()}5af450{_TRIGGER}"), other=1),
    DESTRUCTING: Payer(bytes.fromhex("32ff"), other=1),
    CREATING: Payer(_checked(f"68{_PAY_ALIAS}5f526009601734f0"), other=1),
}
_NO_PAYER = Payer(b"")


class DeliveryChecks:
    """Checks the deliveries of one block in their order. `balance_before(address)` reads the parent's state."""

    def __init__(self, shard, rules_version, base_fee, balance_before, seen):
        self._shard = shard
        self._is_safe = rules_version >= 5
        self._base_fee = base_fee
        self._balance_before = balance_before
        self._seen = seen
        self._gains = Counter()
        """The wei that each address has got from this block's transfers, less what calls have swept from it."""

    def balance(self, alias):
        """Return the wei that an alias must hold after the deliveries so far."""
        return self._balance_before(alias) + self._gains[alias]

    def check(self, receipt, record):
        if receipt.kind == ReceiptKind.CREDIT:
            self._gains[receipt.to] += receipt.amount
        elif receipt.kind == ReceiptKind.RESULT:
            self._check_price("callbacks", record)
        elif receipt.kind != ReceiptKind.MOVE:
            self._check_call(receipt, record)

    def _check_price(self, name, record):
        error = record.note.error if record.note else ""
        if error == FEE_TOO_LOW:
            assert not self._is_safe, "a rising base fee skips nothing"
            self._seen[f"{name} skipped"] += 1
        elif not error.startswith("not run") and 8 * small(record.effective_gas_price) < self._base_fee:
            assert self._is_safe, "older rules skip what has paid under an eighth of the base fee"
            self._seen[f"underpaid {name} run"] += 1

    def _check_call(self, receipt, record):
        self._check_price("calls", record)
        price = small(record.effective_gas_price)
        if price:
            assert price == min(self._base_fee, receipt.fee // receipt.gas_limit), "a call pays the base fee, or the less that it prepaid"
        if price and receipt.to == PLAIN:
            is_astray = self._is_safe and receipt.amount > 0 and len(call_data_of(receipt)) > 0
            assert record.status == (not is_astray), "only coins with data fail at an address without code"
            self._seen["refunds for missing code"] += is_astray
        alias = alias_of(receipt.source, receipt.sender)
        owned, returned = self._sweep(receipt, alias) if record.status else (0, receipt.amount)
        sent = [each for log in record.logs if (each := system.receipt_of_log(log, self._shard))]
        from_alias = [(each.kind, each.destination, each.to, each.amount) for each in sent if each.sender == alias]
        expected = [(ReceiptKind.CREDIT, receipt.source, receipt.sender, owned)] if owned else []
        assert from_alias == expected, "an alias's coins go to its owner, except the callee's change"
        refund = returned + receipt.fee - price * record.gas_used
        if refund and not (record.status and receipt.kind == ReceiptKind.CALL_REFUND_THERE):
            assert (sent[-1].destination, sent[-1].amount) == (receipt.source, refund), "the refund is the delivery's last message"

    def _sweep(self, receipt, alias):
        """Return the wei that a successful call takes from the alias: for its owner, and for the refund."""
        payer = PAYERS.get(receipt.to, _NO_PAYER)
        held = self.balance(alias)
        self._gains[alias] -= held
        change = int(receipt.amount * payer.change)
        other = receipt.amount * payer.other
        if not self._is_safe:
            return 0, held + other + change
        self._seen["aliases with earlier coins"] += held > 0
        self._seen["aliases paid by others"] += other > 0
        self._seen["aliases paid change"] += change > 0
        return held + other, change
