"""The instructions that read the frame, the transaction, the block and other accounts."""

from __future__ import annotations

from primitives.evm.opcodes import Op
from shard.engine.native.machine.code import first_byte
from shard.engine.native.machine.journal import access_price, warm_account
from shard.engine.native.machine.layout import BLOCK, BLOCK_HASHES_MAX, PRICES, REGISTERS, START, WORD_BYTES
from shard.engine.native.machine.memory import copy_padded, use_memory, word_count
from shard.engine.native.machine.records import Frame
from shard.engine.native.machine.stack import drop, offset_operand, operand, push, replace
from shard.engine.native.machine.steps import Step
from shard.engine.native.machine.tables import ask, find_accessed_account, find_slot, lacks_balance, lacks_code
from shard.engine.native.subset import BIG_WORDS, Word

_BALANCE_BIT = 1 << (Op.BALANCE & 63)


def push_environment(frame: Frame) -> Step:
    """Run an instruction that has no operands and needs nothing from the host. Any other opcode is invalid here."""
    match frame.opcode:
        case Op.ADDRESS:
            word = frame.address
        case Op.CALLER:
            word = frame.sender
        case Op.CALLVALUE:
            word = frame.value
        case Op.CALLDATASIZE:
            word = Word(frame.data_size)
        case Op.CODESIZE:
            word = Word(frame.code.size)
        case Op.RETURNDATASIZE:
            word = Word(REGISTERS.returned_size)
        case Op.PC:
            word = Word(frame.pc - 1 - first_byte(frame.code))
        case Op.MSIZE:
            word = Word(frame.memory_size)
        case Op.GAS:
            word = Word(frame.gas)
        case Op.ORIGIN:
            word = START.origin
        case Op.GASPRICE:
            word = START.gas_price
        case Op.COINBASE:
            word = BLOCK.coinbase
        case Op.TIMESTAMP:
            word = BLOCK.timestamp
        case Op.NUMBER:
            word = BLOCK.number
        case Op.PREVRANDAO:
            word = BLOCK.prevrandao
        case Op.GASLIMIT:
            word = BLOCK.gas_limit
        case Op.CHAINID:
            word = BLOCK.chain_id
        case Op.BASEFEE:
            word = BLOCK.base_fee
        case Op.SLOTNUM:
            word = BLOCK.slot_number
        case Op.BLOBBASEFEE:
            word = BLOCK.blob_base_fee
        case _:
            return Step.INVALID_INSTRUCTION
    step = push(frame, word)
    if START.reports_block_reads and frame.opcode in (Op.TIMESTAMP, Op.NUMBER, Op.SLOTNUM, Op.PREVRANDAO, Op.BASEFEE, Op.GASPRICE):
        return _report_block_read(frame)
    return step


def _report_block_read(frame: Frame) -> Step:
    """Tell the host of a read, once per message, account and opcode. A request takes as long as hundreds of instructions."""
    bit = 1 << (frame.opcode & 63)
    account = frame.here
    if account.block_reads & bit:
        return Step.INTERPRET
    account.block_reads |= bit
    return ask(Step.NOTE_BLOCK_READ, frame.at)


def load_call_data(frame: Frame) -> Step:
    """Run CALLDATALOAD."""
    offset = offset_operand(frame, 0)
    if offset + WORD_BYTES <= frame.data_size:
        return replace(frame, 1, BIG_WORDS[frame.data + offset])
    copy_padded(frame.top, WORD_BYTES, frame.data, frame.data_size, offset)
    return replace(frame, 1, BIG_WORDS[frame.top])


def read_block_hash(frame: Frame) -> Step:
    """Run BLOCKHASH. It costs too little gas for a request each time, so the host is asked once per block."""
    number = operand(frame, 0)
    if number >= BLOCK.number or BLOCK.number - number > BLOCK_HASHES_MAX:
        return replace(frame, 1, Word(0))
    slot = find_slot(BLOCK.at, number)
    if not slot.is_read:
        return ask(Step.READ_BLOCK_HASH, slot.at)
    return replace(frame, 1, slot.value)


def read_own_balance(frame: Frame) -> Step:
    """Run SELFBALANCE."""
    if lacks_balance(frame.here):
        return ask(Step.READ_BALANCE, frame.here.at)
    return push(frame, frame.here.balance)


def read_account(frame: Frame) -> Step:
    """Run BALANCE, EXTCODEHASH or EXTCODESIZE."""
    account = find_accessed_account(operand(frame, 0), frame.gas)
    price = access_price(account) + (PRICES.code_read if frame.opcode == Op.EXTCODESIZE else 0)
    # An account is read only if the frame can pay for it. On a forked chain, a read is a request to another server.
    if price > frame.gas:
        return Step.OUT_OF_GAS
    if frame.opcode == Op.EXTCODESIZE:
        if account.size_epoch != REGISTERS.epoch:
            return ask(Step.READ_CODE_SIZE, account.at)
        result = Word(account.code_size)
    else:
        if lacks_balance(account):
            return ask(Step.READ_BALANCE, account.at)
        result = account.balance if frame.opcode == Op.BALANCE else account.code_hash
    frame.gas -= price
    warm_account(account)
    step = replace(frame, 1, result)
    if START.reports_block_reads and frame.opcode == Op.BALANCE and not account.block_reads & _BALANCE_BIT:
        account.block_reads |= _BALANCE_BIT
        return ask(Step.NOTE_BALANCE_READ, account.at)
    return step


def copy_other_code(frame: Frame) -> Step:
    """Run EXTCODECOPY."""
    start = offset_operand(frame, 1)
    size = offset_operand(frame, 3)
    price = PRICES.code_read + PRICES.copy_word * word_count(size)
    if not PRICES.has_state_gas:
        # Before Amsterdam, the reference engine accesses the account only after it has charged for the memory and the copy.
        failure = use_memory(frame, start, size, 0)
        if failure:
            return failure
        if price > frame.gas:
            return Step.OUT_OF_GAS
    account = find_accessed_account(operand(frame, 0), frame.gas)
    price += access_price(account)
    if price > frame.gas:
        return Step.OUT_OF_GAS
    if lacks_code(account):
        return ask(Step.READ_CODE, account.at)
    failure = use_memory(frame, start, size, price)
    if failure:
        return failure
    warm_account(account)
    copy_padded(frame.memory + start, size, first_byte(account.code), account.code.size, offset_operand(frame, 2))
    return drop(frame, 4)
