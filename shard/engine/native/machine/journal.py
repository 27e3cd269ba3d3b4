"""Changes that a failing frame must undo: slot values, and the warmth of accounts and slots (EIP-2929).

Balances, nonces and code change in the host, which has its own undo log.
"""

from __future__ import annotations

from shard.engine.native.machine.layout import PRICES, REGISTERS
from shard.engine.native.machine.records import Account, Change, Slot
from shard.engine.native.subset import Word, inline

_WARM_ACCOUNT = 0
_WARM_SLOT = 1
_SLOT_VALUE = 2


@inline
def _add_change(kind: int, subject: int) -> Change:
    change = Change(REGISTERS.journal_end)
    REGISTERS.journal_end += Change.SIZE
    change.kind = kind
    change.subject = subject
    return change


@inline
def access_price(account: Account) -> int:
    """Return the price of accessing an account now."""
    return PRICES.warm_access if account.is_warm else PRICES.cold_account


def warm_account(account: Account) -> None:
    """Mark an account as accessed."""
    if not account.is_warm:
        account.is_warm = True
        _add_change(_WARM_ACCOUNT, account.at)


def warm_slot(slot: Slot) -> None:
    """Mark a slot as accessed."""
    if not slot.is_warm:
        slot.is_warm = True
        _add_change(_WARM_SLOT, slot.at)


def set_slot(slot: Slot, value: Word) -> None:
    """Change a storage word or a transient word. One entry per frame suffices to undo it, so a loop of stores cannot fill the journal."""
    if slot.last_change < REGISTERS.frame.journal_end:
        change = _add_change(_SLOT_VALUE, slot.at)
        change.old_value = slot.value
        slot.last_change = change.at
    slot.value = value


def undo(journal_end: int) -> None:
    """Undo the changes since the journal ended at `journal_end`."""
    while REGISTERS.journal_end > journal_end:
        REGISTERS.journal_end -= Change.SIZE
        change = Change(REGISTERS.journal_end)
        if change.kind == _WARM_ACCOUNT:
            Account(change.subject).is_warm = False
        elif change.kind == _WARM_SLOT:
            Slot(change.subject).is_warm = False
        else:
            Slot(change.subject).value = change.old_value
            Slot(change.subject).last_change = 0
