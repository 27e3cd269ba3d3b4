"""The rounds of BLAKE2b's compression function (RFC 7693, section 3.2). The host runs them in slices, on an arena without a message."""

from __future__ import annotations

from shard.engine.native.machine.layout import BLAKE2_SCHEDULE, BLAKE2_WORDS, REGISTERS
from shard.engine.native.machine.steps import Step
from shard.engine.native.subset import LIMBS, Limb, inline, never_inline

SCHEDULE_ROUNDS = 10
"""Number of rounds after which the order of the message's words repeats."""
_ROUND_BYTES = 16 * 8
_MIXED = (0, 4, 8, 12, 1, 5, 9, 13, 2, 6, 10, 14, 3, 7, 11, 15, 0, 5, 10, 15, 1, 6, 11, 12, 2, 7, 8, 13, 3, 4, 9, 14)
"""The four words of each of a round's eight mixes: the columns, and then the diagonals."""


@inline
def _rotate_right(word: Limb, count: int) -> Limb:
    return word >> count | word << (64 - count)


@never_inline
def run_rounds() -> Step:
    """Apply `REGISTERS.subject` rounds to `BLAKE2_WORDS`, beginning at the start of the schedule."""
    words = [LIMBS[BLAKE2_WORDS + 8 * i] for i in range(16)]
    rounds = REGISTERS.subject
    message = BLAKE2_SCHEDULE
    while rounds > 0:
        for mix in range(8):
            a = words[_MIXED[4 * mix]]
            b = words[_MIXED[4 * mix + 1]]
            c = words[_MIXED[4 * mix + 2]]
            d = words[_MIXED[4 * mix + 3]]
            a += b + LIMBS[message + 16 * mix]
            d = _rotate_right(d ^ a, 32)
            c += d
            b = _rotate_right(b ^ c, 24)
            a += b + LIMBS[message + 16 * mix + 8]
            d = _rotate_right(d ^ a, 16)
            c += d
            words[_MIXED[4 * mix]] = a
            words[_MIXED[4 * mix + 1]] = _rotate_right(b ^ c, 63)
            words[_MIXED[4 * mix + 2]] = c
            words[_MIXED[4 * mix + 3]] = d
        message += _ROUND_BYTES
        if message == BLAKE2_SCHEDULE + SCHEDULE_ROUNDS * _ROUND_BYTES:
            message = BLAKE2_SCHEDULE
        rounds -= 1
    for i in range(16):
        LIMBS[BLAKE2_WORDS + 8 * i] = words[i]
    return Step.FINISHED
