"""Computes with words that depend on the clock's drift, which is explained in `shardnet.dev.exploring.clock`."""

from __future__ import annotations

from collections.abc import Mapping

from primitives.evm.opcodes import Op

NOW = "now"
"""Names the drift of the block that is executing. Any other name stands for the drift of an earlier block, which is no larger."""
Slopes = Mapping[object, int]
"""The factor of each drift in a word."""
_WORD = 2**256


class DependsOnTime(BaseException):
    """Raised when the proof fails. By design, `except Exception` does not catch it."""


class Drifting(int):
    """A word with its value under the frozen clock. Arithmetic on it returns plain integers."""

    slopes: Slopes


def slopes_of(word: int) -> Slopes:
    """Return the slopes of any word. A constant has none."""
    return word.slopes if isinstance(word, Drifting) else {}


def drifting(value: int, slopes: Slopes) -> int:
    """Return a word with the given slopes, or a plain integer if it has none."""
    if not any(slopes.values()):
        return int(value)
    word = Drifting(value)
    word.slopes = {name: slope for name, slope in slopes.items() if slope}
    return word


class Window:
    """All drifts from 0 to `seconds`. Each method raises DependsOnTime unless its result is right for all of them."""

    def __init__(self, seconds: int) -> None:
        self._seconds = seconds

    def require_fixed_equality(self, left: int, right: int) -> None:
        """Require that two words are always equal, or never."""
        low, high = self._bounds(left - right, _sum(left, right, -1))
        require(low == high or low > 0 or high < 0)

    def result(self, opcode: int, operands: list[int], value: int) -> int:
        """Return the result of an instruction, whose frozen value is `value`. `operands` begin with the top of the stack."""
        word = drifting(value, self._slopes(opcode, operands[0], operands[1] if len(operands) > 1 else 0))
        low, high = self._bounds(word, slopes_of(word))
        require(low >= 0 and high < _WORD)
        return word

    def _slopes(self, opcode: int, left: int, right: int) -> Slopes:
        if opcode in (Op.ADD, Op.SUB):
            return _sum(left, right, 1 if opcode == Op.ADD else -1)
        if opcode in (Op.EQ, Op.ISZERO):
            self.require_fixed_equality(left, right)
            return {}
        if opcode in (Op.SLT, Op.SGT):
            require(all(self._bounds(word, slopes_of(word))[1] < _WORD // 2 for word in (left, right)))
        if opcode in (Op.LT, Op.SLT, Op.GT, Op.SGT):
            sign = 1 if opcode in (Op.LT, Op.SLT) else -1
            low, high = self._bounds(sign * (left - right), _scaled(_sum(left, right, -1), sign))
            require(high < 0 or low >= 0)
            return {}
        word, constant = (left, right) if isinstance(left, Drifting) else (right, left)
        require(not isinstance(constant, Drifting))
        if opcode == Op.MUL:
            return _scaled(slopes_of(word), constant)
        if opcode in (Op.AND, Op.OR):
            return self._masked(word, constant if opcode == Op.AND else ~constant)
        if opcode == Op.DIV:
            require(word is left and constant > 0)
            return self._divided(word, constant)
        require(opcode in (Op.SHL, Op.SHR) and word is right and constant < 256)
        return _scaled(slopes_of(word), 1 << constant) if opcode == Op.SHL else self._divided(word, 1 << constant)

    def _divided(self, word: int, divisor: int) -> Slopes:
        slopes = slopes_of(word)
        if all(slope % divisor == 0 for slope in slopes.values()):
            return {name: slope // divisor for name, slope in slopes.items()}
        low, high = self._bounds(word, slopes)
        require(low // divisor == high // divisor)
        return {}

    def _masked(self, word: int, kept_bits: int) -> Slopes:
        """Return the slopes of a word whose other bits become constant, as when Solidity packs or unpacks a slot."""
        slopes = slopes_of(word)
        low, high = self._bounds(word, slopes)
        varying_bits = (1 << (low ^ high).bit_length()) - min(slope & -slope for slope in slopes.values())
        require(kept_bits & varying_bits in (0, varying_bits))
        return slopes if kept_bits & varying_bits else {}

    def _bounds(self, value: int, slopes: Slopes) -> tuple[int, int]:
        """Return the lowest and the highest value. At an extreme, each earlier drift is 0 or equals the present drift."""
        now = slopes.get(NOW, 0)
        earlier = [slope for name, slope in slopes.items() if name != NOW]
        falling = now + sum(slope for slope in earlier if slope < 0)
        rising = now + sum(slope for slope in earlier if slope > 0)
        return value + min(falling, 0) * self._seconds, value + max(rising, 0) * self._seconds


def _sum(left: int, right: int, sign: int) -> Slopes:
    first = slopes_of(left)
    second = slopes_of(right)
    return {name: first.get(name, 0) + sign * second.get(name, 0) for name in {*first, *second}}


def _scaled(slopes: Slopes, factor: int) -> Slopes:
    return {name: slope * factor for name, slope in slopes.items()}


def require(condition: bool) -> None:
    """Raise DependsOnTime unless `condition` holds."""
    if not condition:
        raise DependsOnTime
