"""Division of words, by long division with 64-bit digits (Knuth, The Art of Computer Programming, section 4.3.1).

As in the EVM, the quotient and the remainder of a division by zero are zero.
"""

from __future__ import annotations

from shard.engine.native.machine.layout import REGISTERS
from shard.engine.native.subset import Limb, Wide, Word, inline, never_inline

_HALF_MAX = 2**32 - 1
_LIMB_MAX = Word(2**64 - 1)


@inline
def _half_digit(partial: Limb, following: Limb, divisor: Limb) -> Limb:
    """Divide `partial`, followed by 32 more bits, by a larger `divisor` whose top bit is set."""
    leading = divisor >> 32
    digit = partial // leading
    rest = partial - digit * leading
    while rest <= _HALF_MAX and (digit > _HALF_MAX or digit * (divisor & _HALF_MAX) > (rest << 32 | following)):
        digit -= 1
        rest += leading
    return digit


@inline
def _estimate_digit(high: Limb, low: Limb, divisor: Limb) -> Limb:
    """Divide a number of two limbs by a `divisor` whose top bit is set. A quotient that is too large becomes the largest limb."""
    if high >= divisor:
        return Limb(-1)
    upper = _half_digit(high, low >> 32, divisor)
    rest = (high << 32 | low >> 32) - upper * divisor
    return upper << 32 | _half_digit(rest, low & _HALF_MAX, divisor)


@never_inline
def _divide_long(dividend: Wide, divisor: Word) -> Word:
    """Return the remainder, and set `REGISTERS.quotient`. The divisor's top bit must be set, and the quotient must fit a word."""
    rest = Word(dividend >> 256)
    following = Word(dividend)
    quotient = Word(0)
    digits_left = 4
    while digits_left:
        partial = Wide(rest) << 64 | Wide(following >> 192)
        digit = Limb(0)
        if partial >= Wide(divisor):
            # The estimate is at most two too large.
            digit = _estimate_digit(Limb(rest >> 192), Limb(rest >> 128), Limb(divisor >> 192))
            product = Wide(divisor) * Wide(digit)
            while product > partial:
                digit -= 1
                product -= Wide(divisor)
            partial -= product
        rest = Word(partial)
        following <<= 64
        quotient = quotient << 64 | Word(digit)
        digits_left -= 1
    REGISTERS.quotient = quotient
    return rest


@never_inline
def remainder(dividend: Word, divisor: Word) -> Word:
    """Return the remainder of a division, and set `REGISTERS.quotient`."""
    if not divisor or dividend < divisor:
        REGISTERS.quotient = Word(0)
        return dividend if divisor else Word(0)
    if dividend <= _LIMB_MAX:
        quotient = Limb(dividend) // Limb(divisor)
        REGISTERS.quotient = Word(quotient)
        return Word(Limb(dividend) - quotient * Limb(divisor))
    shift = 256 - divisor.bit_length()
    return _divide_long(Wide(dividend) << shift, divisor << shift) >> shift


@inline
def divide(dividend: Word, divisor: Word) -> Word:
    """Return the quotient, rounded down."""
    remainder(dividend, divisor)
    return REGISTERS.quotient


@never_inline
def add_modulo(left: Word, right: Word, modulus: Word) -> Word:
    """Return the remainder of the exact sum."""
    left = remainder(left, modulus)
    total = left + remainder(right, modulus)
    return total - modulus if total < left or total >= modulus else total


@never_inline
def multiply_modulo(left: Word, right: Word, modulus: Word) -> Word:
    """Return the remainder of the exact product."""
    if not modulus:
        return Word(0)
    # With one factor below the modulus, the quotient fits a word.
    shift = 256 - modulus.bit_length()
    product = Wide(remainder(left, modulus) << shift) * Wide(right)
    return _divide_long(product, modulus << shift) >> shift
