"""Point arithmetic on alt_bn128: addition and multiplication in G1, and the Miller loop lines of a G2 point.

Points use affine coordinates, because inversion is cheap with GMP. Infinity is represented by None.
"""

from __future__ import annotations

from functools import lru_cache

from gmpy2 import invert, mpz

from shard.engine.precompiles.bn254.field import ORDER, PRIME, TWIST, Pair, conjugate, over, times

Point = tuple[mpz, mpz]
"""An affine point on the curve y**2 = x**3 + 3."""
TwistPoint = tuple[Pair, Pair]
"""An affine point on the twist y**2 = x**3 + 3 / (9 + i), of which G2 is a subgroup."""
Line = tuple[Pair, Pair]
"""A line of the Miller loop, as the coefficients (-slope, slope * x - y). Each is a pair (a, b) for the Fp12 element a + b * w**6."""
Lines = tuple[tuple[Line, ...], ...]
"""The precomputed lines of a G2 point, grouped by round of the Miller loop."""

SEED = 4965661367192848881
"""The BN curve parameter, from which the field prime and the group order are derived."""
LINES_CACHED_MAX = 64
"""Number of G2 points whose Miller loop lines are cached (30 KiB each). The cache pays off because proof verifiers reuse points."""


def _signed_digits(number: int) -> list[int]:
    """Return the non-adjacent form of `number` (digits 1, 0 and -1), most significant digit first."""
    digits = []
    while number:
        digit = 2 - number % 4 if number % 2 else 0
        digits.append(digit)
        number = (number - digit) // 2
    return digits[::-1]


_LOOP = _signed_digits(6 * SEED + 2)[1:]
_TWIST_2 = times(TWIST, TWIST)
_TWIST_3 = times(_TWIST_2, TWIST)


def added(a: Point | None, b: Point | None) -> Point | None:
    """Return the sum of two G1 points. None is the point at infinity."""
    if a is None or b is None:
        return a or b
    (x1, y1) = a
    (x2, y2) = b
    if x1 != x2:
        slope = (y2 - y1) * invert(x2 - x1, PRIME) % PRIME
    elif y1 == y2:
        slope = 3 * x1 * x1 * invert(2 * y1, PRIME) % PRIME
    else:
        return None
    x = (slope * slope - x1 - x2) % PRIME
    return x, (slope * (x1 - x) - y1) % PRIME


def multiplied(point: Point | None, factor: int) -> Point | None:
    """Return a G1 point multiplied by a scalar."""
    if point is None:
        return None
    opposite = (point[0], PRIME - point[1])
    result = None
    for digit in _signed_digits(factor % ORDER):
        result = added(result, result)
        if digit:
            result = added(result, point if digit > 0 else opposite)
    return result


def _opposite(point: TwistPoint) -> TwistPoint:
    x, (a, b) = point
    return x, (-a % PRIME, -b % PRIME)


def _moved(point: TwistPoint) -> TwistPoint:
    """Apply the Frobenius endomorphism, which multiplies a G2 point by the field prime."""
    x, y = point
    return times(conjugate(x), _TWIST_2), times(conjugate(y), _TWIST_3)


def _line(point: TwistPoint, other: TwistPoint) -> tuple[Line, TwistPoint]:
    """Return the line through two curve points, and their sum. To double a point, pass the same object as both arguments."""
    ((x1, x2), (y1, y2)) = point
    ((u1, u2), (v1, v2)) = other
    if point is other:
        a, b = over((3 * (x1 + x2) * (x1 - x2), 6 * x1 * x2), (2 * y1, 2 * y2))
    else:
        a, b = over((v1 - y1, v2 - y2), (u1 - x1, u2 - x2))
    free1 = a * x1 - b * x2 - y1
    free2 = a * x2 + b * x1 - y2
    line = (9 * b - a, -b), ((free1 - 9 * free2) % PRIME, free2 % PRIME)
    x1 = ((a + b) * (a - b) - x1 - u1) % PRIME
    x2 = (2 * a * b - x2 - u2) % PRIME
    return line, ((x1, x2), ((free1 - a * x1 + b * x2) % PRIME, (free2 - a * x2 - b * x1) % PRIME))


@lru_cache(maxsize=LINES_CACHED_MAX)
def lines_of(point: TwistPoint) -> Lines:
    """Precompute the Miller loop lines of a finite point. Raise `ValueError` if the point is not in G2."""
    opposite = _opposite(point)
    once = _moved(point)
    twice = _moved(once)
    rounds = []
    current = point
    try:
        for digit in _LOOP:
            tangent, current = _line(current, current)
            if digit:
                chord, current = _line(current, point if digit > 0 else opposite)
            rounds.append((tangent, chord) if digit else (tangent,))
        first, current = _line(current, once)
        last, current = _line(current, _opposite(twice))
    except ZeroDivisionError:
        # A point of G2 never reaches infinity in this loop.
        raise ValueError("point is not in G2") from None
    # For q in G2, and for no other point, (6 * SEED + 2) * q + p * q - p**2 * q + p**3 * q is infinity.
    if current != _opposite(_moved(twice)):
        raise ValueError("point is not in G2")
    return (*rounds, (first, last))
