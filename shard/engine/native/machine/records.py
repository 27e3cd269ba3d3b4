"""The interpreter's data structures. Fields that the host writes come first, because it writes a record from its start."""

from __future__ import annotations

from shard.engine.native.subset import Address, BigWord, Record, Word


class Registers(Record):
    """The state of the message as a whole."""

    # The results that the host reads when the message has ended.
    ending: int
    gas_left: int
    spare_gas: int
    refund: int
    returned_size: int
    logs_end: int
    pairs_end: int
    trace_end: int
    memory_peak: int
    """The highest address of memory that any frame has used."""
    failed_calls: int
    out_of_gas_depth: int
    """Depth of the last finished inner frame if it ran out of gas, or reverted without data after its own call did. Else 0."""
    reservoir: int
    """Gas that can only pay for state (EIP-8037)."""
    spilled_gas: int
    outbox_refusals: int
    """Number of Outbox's own frames that have reverted with `OutboxFull()`."""

    frame: Frame
    subject: int
    """The subject of the current request, usually the address of a record."""
    asking_step: int
    epoch: int
    """The host raises this number whenever it changes an account, except by a touch. Reports of earlier epochs are out of date."""
    host_changes: int
    """Number of the host's changes that are not undone."""
    pause_gas: int
    """Execution pauses when all frames together have less gas than this."""
    accounts_end: int
    slots_end: int
    journal_end: int
    hash_seed: Word
    quotient: Word
    """The quotient of the last division."""


class Start(Record):
    """The inputs of a message, besides its first frame. The warm addresses and then the transient words are listed in `RETURNED`."""

    origin: Address
    gas_price: BigWord
    is_traced: bool
    out_of_gas_depth: int
    warm_count: int
    transient_count: int
    reservoir: int
    transfers_value: bool
    """True if the sender has paid the first frame's value. The value of a delivery is minted."""
    reports_accesses: bool
    """True if the host reads the accessed accounts and slots when the message has ended."""
    reports_block_reads: bool
    """True if the host wants a request when a contract first reads a value that differs between blocks."""


class Block(Record):
    """The values that the block gives to contracts."""

    coinbase: BigWord
    timestamp: BigWord
    number: BigWord
    prevrandao: BigWord
    gas_limit: BigWord
    chain_id: BigWord
    base_fee: BigWord
    blob_base_fee: BigWord
    slot_number: BigWord


class PriceTable(Record):
    """The message's prices and limits. `primitives.prices.Prices` explains the fields."""

    warm_access: int
    cold_account: int
    cold_slot: int
    code_read: int
    store_new: int
    store_again: int
    store_cold: int
    store_reserve: int
    clear_refund: int
    call_value: int
    call_stipend: int
    new_account: int
    new_beneficiary: int
    create: int
    init_code_word: int
    code_byte: int
    code_word: int
    memory_word: int
    copy_word: int
    hash_word: int
    exponent_byte: int
    log_topic: int
    log_byte: int
    move_hook: int
    account_state: int
    slot_state: int
    code_byte_state: int
    code_bytes_max: int
    init_code_bytes_max: int
    has_state_gas: bool
    logs_transfers: bool


class Rule(Record):
    """The checks and the fixed price that the main loop applies before it runs an opcode."""

    action: int
    """The opcode whose implementation runs: the first of a family such as DUP1 to DUP16, or INVALID if the fork lacks the opcode."""
    gas: int
    height_min: int
    """The fewest bytes that the stack must hold."""
    height_max: int


class Code(Record):
    """The header of a contract's code. The code follows, then zeros, and then one bit per byte that marks the jump destinations."""

    size: int
    is_analysed: bool


class Frame(Record):
    """A call or creation that is running."""

    kind: int
    """The opcode that opened the frame. It is CALL for the outermost one."""
    sender: Address
    address: Address
    """The account on whose storage the frame runs."""
    code_address: Address
    value: BigWord
    data: int
    data_size: int
    gas: int
    is_static: bool
    is_delegated: bool
    """True if the code comes from an EIP-7702 delegate."""
    code: Code

    salt: BigWord
    here: Account
    owner: Account
    """The account that has the code. Only a call sets it."""
    depth: int
    opcode: int
    """The instruction at which the main loop has stopped."""
    pc: int
    """The address of the next instruction in the arena."""
    bottom: int
    top: int
    """The address of the stack's top item. The stack is empty if it equals `bottom`."""
    memory: int
    memory_size: int
    output: int
    """Where in its memory the frame wants the output of its current call."""
    output_size: int

    start_gas: int
    stipend: int
    held_gas: int
    """The gas that the frame's callers have kept."""
    spare_gas: int
    """How much less gas would have sufficed for the frame's stores and calls so far."""
    gas_of_calls: int
    spilled_gas: int
    """State gas that the frame and its successful callees have paid from `gas`, because the reservoir was empty."""
    account_gas: int
    """State gas that the caller has paid because this frame creates an account."""

    # What to go back to if the frame fails.
    journal_end: int
    logs_end: int
    refund: int
    host_changes: int
    reservoir: int


class Account(Record):
    """An account that the message has named. The host fills in its code size, code and balance separately, on request."""

    size_epoch: int
    code_size: int
    code_epoch: int
    code: Code
    storage: Storage
    is_precompile: bool
    balance_epoch: int
    balance: BigWord
    code_hash: BigWord
    """Zero if the account is empty (EIP-161)."""

    touch_epoch: int
    """The epoch in which the host last noted a call's touch of the account (EIP-161). Undoing that touch ends the epoch."""
    has_shortcut: bool
    """True if the host need not see further calls that run the account's code, provided it has none or is the identity precompile."""

    address: Address
    is_warm: bool
    is_accessed: bool
    """True once an instruction has needed the account's warmth, even if it could not pay. A prestate trace shows such accounts."""
    is_listed: bool
    """True if the account belongs in an access list. Like `is_accessed`, it stays true when a frame fails."""
    accessor: Account
    """The account whose instructions have accessed this one. Its address is 0 if there are several, or if one is SELFDESTRUCT."""
    block_reads: int
    """A bit for each value of the block that the account has read, and for a read of its balance, once the host knows of it."""
    bucket: int
    next: Account


class Storage(Record):
    """Stands for one of the host's storage caches. An account gets a new one when its storage is deleted or replaced."""

    last_changed: Slot


class Slot(Record):
    """A storage word, a transient word or a block hash that the message has named."""

    value: BigWord
    original: BigWord
    is_warm: bool
    is_read: bool

    key: BigWord
    owner: int
    """The address of a `Storage`, of an `Account` for a transient word, or of the `Block` for a block hash."""
    is_accessed: bool
    """True once an instruction has needed the slot's warmth. Access lists and traces of the state show such slots."""
    next_changed: Slot
    is_changed: bool
    """It stays true when the change is undone, as in the reference engine. The price of a contract's move depends on that."""
    last_change: int
    """The address of the journal's latest entry for the value, or 0 if that is undone."""
    bucket: int
    next: Slot


class Change(Record):
    """An entry of the journal."""

    kind: int
    subject: int
    old_value: Word


class LogEntry(Record):
    """The header of a log. Its topics and its data follow."""

    address: Address
    topic_count: int
    data_size: int


class Pair(Record):
    """The calls from one contract to another, and the gas that the callee's own code has used."""

    caller: Address
    callee: Address
    count: int
    gas: int


class Event(Record):
    """An entry of a call trace. Its data follows."""

    kind: int
    """The opcode that opens a frame, SELFDESTRUCT, LOG0 for any log, or RETURN for the end of a frame."""
    sender: Address
    to: Address
    value: BigWord
    gas: int
    """The gas of a frame that opens, or the gas used by one that ends."""
    ending: int
    """The way in which a frame ended. An opening has one only if its call lacked the balance, and so never started."""
    data_size: int
