"""The hash function Keccak-256 (FIPS 202, with the original padding that Ethereum uses)."""

from __future__ import annotations

from shard.engine.native.machine.layout import LAST_BLOCK, ROUND_CONSTANTS, SPONGE
from shard.engine.native.subset import BIG_WORDS, BYTES, LIMBS, Limb, Word, clear, copy, inline, never_inline

ROUNDS = 24
_RATE_BYTES = 136
_ROTATIONS = (0, 1, 62, 28, 27, 36, 44, 6, 55, 20, 3, 10, 43, 25, 39, 41, 45, 15, 21, 8, 18, 2, 61, 56, 14)
"""The rotation of the lane at column x and row y, at index x + 5y."""


@never_inline
def keccak(start: int, size: int) -> Word:
    """Return the hash of a range of the arena."""
    clear(SPONGE, 200)
    while size >= _RATE_BYTES:
        _absorb(start)
        start += _RATE_BYTES
        size -= _RATE_BYTES
    clear(LAST_BLOCK, _RATE_BYTES)
    copy(LAST_BLOCK, start, size)
    BYTES[LAST_BLOCK + size] = 0x01
    BYTES[LAST_BLOCK + _RATE_BYTES - 1] |= 0x80
    _absorb(LAST_BLOCK)
    return BIG_WORDS[SPONGE]


@inline
def _rotate(lane: Limb, count: int) -> Limb:
    return lane << count | lane >> (64 - count)


@never_inline
def _absorb(block: int) -> None:
    """Add one block of input to the sponge, and permute it."""
    lanes = [LIMBS[SPONGE + 8 * i] for i in range(25)]
    for i in range(_RATE_BYTES // 8):
        lanes[i] ^= LIMBS[block + 8 * i]
    moved = [Limb(0)] * 25
    parities = [Limb(0)] * 5
    round_number = 0
    while round_number < ROUNDS:
        for x in range(5):
            parities[x] = lanes[x] ^ lanes[x + 5] ^ lanes[x + 10] ^ lanes[x + 15] ^ lanes[x + 20]
        for x in range(5):
            effect = parities[(x + 4) % 5] ^ _rotate(parities[(x + 1) % 5], 1)
            for y in range(5):
                moved[y + 5 * ((2 * x + 3 * y) % 5)] = _rotate(lanes[x + 5 * y] ^ effect, _ROTATIONS[x + 5 * y])
        for y in range(5):
            for x in range(5):
                lanes[x + 5 * y] = moved[x + 5 * y] ^ (~moved[(x + 1) % 5 + 5 * y] & moved[(x + 2) % 5 + 5 * y])
        lanes[0] ^= LIMBS[ROUND_CONSTANTS + 8 * round_number]
        round_number += 1
    for i in range(25):
        LIMBS[SPONGE + 8 * i] = lanes[i]
