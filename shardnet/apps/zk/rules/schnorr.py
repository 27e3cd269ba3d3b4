"""Schnorr signatures with a 128-bit challenge on the curve Jubjub. A public key is the y coordinate of its point.

Signatures are malleable, so they must never identify an operation.
"""

from __future__ import annotations

import hashlib
from functools import cache, reduce
from itertools import accumulate
from typing import NamedTuple

from shardnet.apps.zk.rules.constraints import FIELD, PLAIN, Group, Plain, Trace, Wire
from shardnet.apps.zk.rules.poseidon import poseidon

D = -10240 * pow(10241, -1, FIELD) % FIELD
"""The curve is y^2 - x^2 = 1 + D x^2 y^2. It has 8 * ORDER points."""
ORDER = 0x0E7DB4EA6533AFA906673B0101343B00A6682093CCC81082D0970E5ED6F72CB7
CHALLENGE_BITS = 128
RESPONSE_BITS = ORDER.bit_length()
Point = tuple[Wire, Wire]


def _add(c: Plain, p: Point, q: Point) -> Point:
    """Add two Jubjub points. The formula is complete: it never divides by zero for points on the curve."""
    both = c.times(p[0] + p[1], q[0] + q[1])
    left = c.times(p[0], q[1])
    right = c.times(p[1], q[0])
    cross = c.times(left, right) * D
    return c.divide(left + right, 1 + cross), c.divide(both - left - right, 1 - cross)


def _double(c: Plain, p: Point, times: int = 1) -> Point:
    for _ in range(times):
        xx = c.times(p[0], p[0])
        yy = c.times(p[1], p[1])
        xy = c.times(p[0], p[1])
        p = c.divide(2 * xy, yy - xx), c.divide(yy + xx, 2 - yy + xx)
    return p


GENERATOR = _double(PLAIN, (0x62EDCBB8BF3787C88B0F03DDD60A8187CAF55D1B29BF81AFE4B3D35DF1A7ADFE, 11), 3)


@cache
def _tables() -> list[list[Point]]:
    """Return one lookup table per 3-bit window of a scalar. Each table holds eight multiples of the generator."""
    tables = []
    base = GENERATOR
    for _ in range(RESPONSE_BITS // 3):
        tables.append(list(accumulate([base] * 7, lambda p, q: _add(PLAIN, p, q), initial=(0, 1))))
        base = _double(PLAIN, base, 3)
    return tables


def _times_generator(c: Plain, scalar: int) -> Point:
    bits = c.free_bits(scalar, RESPONSE_BITS)
    parts = []
    for index, table in enumerate(_tables()):
        flags = c.one_hot(bits[3 * index : 3 * index + 3])
        parts.append((c.dot([x for x, _ in table], flags), c.dot([y for _, y in table], flags)))
    return reduce(lambda p, q: _add(c, p, q), parts)


def _times_key(c: Plain, point: Point, bits: list[Wire]) -> Point:
    twice = _double(c, point)
    # Anybody can sign for a point of small order. Exactly for those, four times the point has an x of 0, which has no inverse.
    c.divide(1, _double(c, twice)[0], Group.KEY_ORDER)
    table = (point, twice, _add(c, point, twice))
    parts = []
    for place in reversed(range(0, len(bits), 2)):
        is_zero, *flags = c.one_hot(bits[place : place + 2])
        x, y = (sum(c.times(each[axis], flag) for each, flag in zip(table, flags, strict=True)) for axis in (0, 1))
        parts.append((x, y + is_zero))
    return reduce(lambda total, part: _add(c, _double(c, total, 2), part), parts)


class Signature(NamedTuple):
    """A Schnorr signature, plus the x coordinate of the signer's public key. `Signature()` is the placeholder for unsigned operations."""

    x: int = int(GENERATOR[0])
    challenge: int = 0
    response: int = 0


def _scalar(data: bytes) -> int:
    return int.from_bytes(hashlib.sha512(data).digest()) % ORDER


class Signer:
    """A user's key pair. `seed` must stay secret, and `key` is public."""

    def __init__(self, seed: bytes) -> None:
        self._secret = _scalar(b"key" + seed)
        self._x, self.key = map(int, _times_generator(PLAIN, self._secret))

    def sign(self, rollup: int, message: int) -> Signature:
        """Return the deterministic signature of a field element, which is valid on this rollup only."""
        mask = _scalar(b"mask" + b"".join(each.to_bytes(32) for each in (self._secret, rollup, message)))
        challenge = int(poseidon(rollup, (*_times_generator(PLAIN, mask), self.key, message))) % 2**CHALLENGE_BITS
        return Signature(self._x, challenge, (mask - challenge * self._secret) % ORDER)


def require_signature(c: Plain, is_needed: Wire, key: Wire, rollup: Wire, message: Wire, signature: Signature) -> None:
    """Add constraints that verify a signature of `message` by `key`. They apply only if the `is_needed` bit is 1."""
    # Without a signature the generator stands in for the key. So an account with an invalid key cannot make a batch unprovable.
    x = c.free(signature.x)
    y = GENERATOR[1] + c.times(key - GENERATOR[1], is_needed)
    xx = c.times(x, x)
    yy = c.times(y, y)
    c.require(xx * D, yy, yy - xx - 1, Group.KEY_ON_CURVE)
    challenge = c.free_bits(signature.challenge, CHALLENGE_BITS)
    mask = _add(c, _times_generator(c, signature.response), _times_key(c, (x, y), challenge))
    digest = poseidon(rollup, (*mask, key, message), c)
    # The bits can also spell digest + FIELD, and x can have either sign. A forger gets four targets, which costs two bits of security.
    rest = c.free_bits(c.value(digest) >> CHALLENGE_BITS, FIELD.bit_length() - CHALLENGE_BITS)
    c.require(digest - c.number(challenge + rest), is_needed, 0, Group.SIGNATURE)


def is_signed(key: int, rollup: int, message: int, signature: Signature) -> bool:
    """Verify a Schnorr signature of `message`. This runs the circuit's own check, so that the two always agree."""
    if not all(0 <= each < limit for each, limit in zip(signature, (FIELD, 2**CHALLENGE_BITS, ORDER), strict=True)):
        return False
    trace = Trace()
    require_signature(trace, 1, key, rollup, message, signature)
    return not trace.broken()
