"""The instructions CALL, CALLCODE, DELEGATECALL and STATICCALL."""

from __future__ import annotations

from primitives.evm.opcodes import Op
from shard.engine.native.machine.code import delegate_of, is_delegation
from shard.engine.native.machine.frames import callee_of, enter_callee, passable_gas, refuse
from shard.engine.native.machine.journal import access_price, warm_account
from shard.engine.native.machine.layout import DEPTH_MAX, PRICES, REGISTERS, RETURNED, WORD_BYTES
from shard.engine.native.machine.logs import log_transfer
from shard.engine.native.machine.memory import use_memory, word_count
from shard.engine.native.machine.records import Account, Frame
from shard.engine.native.machine.stack import drop, offset_operand, operand
from shard.engine.native.machine.state_gas import pay_state_gas, refill_state_gas
from shard.engine.native.machine.steps import Step
from shard.engine.native.machine.tables import ask, find_accessed_account, lacks_balance, lacks_code
from shard.engine.native.machine.trace import trace_opening, trace_unfunded
from shard.engine.native.subset import BIG_WORDS, WORDS, Word, copy, inline, never_inline

# `shard.engine.reference.amsterdam.calls` explains these.
_MOVER = 0x5A06
_HOOK_SELECTOR = 0xB557957E
_HOOK_GAS = 100_000
_HOOK_CALL_GAS = 10_000

_IDENTITY_GAS = 15
_IDENTITY_WORD_GAS = 3


@inline
def _first_range(frame: Frame) -> int:
    """Return the stack index of the call's input range. The output range follows it."""
    return 3 if frame.opcode in (Op.CALL, Op.CALLCODE) else 2


@never_inline
def call(frame: Frame) -> Step:
    """Find the call's code and price, asking the host for the accounts that the frame can pay for. Then make the call."""
    ranges = _first_range(frame)
    value = operand(frame, 2) if ranges == 3 else Word(0)
    if value and frame.is_static and frame.opcode == Op.CALL:
        return Step.WRITE_PROTECTION
    if frame.address == _MOVER and not _scale_move_hook(frame):
        return Step.OUT_OF_GAS
    # Extending the memory again costs nothing, so it may come before a request.
    for i in range(2):
        failure = use_memory(frame, offset_operand(frame, ranges + 2 * i), offset_operand(frame, ranges + 2 * i + 1), 0)
        if failure:
            return failure
    target = find_accessed_account(operand(frame, 1), frame.gas)
    price = access_price(target)
    if price > frame.gas:
        return Step.OUT_OF_GAS
    if lacks_code(target):
        return ask(Step.READ_CODE, target.at)
    owner = target
    if is_delegation(target.code):
        owner = find_accessed_account(delegate_of(target.code), frame.gas - price)
        price += PRICES.warm_access if owner.at == target.at else access_price(owner)
        if price > frame.gas:
            return Step.OUT_OF_GAS
        if lacks_code(owner):
            return ask(Step.READ_CODE, owner.at)
    is_new = False
    if value:
        if lacks_balance(frame.here):
            return ask(Step.READ_BALANCE, frame.here.at)
        if lacks_balance(target):
            return ask(Step.READ_BALANCE, target.at)
        price += PRICES.call_value
        is_new = frame.opcode == Op.CALL and not target.code_hash
        if is_new:
            price += PRICES.new_account
    if price > frame.gas:
        return Step.OUT_OF_GAS
    frame.gas -= price
    callee = callee_of(frame)
    callee.account_gas = PRICES.account_state if is_new else 0
    if is_new and not pay_state_gas(frame, callee.account_gas):
        return Step.OUT_OF_GAS
    warm_account(target)
    warm_account(owner)
    return _make_call(frame, target, owner, value)


@never_inline
def _scale_move_hook(frame: Frame) -> bool:
    """Give Mover's call of `onShardMoved` the gas that the current prices need. Return False if the frame lacks that gas."""
    if PRICES.move_hook == _HOOK_GAS or frame.opcode != Op.CALL or operand(frame, 0) != _HOOK_GAS:
        return True
    start = offset_operand(frame, 3)
    if start + WORD_BYTES > frame.memory_size or BIG_WORDS[frame.memory + start] >> 224 != _HOOK_SELECTOR:
        return True
    WORDS[frame.top] = Word(PRICES.move_hook)
    return frame.gas >= PRICES.move_hook * 64 // 63 + _HOOK_CALL_GAS


def _make_call(frame: Frame, target: Account, owner: Account, value: Word) -> Step:
    """Open the callee's frame. `owner` has the code, and `value` is the wei to transfer."""
    ranges = _first_range(frame)
    callee = callee_of(frame)
    passed = int(operand(frame, 0)) if operand(frame, 0) < passable_gas(frame) else passable_gas(frame)
    callee.stipend = PRICES.call_stipend if value else 0
    callee.gas = passed + callee.stipend
    callee.data = frame.memory + offset_operand(frame, ranges)
    callee.data_size = offset_operand(frame, ranges + 1)
    frame.output = offset_operand(frame, ranges + 2)
    frame.output_size = offset_operand(frame, ranges + 3)
    drop(frame, ranges + 4)
    if frame.depth == DEPTH_MAX or (value and frame.here.balance < value):
        trace_unfunded(frame, callee, target.address, value)
        frame.gas += callee.stipend
        refill_state_gas(frame, callee.account_gas)
        return refuse(frame)
    frame.gas -= passed
    callee.kind = frame.opcode
    callee.here = target if frame.opcode in (Op.CALL, Op.STATICCALL) else frame.here
    callee.address = callee.here.address
    callee.sender = frame.sender if frame.opcode == Op.DELEGATECALL else frame.address
    callee.value = frame.value if frame.opcode == Op.DELEGATECALL else value
    callee.owner = owner
    callee.code = owner.code
    callee.code_address = owner.address
    callee.is_delegated = is_delegation(target.code)
    callee.is_static = frame.is_static or frame.opcode == Op.STATICCALL
    enter_callee(frame, frame.memory + frame.memory_size)
    trace_opening(frame, callee, target.address)
    if value and not log_transfer(frame.address, callee.address, value):
        return Step.LIMIT
    if value:
        return ask(Step.BEGIN_CALL, callee.at)
    return _run_without_code(callee) if owner.is_precompile or not owner.code.size else Step.INTERPRET


@never_inline
def _run_without_code(frame: Frame) -> Step:
    """Run a new frame without value whose account has no code, or is a precompile. The host sees at least the first such call."""
    if not frame.owner.has_shortcut or frame.here.touch_epoch != REGISTERS.epoch:
        return ask(Step.BEGIN_CALL, frame.at)
    # A delegation to a precompile runs no code (EIP-7702).
    if frame.owner.is_precompile and not frame.is_delegated:
        frame.gas -= _IDENTITY_GAS + _IDENTITY_WORD_GAS * word_count(frame.data_size)
        if frame.gas < 0:
            return Step.OUT_OF_GAS
        copy(RETURNED, frame.data, frame.data_size)
        REGISTERS.returned_size = frame.data_size
    return Step.RETURN
