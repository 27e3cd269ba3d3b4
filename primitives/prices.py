"""The gas prices and size limits of each hard fork (docs/reference/protocol/amsterdam.md). Both engines read them from here."""

from __future__ import annotations

from dataclasses import dataclass, replace

_STATE_BYTE_GAS = 1530
_STATE_GAS_FACTOR = 8
"""No instruction and no byte of data or code costs this many times its price under Osaka."""


@dataclass(frozen=True, slots=True, eq=False)
class Prices:
    """The prices in gas, the limits and the behaviour that a message runs under. The defaults are Prague's."""

    logs_transfers: bool = False
    """True if a transfer of coins to another account emits a log (EIP-7708)."""
    keeps_destroyed_balance: bool = False
    """True if SELFDESTRUCT burns no coins (EIP-8246)."""
    creates_over_storage: bool = False
    """True if a creation deletes the storage of an account without code or nonce. Otherwise that is a collision (EIP-7610)."""
    code_bytes_max: int = 24_576
    init_code_bytes_max: int = 49_152

    # The parts of a transaction's intrinsic gas. A creation also pays `create` and `init_code_word`.
    transaction: int = 21_000
    recipient: int = 0
    """For a call to another account than the sender."""
    transaction_value: int = 0
    """For such a call with value."""
    zero_byte: int = 4
    nonzero_byte: int = 16
    floor_zero_byte: int = 10
    floor_nonzero_byte: int = 40
    listed_address: int = 2400
    listed_slot: int = 1900
    listed_byte: int = 0
    """For each byte of the access list's addresses and slots. It also counts towards the floor."""
    authorization: int = 25_000
    authority_write: int = 0
    """For the first change of an account by an authorization. It is charged when the transaction runs."""

    # The prices of instructions that depend on operands or state.
    warm_access: int = 100
    cold_account: int = 2600
    cold_slot: int = 2100
    code_read: int = 0
    """For EXTCODESIZE and EXTCODECOPY, besides the access to the account."""
    store_new: int = 20_000
    """For the first change of a warm slot that was zero."""
    store_again: int = 2900
    """For the first change of a warm slot that was not zero."""
    store_cold: int = 2100
    """Added to the price of SSTORE if the slot is cold."""
    store_reserve: int = 2301
    """Gas that must be left when SSTORE starts, however little it costs."""
    clear_refund: int = 4800
    call_value: int = 9000
    call_stipend: int = 2300
    """Gas that the callee of a call with value receives besides the gas that its caller passes."""
    new_account: int = 25_000
    """For a CALL whose value creates an account."""
    new_beneficiary: int = 25_000
    """For a SELFDESTRUCT whose value creates an account."""
    create: int = 32_000
    init_code_word: int = 2
    code_byte: int = 200
    code_word: int = 0
    memory_word: int = 3
    copy_word: int = 3
    hash_word: int = 6
    exponent_byte: int = 50
    log_topic: int = 375
    log_byte: int = 8
    move_hook: int = 100_000
    """Gas that Mover gives to a contract's `onShardMoved`. Its code names Prague's amount."""

    # State gas (EIP-8037).
    has_state_gas: bool = False
    account_state: int = 0
    slot_state: int = 0
    code_byte_state: int = 0
    delegation_state: int = 0

    @property
    def transfer_max(self) -> int:
        """The most gas that a transfer to an account without code costs. That is the price if it creates the account."""
        return self.transaction + self.recipient + self.transaction_value + self.account_state

    def enough_for(self, gas: int) -> int:
        """Return an amount of gas that pays for any code that needs at most `gas` at Osaka's prices."""
        return gas * _STATE_GAS_FACTOR if self.has_state_gas else gas


PRAGUE_PRICES = Prices()
OSAKA_PRICES = PRAGUE_PRICES
AMSTERDAM_DELIVERY_PRICES = replace(
    OSAKA_PRICES,
    logs_transfers=True,
    keeps_destroyed_balance=True,
    creates_over_storage=True,
    code_bytes_max=65_536,
    init_code_bytes_max=131_072,
)
"""Amsterdam's behaviour at Osaka's prices. Deployed contracts have fixed the gas limits of their messages."""
AMSTERDAM_PRICES = replace(
    AMSTERDAM_DELIVERY_PRICES,
    transaction=12_000,
    recipient=3000,
    transaction_value=6000,
    floor_zero_byte=64,
    floor_nonzero_byte=64,
    listed_address=2900,
    listed_slot=2000,
    listed_byte=64,
    authorization=7816,
    authority_write=9000,
    cold_account=3000,
    code_read=100,
    store_new=10_100,
    store_again=10_100,
    store_cold=2000,
    clear_refund=11_616,
    call_value=11_300,
    new_account=0,
    new_beneficiary=9000,
    create=12_000,
    code_byte=0,
    code_word=6,
    move_hook=_STATE_GAS_FACTOR * PRAGUE_PRICES.move_hook,
    has_state_gas=True,
    account_state=120 * _STATE_BYTE_GAS,
    slot_state=64 * _STATE_BYTE_GAS,
    code_byte_state=_STATE_BYTE_GAS,
    delegation_state=23 * _STATE_BYTE_GAS,
)
