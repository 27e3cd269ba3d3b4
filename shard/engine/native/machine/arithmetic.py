"""The instructions that only compute on the stack."""

from __future__ import annotations

from primitives.evm.opcodes import Op
from shard.engine.native.machine.division import add_modulo, divide, multiply_modulo, remainder
from shard.engine.native.machine.layout import PRICES
from shard.engine.native.machine.records import Frame
from shard.engine.native.machine.stack import operand, replace
from shard.engine.native.machine.steps import Step
from shard.engine.native.subset import BYTES, WORDS, Word, inline, never_inline

_SIGN = Word(1 << 255)


@inline
def calculate(action: int, top: int, below: int) -> int:
    """Run a cheap instruction on the stack items at `top` and `below`. Return the new top, or 0 if `action` is no such instruction."""
    match action:
        case Op.ISZERO:
            WORDS[top] = Word(not WORDS[top])
            return top
        case Op.NOT:
            WORDS[top] = ~WORDS[top]
            return top
        case Op.ADD:
            WORDS[below] = WORDS[top] + WORDS[below]
        case Op.SUB:
            WORDS[below] = WORDS[top] - WORDS[below]
        case Op.MUL:
            WORDS[below] = WORDS[top] * WORDS[below]
        case Op.DIV:
            WORDS[below] = divide(WORDS[top], WORDS[below])
        case Op.MOD:
            WORDS[below] = remainder(WORDS[top], WORDS[below])
        case Op.LT:
            WORDS[below] = Word(WORDS[top] < WORDS[below])
        case Op.GT:
            WORDS[below] = Word(WORDS[top] > WORDS[below])
        case Op.SLT:
            WORDS[below] = Word((WORDS[top] ^ _SIGN) < (WORDS[below] ^ _SIGN))
        case Op.SGT:
            WORDS[below] = Word((WORDS[top] ^ _SIGN) > (WORDS[below] ^ _SIGN))
        case Op.EQ:
            WORDS[below] = Word(WORDS[top] == WORDS[below])
        case Op.AND:
            WORDS[below] = WORDS[top] & WORDS[below]
        case Op.OR:
            WORDS[below] = WORDS[top] | WORDS[below]
        case Op.XOR:
            WORDS[below] = WORDS[top] ^ WORDS[below]
        case Op.BYTE:
            # The stack is little-endian.
            WORDS[below] = Word(BYTES[below + 31 - int(WORDS[top])] if WORDS[top] < 32 else 0)
        case Op.SHL:
            WORDS[below] = WORDS[below] << int(WORDS[top]) if WORDS[top] < 256 else Word(0)
        case Op.SHR:
            WORDS[below] = WORDS[below] >> int(WORDS[top]) if WORDS[top] < 256 else Word(0)
        case _:
            return 0
    return below


@never_inline
def calculate_slowly(frame: Frame) -> Step:
    """Run one of the arithmetic instructions that are too rare or too large for the main loop."""
    first = operand(frame, 0)
    second = operand(frame, 1)
    match frame.opcode:
        case Op.SDIV:
            quotient = divide(_magnitude(first), _magnitude(second))
            return replace(frame, 2, -quotient if (first ^ second) >= _SIGN else quotient)
        case Op.SMOD:
            rest = remainder(_magnitude(first), _magnitude(second))
            return replace(frame, 2, -rest if first >= _SIGN else rest)
        case Op.ADDMOD:
            return replace(frame, 3, add_modulo(first, second, operand(frame, 2)))
        case Op.MULMOD:
            return replace(frame, 3, multiply_modulo(first, second, operand(frame, 2)))
        case Op.EXP:
            frame.gas -= PRICES.exponent_byte * ((second.bit_length() + 7) // 8)
            return Step.OUT_OF_GAS if frame.gas < 0 else replace(frame, 2, _power(first, second))
        case Op.SIGNEXTEND:
            return replace(frame, 2, _extend_sign(second, int(first)) if first < 31 else second)
        case Op.SAR:
            fill = Word(-1) if second >= _SIGN else Word(0)
            return replace(frame, 2, (second ^ fill) >> int(first) ^ fill if first < 256 else fill)
        case Op.CLZ:
            return replace(frame, 1, Word(256 - first.bit_length()))
        case _:
            return Step.INVALID_INSTRUCTION


@inline
def _magnitude(word: Word) -> Word:
    return -word if word >= _SIGN else word


def _extend_sign(word: Word, byte_index: int) -> Word:
    sign = Word(1) << (8 * byte_index + 7)
    return word | -sign if word & sign else word & (sign - 1)


def _power(base: Word, exponent: Word) -> Word:
    result = Word(1)
    while exponent:
        if exponent & 1:
            result *= base
        base *= base
        exponent >>= 1
    return result
