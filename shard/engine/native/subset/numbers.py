"""The unsigned integer types of the subset. Their arithmetic wraps around.

The subset also has `bool` and `int`. An `int` is compiled to 64 signed bits, so code must keep it in that range.
"""

from __future__ import annotations

from typing import ClassVar, Self


class Unsigned:
    """An integer modulo 2**BITS. A second operand has the same type, or is an `int`, which is converted first."""

    __slots__ = ("_value",)
    BITS: ClassVar[int]

    def __init__(self, value: int | Unsigned) -> None:
        """Convert a number, keeping its lowest bits. A negative `int` is taken in two's complement."""
        number = value._value if isinstance(value, Unsigned) else value
        self._value: int = number % (1 << self.BITS)

    def _operand(self, other: Self | int) -> int:
        return type(self)(other)._value

    def __int__(self) -> int:
        """Return the lowest 63 bits, which always fit in an `int`."""
        return self._value % (1 << 63)

    def __bool__(self) -> bool:
        return bool(self._value)

    def bit_length(self) -> int:
        return self._value.bit_length()

    def __add__(self, other: Self | int) -> Self:
        return type(self)(self._value + self._operand(other))

    def __sub__(self, other: Self | int) -> Self:
        return type(self)(self._value - self._operand(other))

    def __mul__(self, other: Self | int) -> Self:
        return type(self)(self._value * self._operand(other))

    def __and__(self, other: Self | int) -> Self:
        return type(self)(self._value & self._operand(other))

    def __or__(self, other: Self | int) -> Self:
        return type(self)(self._value | self._operand(other))

    def __xor__(self, other: Self | int) -> Self:
        return type(self)(self._value ^ self._operand(other))

    def __lshift__(self, count: int) -> Self:
        """Shift left by `count` modulo the width."""
        return type(self)(self._value << count % self.BITS)

    def __rshift__(self, count: int) -> Self:
        """Shift right by `count` modulo the width."""
        return type(self)(self._value >> count % self.BITS)

    def __neg__(self) -> Self:
        return type(self)(-self._value)

    def __invert__(self) -> Self:
        return type(self)(~self._value)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Unsigned | int) and self._value == type(self)(other)._value

    def __hash__(self) -> int:
        return hash(self._value)

    def __lt__(self, other: Self | int) -> bool:
        return self._value < self._operand(other)

    def __le__(self, other: Self | int) -> bool:
        return self._value <= self._operand(other)

    def __gt__(self, other: Self | int) -> bool:
        return self._value > self._operand(other)

    def __ge__(self, other: Self | int) -> bool:
        return self._value >= self._operand(other)

    def __repr__(self) -> str:
        return f"{type(self).__name__}({self._value:#x})"

    def exact(self) -> int:
        """Return the whole value. This is for ordinary Python, and not part of the subset."""
        return self._value


class Limb(Unsigned):
    """A 64-bit integer. It is the only unsigned type that processors can divide."""

    __slots__ = ()
    BITS = 64

    def __floordiv__(self, other: Self | int) -> Self:
        """Divide, rounding down. Division by zero gives zero."""
        divisor = self._operand(other)
        return type(self)(self._value // divisor if divisor else 0)


class Word(Unsigned):
    """A 256-bit integer, as on the EVM's stack."""

    __slots__ = ()
    BITS = 256


class Wide(Unsigned):
    """A 512-bit integer, which holds the product of two words."""

    __slots__ = ()
    BITS = 512
