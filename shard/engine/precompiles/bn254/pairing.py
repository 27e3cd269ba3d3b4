"""The Miller loop and final exponentiation of alt_bn128, as needed to check a product of pairings."""

from __future__ import annotations

from collections.abc import Sequence

from shard.engine.precompiles.bn254.curve import SEED, Lines, Point
from shard.engine.precompiles.bn254.field import ONE, PRIME, Polynomial, frobenius, inverse, opposite, power, reduced, times_line


def product_of_lines(pairs: Sequence[tuple[Point, Lines]]) -> Polynomial:
    """Run the Miller loop over (G1 point, lines of a G2 point) pairs. Return the product before the final exponentiation."""
    product = ONE
    for number, rounds in enumerate(zip(*(lines for _, lines in pairs), strict=True)):
        if 0 < number < len(pairs[0][1]) - 1:
            product = reduced(product * product)
        for ((x, y), _), lines in zip(pairs, rounds, strict=True):
            for (slope1, slope2), free in lines:
                product = times_line(product, y, (slope1 * x % PRIME, slope2 * x % PRIME), free)
    return product


def is_one(product: Polynomial) -> bool:
    """Apply the final exponentiation to a Miller loop result, and return whether it gives one.

    The exponent is `(PRIME**12 - 1) // ORDER` times `2 * SEED * (6 * SEED**2 + 3 * SEED + 1)`. The extra factor makes the computation
    cheaper, and is coprime to the order.
    """
    unit = reduced(opposite(product) * inverse(product))
    unit = reduced(frobenius(unit, 2) * unit)
    # From here on, the conjugate (`opposite`) is the inverse.
    power2 = power(unit, 2 * SEED)
    power6 = reduced(reduced(power2 * power2) * power2)
    square6 = power(power6, SEED)
    cube12 = power(square6, 2 * SEED)
    high = reduced(reduced(cube12 * square6) * power6)
    low = reduced(high * opposite(power2))
    result = reduced(reduced(high * square6) * unit)
    result = reduced(result * frobenius(low, 1))
    result = reduced(result * frobenius(high, 2))
    return bool(reduced(result * frobenius(reduced(low * opposite(unit)), 3)) == ONE)
