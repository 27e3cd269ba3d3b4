"""The main loop. It keeps a frame's position, stack and gas in registers, and runs the frequent instructions itself."""

from __future__ import annotations

from primitives.evm.opcodes import Op
from shard.engine.native.machine.arithmetic import calculate
from shard.engine.native.machine.code import first_byte, is_destination
from shard.engine.native.machine.layout import PRICES, PUSH_MASKS, REGISTERS, RULES, SLICE_GAS, WORD_BYTES
from shard.engine.native.machine.records import Frame, Rule
from shard.engine.native.machine.stack import as_offset, offset_operand
from shard.engine.native.machine.steps import Step
from shard.engine.native.subset import BIG_WORDS, BYTES, WORDS, inline, never_inline


@inline
def rule_of(opcode: int) -> Rule:
    """Return the current fork's rule for an opcode."""
    return Rule(RULES + Rule.SIZE * opcode)


@never_inline
def interpret(frame: Frame) -> Step:
    """Run instructions until one cannot start, or needs more than this loop does."""
    pc = frame.pc
    top = frame.top
    gas = frame.gas
    bottom = frame.bottom
    code = frame.code
    pause_gas = max(REGISTERS.pause_gas - frame.held_gas, 0)
    while True:
        opcode = BYTES[pc]
        rule = rule_of(opcode)
        if gas - rule.gas < pause_gas or not rule.height_min <= top - bottom <= rule.height_max:
            _save(frame, opcode, pc, top, gas)
            return _find_obstacle(frame, rule)
        gas -= rule.gas
        pc += 1
        action = rule.action
        below = top - WORD_BYTES
        match action:
            case Op.PUSH0:
                # Every PUSH reads the word that ends with its data.
                size = opcode - Op.PUSH0
                pc += size
                top += WORD_BYTES
                WORDS[top] = BIG_WORDS[pc - WORD_BYTES] & WORDS[PUSH_MASKS + WORD_BYTES * size]
            case Op.DUP1:
                WORDS[top + WORD_BYTES] = WORDS[top - WORD_BYTES * (opcode - Op.DUP1)]
                top += WORD_BYTES
            case Op.SWAP1:
                other = top - WORD_BYTES * (opcode - Op.SWAP1 + 1)
                WORDS[top], WORDS[other] = WORDS[other], WORDS[top]
            case Op.POP:
                top = below
            case Op.JUMPDEST:
                pass
            case Op.JUMP:
                if not is_destination(code, as_offset(WORDS[top])):
                    break
                # The JUMPDEST is paid for and skipped.
                pc = first_byte(code) + int(WORDS[top]) + 1
                gas -= rule_of(Op.JUMPDEST).gas
                top = below
            case Op.JUMPI:
                if WORDS[below]:
                    if not is_destination(code, as_offset(WORDS[top])):
                        break
                    pc = first_byte(code) + int(WORDS[top]) + 1
                    gas -= rule_of(Op.JUMPDEST).gas
                top = below - WORD_BYTES
            case Op.MLOAD:
                if WORDS[top] >= max(frame.memory_size - WORD_BYTES + 1, 0):
                    break
                WORDS[top] = BIG_WORDS[frame.memory + int(WORDS[top])]
            case Op.MSTORE:
                if WORDS[top] >= max(frame.memory_size - WORD_BYTES + 1, 0):
                    break
                BIG_WORDS[frame.memory + int(WORDS[top])] = WORDS[below]
                top = below - WORD_BYTES
            case _:
                new_top = calculate(action, top, below)
                if not new_top:
                    break
                top = new_top
    _save(frame, opcode, pc, top, gas)
    return Step.INSTRUCTION


@inline
def _save(frame: Frame, opcode: int, pc: int, top: int, gas: int) -> None:
    frame.opcode = opcode
    frame.pc = pc
    frame.top = top
    frame.gas = gas


@never_inline
def _find_obstacle(frame: Frame, rule: Rule) -> Step:
    """Return why an instruction cannot start. Calls and traces show the kind of error, so the checks are in py-evm's order."""
    height = frame.top - frame.bottom
    if frame.gas < rule.gas:
        return Step.OUT_OF_GAS
    if height > rule.height_max:
        return Step.STACK_OVERFLOW
    if height >= rule.height_min:
        REGISTERS.pause_gas = frame.held_gas + frame.gas - SLICE_GAS
        return Step.PAUSE
    if frame.is_static and rule.action in (Op.SSTORE, Op.TSTORE, Op.LOG0, Op.CREATE, Op.CREATE2, Op.SELFDESTRUCT):
        return Step.WRITE_PROTECTION
    if rule.action == Op.SSTORE and frame.gas < PRICES.store_reserve:
        return Step.OUT_OF_GAS
    return Step.STACK_UNDERFLOW


def fail_jump(frame: Frame) -> Step:
    """Return the error of a jump to no valid destination. py-evm reports a JUMPDEST inside PUSH data as an invalid instruction."""
    offset = offset_operand(frame, 0)
    is_data = offset < frame.code.size and BYTES[first_byte(frame.code) + offset] == Op.JUMPDEST
    return Step.INVALID_INSTRUCTION if is_data else Step.INVALID_JUMP
