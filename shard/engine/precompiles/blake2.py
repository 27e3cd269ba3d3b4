"""The precompiled contract 0x09, the BLAKE2b compression function (EIP-152).

The library blake2b-py takes 30 ns per round but cannot be interrupted, so calls with very many rounds run in Python here.
The fast engine instead runs long calls in its own native code (`shard.engine.native.host.blake2`), which can be interrupted.
"""

from __future__ import annotations

import struct
from collections.abc import Sequence
from operator import itemgetter

from shard.engine.interface import Meter
from shard.engine.precompiles.contract import InvalidInput, Precompile

try:
    from blake2b import decode_and_compress
except ImportError:  # blake2b-py has no wheel for Linux on ARM
    decode_and_compress = None

LIBRARY_ROUNDS_MAX = 1 << 20
"""Maximum number of BLAKE2b rounds to run in the library blake2b-py, which cannot be interrupted. This many take about 30 ms."""
_SHORT_ROUNDS = 0 if decode_and_compress is None else 4096
"""Up to this many rounds, the library is faster than the fast engine's native code, which takes longer to set up."""
_ROUNDS_PER_STEP = 256
_INPUT_BYTES = 213
_MASK = 2**64 - 1
_ROW_MASK = sum(_MASK << 128 * at for at in range(4))
_TWICE = 2**64 + 1
"""Multiplying a 64-bit word by this puts two copies of it side by side, so that a right shift then acts as a rotation."""
_START = (
    0x6A09E667F3BCC908,
    0xBB67AE8584CAA73B,
    0x3C6EF372FE94F82B,
    0xA54FF53A5F1D36F1,
    0x510E527FADE682D1,
    0x9B05688C2B3E6C1F,
    0x1F83D9ABFB41BD6B,
    0x5BE0CD19137E2179,
)
"""BLAKE2b's initialization vector (RFC 7693, section 2.6)."""
_SCHEDULE = (
    "0123456789abcdef",
    "ea489fd61c02b753",
    "b8c052fdae367194",
    "7931dcbe265a40f8",
    "905724afe1bc683d",
    "2c6a0b834d75fe19",
    "c51fed4a0763928b",
    "db7ec13950f4862a",
    "6fe9b308c2d714a5",
    "a2847615fb9e3cd0",
)
"""BLAKE2b's message schedule SIGMA, one hex digit per word index (RFC 7693, section 2.7)."""
_ORDERS = [itemgetter(*(int(place, 16) for place in order)) for order in _SCHEDULE]


def rounds_of(data: bytes) -> int:
    """Return the number of rounds that an input asks for, or 0 if its length is wrong."""
    return int.from_bytes(data[:4], "big") if len(data) == _INPUT_BYTES else 0


def is_long(data: bytes) -> bool:
    """Return whether an input is valid, and has enough rounds to gain from the fast engine's native code."""
    return rounds_of(data) > _SHORT_ROUNDS and data[-1] <= 1


def _run(data: bytes, meter: Meter) -> bytes:
    if len(data) != _INPUT_BYTES:
        raise InvalidInput(f"the input has {len(data)} bytes instead of {_INPUT_BYTES}")
    if data[-1] > 1:
        raise InvalidInput(f"the BLAKE2 final-block flag is {data[-1]} instead of 0 or 1")
    uses_library = decode_and_compress is not None and rounds_of(data) <= LIBRARY_ROUNDS_MAX
    return bytes(decode_and_compress(data)) if uses_library else compress_in_steps(data, meter)


def first_words(data: bytes) -> list[int]:
    """Return the 16 working words before the first round."""
    words = [*struct.unpack_from("<8Q", data, 4), *_START]
    low_offset, high_offset = struct.unpack_from("<2Q", data, 196)
    words[12] ^= low_offset
    words[13] ^= high_offset
    words[14] ^= _MASK * data[-1]
    return words


def scheduled_words(data: bytes) -> list[tuple[int, ...]]:
    """Return the message's 16 words for each of the first ten rounds, in that round's order. Later rounds repeat these."""
    message = struct.unpack_from("<16Q", data, 68)
    return [order(message) for order in _ORDERS]


def final_state(data: bytes, words: Sequence[int]) -> bytes:
    """Return the precompile's output, given the 16 working words after the last round."""
    state = struct.unpack_from("<8Q", data, 4)
    return struct.pack("<8Q", *(state[i] ^ words[i] ^ words[i + 8] for i in range(8)))


def compress_in_steps(data: bytes, meter: Meter) -> bytes:
    """Compute the compression function for a valid input in Python, calling `meter` between batches of rounds."""
    words = first_words(data)
    # Each row of the 4 x 4 state is one integer, so that one operation mixes four columns (RFC 7693, sections 3.1 and 3.2).
    a, b, c, d = (_row(words[at : at + 4]) for at in range(0, 16, 4))
    schedule = [((_row(m[0:8:2]), _row(m[1:8:2]), 128), (_row(m[8::2]), _row(m[9::2]), 384)) for m in scheduled_words(data)]
    for number in range(rounds_of(data)):
        if number % _ROUNDS_PER_STEP == 0:
            meter()
        for first, second, shift in schedule[number % len(schedule)]:
            a = a + b + first & _ROW_MASK
            d = (d ^ a) * _TWICE >> 32 & _ROW_MASK
            c = c + d & _ROW_MASK
            b = (b ^ c) * _TWICE >> 24 & _ROW_MASK
            a = a + b + second & _ROW_MASK
            d = (d ^ a) * _TWICE >> 16 & _ROW_MASK
            c = c + d & _ROW_MASK
            b = (b ^ c) * _TWICE >> 63 & _ROW_MASK
            # Rotate the rows, which turns diagonals into columns and back.
            b = (b >> shift | b << 512 - shift) & _ROW_MASK
            c = (c >> 256 | c << 256) & _ROW_MASK
            d = (d >> 512 - shift | d << shift) & _ROW_MASK
    return final_state(data, [row >> 128 * at & _MASK for row in (a, b, c, d) for at in range(4)])


def _row(words: Sequence[int]) -> int:
    """Pack four 64-bit words into one integer, to compute on all four at once. Padding between the words absorbs overflow."""
    return sum(word << 128 * at for at, word in enumerate(words))


BLAKE2 = Precompile("BLAKE2 F", rounds_of, _run)
