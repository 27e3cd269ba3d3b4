"""Hash tables of the accounts and slots that a message has named, and requests to the host for their contents.

Contracts choose the keys. A secret seed keeps them from choosing keys that collide. It affects only speed.
"""

from __future__ import annotations

from shard.engine.native.machine import layout
from shard.engine.native.machine.journal import access_price
from shard.engine.native.machine.layout import REGISTERS
from shard.engine.native.machine.records import Account, Change, Slot
from shard.engine.native.machine.steps import Step
from shard.engine.native.subset import BYTES, INTS, Word, clear, inline, never_inline

ADDRESS_MASK = Word(2**160 - 1)
INSTRUCTION_ENTRIES_MAX = 4
"""Most entries that one instruction adds to any table of the native interpreter, or to its journal."""


@inline
def ask(request: Step, subject: int) -> Step:
    """Prepare a request to the host. An instruction asks for what it lacks before it has any effect, so that it can be repeated."""
    REGISTERS.subject = subject
    return request


@inline
def lacks_code(account: Account) -> bool:
    """Return whether the host must be asked for an account's code and storage."""
    return account.code_epoch != REGISTERS.epoch


@inline
def lacks_balance(account: Account) -> bool:
    """Return whether the host must be asked for an account's balance and code hash."""
    return account.balance_epoch != REGISTERS.epoch


@inline
def is_full() -> bool:
    """Return whether the next instruction might overflow a table or the journal."""
    return (
        REGISTERS.accounts_end > layout.ACCOUNTS_END - INSTRUCTION_ENTRIES_MAX * Account.SIZE
        or REGISTERS.slots_end > layout.SLOTS_END - INSTRUCTION_ENTRIES_MAX * Slot.SIZE
        or REGISTERS.journal_end > layout.JOURNAL_END - INSTRUCTION_ENTRIES_MAX * Change.SIZE
    )


@never_inline
def find_account(word: Word) -> Account:
    """Return the entry of the address in a word's lowest 20 bytes. Add it if it is new."""
    address = word & ADDRESS_MASK
    bucket = layout.ACCOUNT_BUCKETS + 8 * int((address * REGISTERS.hash_seed) >> (256 - layout.ACCOUNT_BUCKET_BITS))
    account = Account(INTS[bucket])
    while account.at:
        if account.address == address:
            return account
        account = account.next
    account = Account(REGISTERS.accounts_end)
    REGISTERS.accounts_end += Account.SIZE
    clear(account.at, Account.SIZE)
    account.address = address
    account.is_warm = address < layout.PRECOMPILE_ADDRESS_END and BYTES[layout.WARM_PRECOMPILES + int(address)] == 1
    account.bucket = bucket
    account.next = Account(INTS[bucket])
    INTS[bucket] = account.at
    return account


def find_accessed_account(word: Word, gas: int) -> Account:
    """Return an account's entry for an instruction that has `gas` to pay for the access, and mark it as accessed.

    If that is too little for a new account, its entry serves only to read the price. Otherwise failing frames could fill the table cheaply.
    The entry stays if the host needs it to report the access.
    """
    end = REGISTERS.accounts_end
    account = find_account(word)
    if layout.START.reports_accesses:
        here = REGISTERS.frame.here
        account.accessor = Account(0) if account.is_accessed and account.accessor.at != here.at else here
        account.is_accessed = True
        # Before Amsterdam, the reference engine lists an account before it charges for the access.
        if not layout.PRICES.has_state_gas or gas >= access_price(account):
            account.is_listed = True
    elif account.at == end and not account.is_warm and gas < layout.PRICES.cold_account:
        INTS[account.bucket] = account.next.at
        REGISTERS.accounts_end = end
    return account


@inline
def _slot_bucket(owner: int, key: Word) -> int:
    seed = REGISTERS.hash_seed
    return layout.SLOT_BUCKETS + 8 * int(((key + seed * owner) * seed) >> (256 - layout.SLOT_BUCKET_BITS))


@never_inline
def look_up_slot(owner: int, key: Word) -> Slot:
    """Return the entry of a slot. Its address is 0 if there is none."""
    slot = Slot(INTS[_slot_bucket(owner, key)])
    while slot.at:
        if slot.owner == owner and slot.key == key:
            break
        slot = slot.next
    return slot


@never_inline
def find_slot(owner: int, key: Word) -> Slot:
    """Return the entry of a slot. Add it with the value zero if it is new."""
    slot = look_up_slot(owner, key)
    if slot.at:
        return slot
    bucket = _slot_bucket(owner, key)
    slot = Slot(REGISTERS.slots_end)
    REGISTERS.slots_end += Slot.SIZE
    clear(slot.at, Slot.SIZE)
    slot.key = key
    slot.owner = owner
    slot.bucket = bucket
    slot.next = Slot(INTS[bucket])
    INTS[bucket] = slot.at
    return slot


def clear_tables() -> None:
    """Forget the accounts and slots of the previous message."""
    account = Account(layout.ACCOUNTS)
    while account.at < REGISTERS.accounts_end:
        INTS[account.bucket] = 0
        account = Account(account.at + Account.SIZE)
    REGISTERS.accounts_end = layout.ACCOUNTS
    slot = Slot(layout.SLOTS)
    while slot.at < REGISTERS.slots_end:
        INTS[slot.bucket] = 0
        slot = Slot(slot.at + Slot.SIZE)
    REGISTERS.slots_end = layout.SLOTS
