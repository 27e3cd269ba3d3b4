"""The Poseidon hash, with its authors' parameters for the BLS12-381 scalar field: width 5, S-box x^5, 8 full and 60 partial rounds."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import cache
from itertools import chain, compress, islice

from gmpy2 import invert, mpz

from shardnet.apps.zk.rules.constraints import FIELD, PLAIN, Group, Plain, Wire

WIDTH = 5
FULL_ROUNDS = 8
PARTIAL_ROUNDS = 60
RATE = WIDTH - 1
"""Words per hash."""


def _grain() -> Iterator[str]:
    """Yield the output of the Grain shift register, from which the specification derives all constants, as strings of 16 bits."""
    seed = f"01{0:04b}{FIELD.bit_length():012b}{WIDTH:012b}{FULL_ROUNDS:010b}{PARTIAL_ROUNDS:010b}{'1' * 30}"
    state = int(seed[::-1], 2)
    while True:
        # The highest tap is 18 bits from the end of the register, so 16 steps do not depend on each other.
        bits = (state ^ state >> 13 ^ state >> 23 ^ state >> 38 ^ state >> 51 ^ state >> 62) & 0xFFFF
        state = state >> 16 | bits << 64
        yield f"{bits:016b}"[::-1]


@cache
def _constants() -> tuple[list[list[Wire]], list[list[Wire]]]:
    # The first 160 bits are dropped. After them, the first bit of each pair says whether the second counts.
    bits = chain.from_iterable(compress(block[1::2], map("1".__eq__, block[::2])) for block in islice(_grain(), 10, None))
    numbers = iter(lambda: mpz("".join(islice(bits, FIELD.bit_length())), 2), None)
    rounds = [list(islice((each for each in numbers if each < FIELD), WIDTH)) for _ in range(FULL_ROUNDS + PARTIAL_ROUNDS)]
    xs = list(islice(numbers, WIDTH))
    ys = list(islice(numbers, WIDTH))
    return rounds, [[invert(x + y, FIELD) for y in ys] for x in xs]


def constants() -> tuple[list[list[int]], list[list[int]]]:
    """Return the constants of each round, and the matrix that mixes the state. The contract needs both to check Merkle paths."""
    rounds, matrix = ([[int(each) for each in row] for row in rows] for rows in _constants())
    return rounds, matrix


def permute(state: Sequence[Wire], c: Plain = PLAIN) -> Sequence[Wire]:
    """Return the Poseidon permutation of five field elements. It costs 300 constraints."""
    rounds, matrix = _constants()
    for index, added in enumerate(rounds):
        state = [each + constant for each, constant in zip(state, added, strict=True)]
        is_partial = 0 <= index - FULL_ROUNDS // 2 < PARTIAL_ROUNDS
        for place in range(1 if is_partial else WIDTH):
            square = c.times(state[place], state[place], Group.HASH)
            state[place] = c.times(c.times(square, square, Group.HASH), state[place], Group.HASH)
        state = [c.dot(row, state) for row in matrix]
    return state


def poseidon(tag: Wire, words: Sequence[Wire], c: Plain = PLAIN) -> Wire:
    """Return the Poseidon hash of up to four field elements, padded with zeros. `tag` is a domain separator.

    `tag` must be a constant, or the previous hash when hashing in chunks. A prover who could choose it could forge preimages.
    """
    return permute([tag, *words, *[0] * (RATE - len(words))], c)[0]
