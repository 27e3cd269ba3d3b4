"""Field arithmetic of alt_bn128: the extensions Fp2 and Fp12 of the prime field.

An Fp2 element is a pair (a, b) that means a + b * i, where i * i = -1. An Fp12 element is a polynomial in w, where w**6 = 9 + i, so that
w**12 = 18 * w**6 - 82. Its twelve coefficients are packed into one integer, so one GMP multiplication multiplies two polynomials.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import TypeAlias

from gmpy2 import invert, mpz, pack, unpack

PRIME = mpz(21888242871839275222246405745257275088696311157297823662689037894645226208583)
ORDER = 21888242871839275222246405745257275088548364400416034343698204186575808495617
"""Order of the groups G1 and G2."""
Pair = tuple[mpz, mpz]
Polynomial: TypeAlias = mpz

_SLOT_BITS = 528
"""Bits reserved for each coefficient when a polynomial is packed into one integer. Sums of products fit without overflow."""
_HALF_BITS = 6 * _SLOT_BITS
_HALF = (mpz(1) << _HALF_BITS) - 1
_NO_BORROW = pack([PRIME * PRIME << 15] * 6, _SLOT_BITS)
"""Six packed multiples of the prime. Adding them before a subtraction keeps coefficients positive without changing them modulo p."""
ONE: Polynomial = mpz(1)


def times(a: Pair, b: Pair) -> Pair:
    """Return the product of two Fp2 elements."""
    return (a[0] * b[0] - a[1] * b[1]) % PRIME, (a[0] * b[1] + a[1] * b[0]) % PRIME


def over(a: Pair, b: Pair) -> Pair:
    """Return the quotient of two Fp2 elements. Raise `ZeroDivisionError` if `b` is zero."""
    factor = invert(b[0] * b[0] + b[1] * b[1], PRIME)
    return (a[0] * b[0] + a[1] * b[1]) * factor % PRIME, (a[1] * b[0] - a[0] * b[1]) * factor % PRIME


def conjugate(a: Pair) -> Pair:
    """Return the conjugate of an Fp2 element, which equals the element to the power of the prime."""
    return a[0], -a[1] % PRIME


def reduced(product: mpz) -> Polynomial:
    """Reduce a product of packed polynomials to an Fp12 element: degree at most 11, and coefficients below the prime."""
    third = product >> 2 * _HALF_BITS & _HALF
    fourth = product >> 3 * _HALF_BITS
    low = (product & _HALF) + _NO_BORROW - 82 * third - 1476 * fourth
    high = (product >> _HALF_BITS & _HALF) + 18 * third + 242 * fourth
    return pack([number % PRIME for number in unpack(low + (high << _HALF_BITS), _SLOT_BITS)], _SLOT_BITS)


def times_line(value: Polynomial, free: mpz, first: Pair, third: Pair) -> Polynomial:
    """Multiply an Fp12 element by a line of the pairing's Miller loop. The line is `free + first * w + third * w**3`."""
    # In `first` and `third`, the pair (a, b) means a + b * w**6.
    return reduced(
        value * free
        + (value * first[0] << _SLOT_BITS)
        + (value * third[0] << 3 * _SLOT_BITS)
        + (value * first[1] << 7 * _SLOT_BITS)
        + (value * third[1] << 9 * _SLOT_BITS)
    )


def power(value: Polynomial, exponent: int) -> Polynomial:
    """Raise an Fp12 element to a positive power."""
    result = value
    for digit in f"{exponent:b}"[1:]:
        result = reduced(result * result)
        if digit == "1":
            result = reduced(result * value)
    return result


def _to_pairs(value: Polynomial) -> list[Pair]:
    """Unpack an Fp12 element into its six Fp2 coefficients, for the powers w**0 to w**5."""
    found = unpack(value, _SLOT_BITS)
    numbers = found + [mpz(0)] * (12 - len(found))
    return [(low + 9 * high, high) for low, high in zip(numbers[:6], numbers[6:], strict=True)]


def _from_pairs(pairs: Iterable[Pair]) -> Polynomial:
    """Build an Fp12 element from six Fp2 coefficients. The inputs need not be reduced modulo the prime."""
    whole = [((a - 9 * b) % PRIME, b % PRIME) for a, b in pairs]
    return pack([a for a, _ in whole] + [b for _, b in whole], _SLOT_BITS)


TWIST = _to_pairs(power(mpz(1) << _SLOT_BITS, int(PRIME)))[1]
"""The Frobenius coefficient w**(PRIME - 1), as an Fp2 element."""
_TWISTS: list[Pair] = [(mpz(1), mpz(0))]
for _ in range(5):
    _TWISTS.append(times(_TWISTS[-1], TWIST))


def frobenius(value: Polynomial, count: int) -> Polynomial:
    """Apply the Frobenius map `count` times: raise an Fp12 element to the power `PRIME**count`."""
    pairs = _to_pairs(value)
    for _ in range(count):
        pairs = [times(conjugate(pair), twist) for pair, twist in zip(pairs, _TWISTS, strict=True)]
    return _from_pairs(pairs)


def opposite(value: Polynomial) -> Polynomial:
    """Return the conjugate of an Fp12 element, which equals the element raised to the power `PRIME**6`."""
    return _from_pairs((-a, -b) if number % 2 else (a, b) for number, (a, b) in enumerate(_to_pairs(value)))


def inverse(value: Polynomial) -> Polynomial:
    """Return the inverse of a nonzero Fp12 element, computed through its norm in Fp2."""
    other = opposite(value)
    norm = reduced(value * other)
    others = reduced(frobenius(norm, 2) * frobenius(norm, 4))
    pair, *zeros = _to_pairs(reduced(norm * others))
    return reduced(reduced(other * others) * _from_pairs([over((mpz(1), mpz(0)), pair), *zeros]))
