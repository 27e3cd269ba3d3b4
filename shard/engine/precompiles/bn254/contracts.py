"""The precompiled contracts 0x06 to 0x08: alt_bn128 curve operations (EIP-196 and EIP-197, priced by EIP-1108).

No maintained package has this curve in native code. It is written in Python here, and GMP does most of the work.
"""

from __future__ import annotations

from gmpy2 import mpz

from shard.engine.interface import Meter
from shard.engine.precompiles.bn254.curve import Lines, Point, TwistPoint, added, lines_of, multiplied
from shard.engine.precompiles.bn254.field import ONE, PRIME, over, reduced, times
from shard.engine.precompiles.bn254.pairing import is_one, product_of_lines
from shard.engine.precompiles.contract import InvalidInput, Precompile, fixed

_WORD = 32
_G1_BYTES = 64
_PAIRING_BYTES = 192
_PAIRINGS_PER_STEP = 8
_B = mpz(3)
_TWIST_B = over((_B, mpz(0)), (mpz(9), mpz(1)))


def _numbers(data: bytes, count: int) -> list[mpz]:
    """Decode `count` field elements from the zero-padded input."""
    words = (data[place : place + _WORD].ljust(_WORD, b"\0") for place in range(0, count * _WORD, _WORD))
    numbers = [mpz(int.from_bytes(word, "big")) for word in words]
    if max(numbers) >= PRIME:
        raise InvalidInput("a field element is not below the modulus")
    return numbers


def _g1(x: mpz, y: mpz) -> Point | None:
    if not x and not y:
        return None
    if (y * y - x * x * x - _B) % PRIME:
        raise InvalidInput("point is not on the curve")
    return x, y


def _g2(x2: mpz, x1: mpz, y2: mpz, y1: mpz) -> TwistPoint | None:
    """Validate and return a point of the twist curve, or None for infinity. Each coordinate has its imaginary part first."""
    if not (x1 or x2 or y1 or y2):
        return None
    x = (x1, x2)
    y = (y1, y2)
    cube = times(times(x, x), x)
    square = times(y, y)
    if any((a - b - c) % PRIME for a, b, c in zip(square, cube, _TWIST_B, strict=True)):
        raise InvalidInput("point is not on the curve of G2")
    return x, y


def _encoded(point: Point | None) -> bytes:
    return b"".join(int(number).to_bytes(_WORD, "big") for number in point) if point else bytes(_G1_BYTES)


def _add(data: bytes, _meter: Meter) -> bytes:
    x1, y1, x2, y2 = _numbers(data, 4)
    return _encoded(added(_g1(x1, y1), _g1(x2, y2)))


def _multiply(data: bytes, _meter: Meter) -> bytes:
    x, y = _numbers(data, 2)
    return _encoded(multiplied(_g1(x, y), int.from_bytes(data[_G1_BYTES:96].ljust(_WORD, b"\0"), "big")))


def _pair(data: bytes) -> tuple[Point, Lines] | None:
    """Decode one pairing input into a G1 point and the Miller loop lines of a G2 point. Return None if either is infinity."""
    x, y, *numbers = _numbers(data, 6)
    left = _g1(x, y)
    right = _g2(*numbers)
    if right is None:
        return None
    try:
        lines = lines_of(right)
    except ValueError as error:
        raise InvalidInput(str(error)) from error
    return (left, lines) if left else None


def _pairing(data: bytes, meter: Meter) -> bytes:
    """Run the pairing check: return the word 1 if the product of the pairings is one, as it is for an empty input, and 0 otherwise."""
    if len(data) % _PAIRING_BYTES:
        raise InvalidInput(f"the input has {len(data)} bytes, which is not a multiple of {_PAIRING_BYTES}")
    product = ONE
    starts = range(0, len(data), _PAIRING_BYTES)
    for first in range(0, len(starts), _PAIRINGS_PER_STEP):
        meter()
        step = [_pair(data[start : start + _PAIRING_BYTES]) for start in starts[first : first + _PAIRINGS_PER_STEP]]
        if pairs := [pair for pair in step if pair]:
            product = reduced(product * product_of_lines(pairs))
    return is_one(product).to_bytes(_WORD, "big")


ADD = Precompile("alt_bn128 addition", fixed(150), _add)
MULTIPLY = Precompile("alt_bn128 multiplication", fixed(6000), _multiply)
PAIRING = Precompile("alt_bn128 pairing", lambda data: 45_000 + 34_000 * (len(data) // _PAIRING_BYTES), _pairing)
