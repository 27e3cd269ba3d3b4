"""The precompiled contract 0x09, the BLAKE2b compression function (EIP-152).

Native code takes 30 ns per round but cannot be interrupted, so calls with very many rounds run in Python.
"""

from __future__ import annotations

import struct

from blake2b import decode_and_compress

from shard.engine.interface import Meter
from shard.engine.precompiles.contract import InvalidInput, Precompile

NATIVE_ROUNDS_MAX = 1 << 20
"""Largest number of rounds that runs in uninterruptible native code, which takes about 30 ms."""
_ROUNDS_PER_STEP = 256
_INPUT_BYTES = 213
_MASK = 2**64 - 1
_START = (
    0x6A09E667F3BCC908, 0xBB67AE8584CAA73B, 0x3C6EF372FE94F82B, 0xA54FF53A5F1D36F1,
    0x510E527FADE682D1, 0x9B05688C2B3E6C1F, 0x1F83D9ABFB41BD6B, 0x5BE0CD19137E2179,
)  # fmt: skip
"""BLAKE2b's initialization vector (RFC 7693, section 2.6)."""
_SCHEDULE = (
    "0123456789abcdef", "ea489fd61c02b753", "b8c052fdae367194", "7931dcbe265a40f8", "905724afe1bc683d",
    "2c6a0b834d75fe19", "c51fed4a0763928b", "db7ec13950f4862a", "6fe9b308c2d714a5", "a2847615fb9e3cd0",
)  # fmt: skip
"""BLAKE2b's message schedule SIGMA, one hex digit per word index (RFC 7693, section 2.7)."""
_MIXED = ((0, 4, 8, 12), (1, 5, 9, 13), (2, 6, 10, 14), (3, 7, 11, 15), (0, 5, 10, 15), (1, 6, 11, 12), (2, 7, 8, 13), (3, 4, 9, 14))
"""Indices of the four state words that each step of a round mixes (RFC 7693, section 3.2)."""


def _rounds(data: bytes) -> int:
    return int.from_bytes(data[:4], "big") if len(data) == _INPUT_BYTES else 0


def _run(data: bytes, meter: Meter) -> bytes:
    if len(data) != _INPUT_BYTES:
        raise InvalidInput(f"the input has {len(data)} bytes instead of {_INPUT_BYTES}")
    if data[-1] > 1:
        raise InvalidInput(f"the flag of the last block is {data[-1]} instead of 0 or 1")
    return bytes(decode_and_compress(data)) if _rounds(data) <= NATIVE_ROUNDS_MAX else compress_in_steps(data, meter)


def compress_in_steps(data: bytes, meter: Meter) -> bytes:
    """Compute the compression function for a valid input in Python, calling `meter` between batches of rounds."""
    state, message, offset = (struct.unpack(f"<{len(part) // 8}Q", part) for part in (data[4:68], data[68:196], data[196:212]))
    words = [*state, *_START]
    words[12] ^= offset[0]
    words[13] ^= offset[1]
    words[14] ^= _MASK * data[-1]
    schedule = [[message[int(place, 16)] for place in order] for order in _SCHEDULE]
    for number in range(_rounds(data)):
        if number % _ROUNDS_PER_STEP == 0:
            meter()
        chosen = schedule[number % len(schedule)]
        for step, places in enumerate(_MIXED):
            _mix(words, places, chosen[2 * step], chosen[2 * step + 1])
    return struct.pack("<8Q", *(state[i] ^ words[i] ^ words[i + 8] for i in range(8)))


def _mix(words: list[int], places: tuple[int, int, int, int], first: int, second: int) -> None:
    """Apply BLAKE2b's mixing function G to four state words (RFC 7693, section 3.1)."""
    place_a, place_b, place_c, place_d = places
    a, b, c, d = words[place_a], words[place_b], words[place_c], words[place_d]
    for added, turn_d, turn_b in ((first, 32, 24), (second, 16, 63)):
        a = (a + b + added) & _MASK
        d = _turned(d ^ a, turn_d)
        c = (c + d) & _MASK
        b = _turned(b ^ c, turn_b)
    words[place_a], words[place_b], words[place_c], words[place_d] = a, b, c, d


def _turned(word: int, bits: int) -> int:
    return word >> bits | word << (64 - bits) & _MASK


BLAKE2 = Precompile("BLAKE2 F", _rounds, _run)
