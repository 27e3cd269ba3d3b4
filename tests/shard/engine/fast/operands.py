"""Operands that reach the rare branches of long division. Uniformly random words almost never do."""

import random

_HALVES = (0, 0, 1, 2**31 - 1, 2**31, 2**31 + 1, 2**32 - 2, 2**32 - 1, 2**32 - 1)


def limbed_word(chance: random.Random) -> int:
    """Return a word of random length, most of whose 32-bit pieces are extreme values."""
    word = 0
    for _ in range(8):
        word = word << 32 | (chance.choice(_HALVES) if chance.random() < 0.8 else chance.getrandbits(32))
    return word >> chance.choice((0, 0, 32, 64, 128, 192, chance.randrange(256)))


def division_operands(chance: random.Random, count: int) -> tuple[int, ...]:
    """Return `count` operands, of which the last is the divisor. The first is often close to a multiple of it."""
    first, second, divisor = (limbed_word(chance) for _ in range(3))
    if divisor and chance.random() < 0.5:
        first = (first // divisor * divisor + chance.choice((-1, 0, 1, divisor - 1))) % 2**256
    return (first, second, divisor) if count == 3 else (first, divisor)
