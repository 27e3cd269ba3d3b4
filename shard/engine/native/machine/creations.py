"""The instructions CREATE, CREATE2 and SELFDESTRUCT. They are rare, so the host makes their changes to accounts."""

from __future__ import annotations

from primitives.evm.opcodes import Op
from shard.engine.native.machine.code import first_byte, room_for_code
from shard.engine.native.machine.frames import callee_of, enter_callee, is_creation, passable_gas, refuse
from shard.engine.native.machine.journal import warm_account
from shard.engine.native.machine.layout import DEPTH_MAX, MEMORY_END, PRICES, REGISTERS, RETURNED
from shard.engine.native.machine.logs import log_transfer
from shard.engine.native.machine.memory import use_memory, word_count
from shard.engine.native.machine.records import Account, Code, Frame
from shard.engine.native.machine.stack import drop, offset_operand, operand
from shard.engine.native.machine.state_gas import pay_state_gas
from shard.engine.native.machine.steps import Step
from shard.engine.native.machine.tables import ask, find_account, lacks_balance
from shard.engine.native.machine.trace import trace_opening, trace_self_destruct
from shard.engine.native.subset import BYTES, Word, copy, never_inline

_RESERVED_FIRST_BYTE = 0xEF
"""No new contract's code may start with this byte (EIP-3541)."""


@never_inline
def create(frame: Frame) -> Step:
    """Pay for a creation, and describe it to the host. The host chooses the address, and continues with a `CREATION_` step."""
    if frame.is_static:
        return Step.WRITE_PROTECTION
    has_salt = frame.opcode == Op.CREATE2
    start = offset_operand(frame, 1)
    size = offset_operand(frame, 2)
    word_price = PRICES.init_code_word + (PRICES.hash_word if has_salt else 0)
    failure = use_memory(frame, start, size, PRICES.create + word_price * word_count(size))
    if failure:
        return failure
    # At earlier prices py-evm checks the size last, and so does the host.
    if PRICES.has_state_gas and size > PRICES.init_code_bytes_max:
        return Step.INIT_CODE_TOO_LARGE
    callee = callee_of(frame)
    callee.kind = frame.opcode
    callee.sender = frame.address
    callee.value = operand(frame, 0)
    callee.salt = operand(frame, 3) if has_salt else Word(0)
    callee.data = frame.memory + start
    callee.data_size = size
    drop(frame, 4 if has_salt else 3)
    return refuse(frame) if frame.depth == DEPTH_MAX else ask(Step.BEGIN_CREATION, callee.at)


@never_inline
def run_init_code(frame: Frame, has_collided: bool) -> Step:
    """Open the frame of a creation whose address the host has chosen. A collision loses the gas that the frame would have had."""
    callee = callee_of(frame)
    callee.here = find_account(callee.address)
    warm_account(callee.here)
    # The host has checked that the gas suffices.
    pay_state_gas(frame, callee.account_gas)
    callee.gas = passable_gas(frame)
    frame.gas -= callee.gas
    if has_collided:
        return refuse(frame)
    # The init code lies between the memories of the two frames.
    code = Code(frame.memory + frame.memory_size)
    memory = code.at + room_for_code(callee.data_size)
    if memory > MEMORY_END:
        return Step.LIMIT
    code.size = callee.data_size
    code.is_analysed = False
    copy(first_byte(code), callee.data, code.size)
    callee.code = code
    callee.code_address = callee.address
    callee.stipend = 0
    callee.is_static = False
    callee.is_delegated = False
    enter_callee(frame, memory)
    # The host's last change has set up the new account. It belongs to the new frame.
    callee.host_changes -= 1
    trace_opening(frame, callee, callee.address)
    callee.data_size = 0
    return Step.INTERPRET if log_transfer(frame.address, callee.address, callee.value) else Step.LIMIT


def finish(frame: Frame) -> Step:
    """Continue after a frame's code has ended without an error. The output of init code becomes the contract's code."""
    size = REGISTERS.returned_size
    if not is_creation(frame) or not size:
        return Step.SUCCESS
    if size > PRICES.code_bytes_max:
        return Step.CODE_TOO_LARGE
    if BYTES[RETURNED] == _RESERVED_FIRST_BYTE:
        return Step.RESERVED_CODE
    frame.gas -= PRICES.code_byte * size + PRICES.code_word * word_count(size)
    if frame.gas < 0 or not pay_state_gas(frame, PRICES.code_byte_state * size):
        return Step.OUT_OF_GAS
    return ask(Step.STORE_CODE, frame.at)


@never_inline
def self_destruct(frame: Frame) -> Step:
    """Pay for SELFDESTRUCT, and ask the host to move the balance."""
    if frame.is_static:
        return Step.WRITE_PROTECTION
    beneficiary = find_account(operand(frame, 0))
    beneficiary.accessor = Account(0)
    beneficiary.is_accessed = True
    beneficiary.is_listed = True
    price = 0 if beneficiary.is_warm else PRICES.cold_account
    if price > frame.gas:
        return Step.OUT_OF_GAS
    if lacks_balance(beneficiary):
        return ask(Step.READ_BALANCE, beneficiary.at)
    if lacks_balance(frame.here):
        return ask(Step.READ_BALANCE, frame.here.at)
    is_new = frame.here.balance != 0 and not beneficiary.code_hash
    if is_new:
        price += PRICES.new_beneficiary
    if price > frame.gas:
        return Step.OUT_OF_GAS
    frame.gas -= price
    if is_new and not pay_state_gas(frame, PRICES.account_state):
        return Step.OUT_OF_GAS
    warm_account(beneficiary)
    if not log_transfer(frame.address, beneficiary.address, frame.here.balance):
        return Step.LIMIT
    trace_self_destruct(frame, beneficiary.address)
    REGISTERS.returned_size = 0
    return ask(Step.SELF_DESTRUCT, beneficiary.at)
