"""Translation of arithmetic, comparison and bitwise instructions.

The translator tracks an upper bound for every word. It uses the bounds to omit the 256-bit mask from results that cannot overflow, and
to drop redundant masks and sign extensions from the contract's bytecode.
"""

from __future__ import annotations

from eth.vm import opcode_values as op

from shard.engine.fast.instructions import EXPRESSIONS, FUNCTIONS, SIGN, WORD_MAX, negated, value_of
from shard.engine.fast.translator.emitter import Emitter, Operand

_COMMUTATIVE = frozenset({op.ADD, op.MUL, op.AND, op.OR, op.XOR})
_NEUTRAL_OPERANDS = {op.ADD: 0, op.SUB: 0, op.OR: 0, op.XOR: 0, op.MUL: 1, op.DIV: 1}
"""The right identity of each arithmetic opcode: 0 for ADD because x + 0 = x, 1 for DIV because x / 1 = x, and so on."""


class Arithmetic:
    """Translates the EVM's arithmetic, comparison and bitwise instructions to Python expressions, simplifying them where it can."""

    def __init__(self, emitter: Emitter) -> None:
        self._emitter = emitter
        self._bounds: dict[Operand, int] = {}
        """The largest value that each generated variable can have, where that is known."""
        self._conditions: dict[Operand, str] = {}
        """Maps each generated variable that holds a comparison's result (1 or 0) to the Python source of that comparison."""
        self._sign_bytes: dict[Operand, int] = {}
        """Maps each generated variable that holds a SIGNEXTEND result to the index of its sign byte, to skip redundant extensions."""

    def bound(self, word: Operand) -> int:
        """Return the largest value that `word` can have."""
        return word if isinstance(word, int) else self._bounds.get(word, WORD_MAX)

    def set_bound(self, name: str, bound: int) -> None:
        """Record that the variable `name` is at most `bound`."""
        self._bounds[name] = bound

    def condition(self, word: Operand) -> str:
        """Return a Python condition that holds if `word` is not zero."""
        return self._conditions.get(word) or str(word)

    def apply(self, opcode: int, operands: list[Operand]) -> Operand:
        """Translate an arithmetic, comparison or bitwise opcode, and return its result. The first operand is the top of the stack."""
        if str not in map(type, operands):
            return FUNCTIONS[opcode](*operands)
        expression = EXPRESSIONS[opcode]
        if expression.is_test:
            condition = self._comparison(opcode, operands)
            name = self._bounded(f"1 if {condition} else 0", 1)
            self._conditions[name] = condition
            return name
        result = None
        if opcode == op.MULMOD and isinstance(operands[2], int) and self.bound(operands[0]) * self.bound(operands[1]) < operands[2]:
            # Full-precision multiplication uses the modulus 2**256 - 1, which the product of two small words cannot reach.
            return self.apply(op.MUL, operands[:2])
        if expression.pops == 2:
            a, b = operands
            if opcode in _COMMUTATIVE and isinstance(a, int):
                a, b = b, a
            result = self._shift(opcode, a, b) if isinstance(a, int) else self._combine(opcode, a, b)
        return self._emitter.value(value_of(expression, **dict(zip("abc", operands, strict=False)))) if result is None else result

    def _bounded(self, expression: str, bound: int) -> str:
        """Emit code that stores an expression, wrapped to 256 bits, in a variable. `bound` is the expression's maximum value."""
        name = self._emitter.value(expression if bound <= WORD_MAX else f"({expression}) & M")
        self._bounds[name] = min(bound, WORD_MAX)
        return name

    def _combine(self, opcode: int, a: str, b: Operand) -> Operand | None:
        """Return a simplified translation of a two-operand instruction, such as `a` for `a + 0`. Return None if there is none."""
        if b == _NEUTRAL_OPERANDS.get(opcode):
            return a
        a_max = self.bound(a)
        b_max = self.bound(b)
        if opcode == op.ADD:
            return self._bounded(f"{a} + {b}", a_max + b_max)
        if opcode == op.MUL:
            return self._bounded(f"{a} * {b}", a_max * b_max)
        if opcode == op.AND:
            keeps_all_bits = isinstance(b, int) and a_max <= b and not b & (b + 1)
            return a if keeps_all_bits else self._bounded(f"{a} & {b}", min(a_max, b_max))
        if opcode in (op.OR, op.XOR):
            return self._bounded(f"{a} {'|' if opcode == op.OR else '^'} {b}", (1 << max(a_max, b_max).bit_length()) - 1)
        if opcode == op.DIV and isinstance(b, int) and b:
            return self._bounded(f"{a} // {b}" if b & (b - 1) else f"{a} >> {b.bit_length() - 1}", a_max // b)
        if opcode == op.DIV and isinstance(b, str):
            return self._bounded(f"{a} // {b} if {b} else 0", a_max)
        if opcode == op.SHR and a_max < 256:
            return self._bounded(f"{b} >> {a}", b_max)
        if opcode == op.MOD and isinstance(b, int) and b:
            return self._bounded(f"{a} % {b}", b - 1)
        return None

    def _shift(self, opcode: int, distance: int, word: Operand) -> Operand | None:
        """Translate a shift or sign extension by a constant amount. Return None for other instructions, or if the amount is too large."""
        bound = self.bound(word)
        if opcode == op.SIGNEXTEND and distance < 31:
            sign = 1 << (8 * distance + 7)
            if bound < sign or self._sign_bytes.get(word, 31) <= distance:
                return word
            name = self._emitter.value(f"{word} | {2**256 - sign} if {word} & {sign} else {word} & {sign - 1}")
            self._sign_bytes[name] = distance
            return name
        if opcode not in (op.SHL, op.SHR, op.SAR) or distance >= 256:
            return None
        if opcode == op.SHL:
            return self._bounded(f"{word} << {distance}", bound << distance)
        if opcode == op.SHR or bound < SIGN:
            return self._bounded(f"{word} >> {distance}", bound >> distance)
        high_bits = WORD_MAX ^ (WORD_MAX >> distance)
        return self._emitter.value(f"{word} >> {distance} if {word} < T else {word} >> {distance} | {high_bits}")

    def _comparison(self, opcode: int, operands: list[Operand]) -> str:
        """Return the Python condition under which a comparison instruction pushes 1."""
        if opcode == op.ISZERO:
            return negated(self.condition(operands[0]))
        a, b = operands
        if opcode in (op.SLT, op.SGT):
            return self._signed_less(a, b) if opcode == op.SLT else self._signed_less(b, a)
        return EXPRESSIONS[opcode].text.format(a=a, b=b)

    def _signed_less(self, a: Operand, b: Operand) -> str:
        """Return the Python condition for the signed comparison `a < b`. In the generated code, `T` is 2**255."""
        if self.bound(a) < SIGN and self.bound(b) < SIGN:
            return f"{a} < {b}"
        if b == 0:
            return f"{a} >= T"
        if isinstance(b, int):
            return negated(f"{b} <= {a} < T") if b < SIGN else f"T <= {a} < {b}"
        if isinstance(a, int):
            return f"{a} < {b} < T" if a < SIGN else negated(f"T <= {b} <= {a}")
        return EXPRESSIONS[op.SLT].text.format(a=a, b=b)
