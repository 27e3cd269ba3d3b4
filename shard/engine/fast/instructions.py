"""EVM instructions that are a single Python expression. Translated code inlines them, and the interpreter calls them as functions.

Words are integers in [0, 2**256). In an expression, `{a}` is the top of the stack, and `{b}` and `{c}` are the items below it.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, NamedTuple

WORD_MAX = 2**256 - 1
SIGN = 2**255
STACK_MAX = 1024


class Expression(NamedTuple):
    """An instruction without side effects: its gas cost, its number of operands and its Python expression template."""

    gas: int
    pops: int
    text: str
    is_test: bool = False
    """True if the instruction's Python expression is a boolean. The instruction then pushes 1 or 0."""


def signed(word: int) -> int:
    """Interpret a 256-bit word as a two's complement integer."""
    return word - 2**256 if word & SIGN else word


def signed_divide(a: int, b: int) -> int:
    """Compute SDIV: signed division that rounds towards zero. Division by zero gives 0."""
    if not b:
        return 0
    a = signed(a)
    b = signed(b)
    quotient = abs(a) // abs(b)
    return (quotient if (a < 0) == (b < 0) else -quotient) & WORD_MAX


def signed_modulo(a: int, b: int) -> int:
    """Compute SMOD: the remainder with the sign of the dividend. Modulo zero gives 0."""
    if not b:
        return 0
    a = signed(a)
    b = signed(b)
    rest = abs(a) % abs(b)
    return (-rest if a < 0 else rest) & WORD_MAX


def extend_sign(place: int, word: int) -> int:
    """Compute SIGNEXTEND: extend the sign bit of byte `place` of `word`, where byte 0 is the least significant."""
    if place > 30:
        return word
    sign = 1 << (place * 8 + 7)
    return (word | (2**256 - sign)) if word & sign else word & (sign - 1)


def shift_signed(shift: int, word: int) -> int:
    """Compute SAR, the arithmetic right shift."""
    return (signed(word) >> min(shift, 256)) & WORD_MAX


EXPRESSIONS = {
    0x01: Expression(3, 2, "({a} + {b}) & M"),
    0x02: Expression(5, 2, "({a} * {b}) & M"),
    0x03: Expression(3, 2, "({a} - {b}) & M"),
    0x04: Expression(5, 2, "{a} // {b} if {b} else 0"),
    0x05: Expression(5, 2, "signed_divide({a}, {b})"),
    0x06: Expression(5, 2, "{a} % {b} if {b} else 0"),
    0x07: Expression(5, 2, "signed_modulo({a}, {b})"),
    0x08: Expression(8, 3, "({a} + {b}) % {c} if {c} else 0"),
    0x09: Expression(8, 3, "({a} * {b}) % {c} if {c} else 0"),
    0x0B: Expression(5, 2, "extend_sign({a}, {b})"),
    0x10: Expression(3, 2, "{a} < {b}", True),
    0x11: Expression(3, 2, "{a} > {b}", True),
    0x12: Expression(3, 2, "({a} ^ T) < ({b} ^ T)", True),
    0x13: Expression(3, 2, "({a} ^ T) > ({b} ^ T)", True),
    0x14: Expression(3, 2, "{a} == {b}", True),
    0x15: Expression(3, 1, "not {a}", True),
    0x16: Expression(3, 2, "{a} & {b}"),
    0x17: Expression(3, 2, "{a} | {b}"),
    0x18: Expression(3, 2, "{a} ^ {b}"),
    0x19: Expression(3, 1, "M ^ {a}"),
    0x1A: Expression(3, 2, "({b} >> (8 * (31 - {a}))) & 255 if {a} < 32 else 0"),
    0x1B: Expression(3, 2, "({b} << {a}) & M if {a} < 256 else 0"),
    0x1C: Expression(3, 2, "{b} >> {a} if {a} < 256 else 0"),
    0x1D: Expression(3, 2, "shift_signed({a}, {b})"),
}
"""Gas cost and Python implementation of each arithmetic, comparison and bitwise instruction, by opcode."""
NAMES: dict[str, Any] = {
    "M": WORD_MAX,
    "T": SIGN,
    "from_bytes": int.from_bytes,
    "signed_divide": signed_divide,
    "signed_modulo": signed_modulo,
    "extend_sign": extend_sign,
    "shift_signed": shift_signed,
}
"""Global names available to the Python expressions that implement EVM instructions."""
_ARGUMENTS = {"a": "a", "b": "b", "c": "c"}


def value_of(expression: Expression, **operands: object) -> str:
    """Return the Python source for an EVM instruction's result, by filling variable names or constants into its template."""
    text = expression.text
    if expression.is_test:
        return f"1 if {text.format(**operands)} else 0"
    value, _, condition = text.partition(" if ")
    if condition and isinstance(operands[condition[1]], int):
        # The condition's only operand is a constant, such as a shift distance, so evaluate it now.
        holds = eval(condition.removesuffix(" else 0").format(**operands))
        text = value if holds else "0"
    return text.format(**operands)


def negated(test: str) -> str:
    """Return the negation of a Python condition. Avoid double negation, because Python limits how deeply code can nest."""
    return test[5:-1] if test.startswith("not (") else f"not ({test})"


def _function(expression: Expression) -> Callable[..., int]:
    arguments = ", ".join("abc"[: expression.pops])
    function: Callable[..., int] = eval(f"lambda {arguments}: {value_of(expression, **_ARGUMENTS)}", dict(NAMES))
    return function


FUNCTIONS = {opcode: _function(expression) for opcode, expression in EXPRESSIONS.items()}
"""The arithmetic, comparison and bitwise instructions as functions, by opcode. The first argument is the top of the stack."""
CONTEXT = {
    0x30: (2, "from_bytes(C.here)"),
    0x32: (2, "from_bytes(C.transaction_context.origin)"),
    0x33: (2, "from_bytes(C.msg.sender)"),
    0x34: (2, "C.msg.value"),
    0x36: (2, "len(C.msg.data)"),
    0x38: (2, "len(C.msg.code)"),
    0x3A: (2, "C.transaction_context.gas_price"),
    0x3D: (2, "len(C.return_data)"),
    0x41: (2, "from_bytes(C.state.coinbase)"),
    0x42: (2, "C.state.timestamp"),
    0x43: (2, "C.state.block_number"),
    0x44: (2, "from_bytes(C.state.mix_hash)"),
    0x45: (2, "C.state.gas_limit"),
    0x46: (2, "C.state.execution_context.chain_id"),
    0x47: (5, "C.accounts.get_balance(C.here)"),
    0x48: (2, "C.state.base_fee"),
}
"""Gas cost and Python expression of each environment instruction, such as CALLER, by opcode. `C` stands for the call frame."""
CONTEXT_BITS = {0x30: 160, 0x32: 160, 0x33: 160, 0x36: 64, 0x38: 64, 0x3D: 64, 0x41: 160}
"""Maximum bit length of the result of each environment opcode that pushes an address or a length."""
VARYING = frozenset({0x3D, 0x47})
"""Environment opcodes whose value can change while a frame runs: RETURNDATASIZE and SELFBALANCE."""
CONTEXT_FUNCTIONS: dict[int, Callable[[Any], int]] = {
    opcode: eval(f"lambda C: {text}", dict(NAMES)) for opcode, (_, text) in CONTEXT.items()
}
"""The instructions that read the environment, as functions of the call frame, by opcode."""
