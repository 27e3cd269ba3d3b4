"""The precompiled contracts 0x0b to 0x11: BLS12-381 curve operations (EIP-2537), in native code.

The library checks that field elements are below the modulus and that points are on the curve.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Protocol, Self, TypeVar

from py_arkworks_bls12381 import GT, G1Point, G2Point, Scalar

from shard.engine.interface import Meter
from shard.engine.precompiles.contract import InvalidInput, Precompile, fixed

_FIELD_BYTES = 64
_PADDING = bytes(16)
_G1_BYTES = 128
_G2_BYTES = 256
_SCALAR_BYTES = 32
_PRODUCTS_PER_STEP = 64
_PAIRINGS_PER_STEP = 16
_PAIRING_BYTES = _G1_BYTES + _G2_BYTES

_G1_DISCOUNTS = (
    1000, 949, 848, 797, 764, 750, 738, 728, 719, 712, 705, 698, 692, 687, 682, 677, 673, 669, 665, 661, 658, 654, 651, 648, 645, 642,
    640, 637, 635, 632, 630, 627, 625, 623, 621, 619, 617, 615, 613, 611, 609, 608, 606, 604, 603, 601, 599, 598, 596, 595, 593, 592,
    591, 589, 588, 586, 585, 584, 582, 581, 580, 579, 577, 576, 575, 574, 573, 572, 570, 569, 568, 567, 566, 565, 564, 563, 562, 561,
    560, 559, 558, 557, 556, 555, 554, 553, 552, 551, 550, 549, 548, 547, 547, 546, 545, 544, 543, 542, 541, 540, 540, 539, 538, 537,
    536, 536, 535, 534, 533, 532, 532, 531, 530, 529, 528, 528, 527, 526, 525, 525, 524, 523, 522, 522, 521, 520, 520, 519,
)  # fmt: skip
"""Gas discounts for G1 multi-scalar multiplication (EIP-2537), in thousandths, by pair count. Larger counts use the last."""
_G2_DISCOUNTS = (
    1000, 1000, 923, 884, 855, 832, 812, 796, 782, 770, 759, 749, 740, 732, 724, 717, 711, 704, 699, 693, 688, 683, 679, 674, 670, 666,
    663, 659, 655, 652, 649, 646, 643, 640, 637, 634, 632, 629, 627, 624, 622, 620, 618, 615, 613, 611, 609, 607, 606, 604, 602, 600,
    598, 597, 595, 593, 592, 590, 589, 587, 586, 584, 583, 582, 580, 579, 578, 576, 575, 574, 573, 571, 570, 569, 568, 567, 566, 565,
    563, 562, 561, 560, 559, 558, 557, 556, 555, 554, 553, 552, 552, 551, 550, 549, 548, 547, 546, 545, 545, 544, 543, 542, 541, 541,
    540, 539, 538, 537, 537, 536, 535, 535, 534, 533, 532, 532, 531, 530, 530, 529, 528, 528, 527, 526, 526, 525, 524, 524,
)  # fmt: skip
"""Gas discounts for G2 multi-scalar multiplication (EIP-2537), in thousandths, by pair count. Larger counts use the last entry."""


class _Point(Protocol):
    """The operations common to points of G1 and G2."""

    def __add__(self, rhs: Self, /) -> Self: ...
    def to_xy_bytes_be(self) -> bytes: ...


_P = TypeVar("_P", bound=_Point)


def _unpadded(data: bytes) -> bytes:
    """Strip the 16 leading zero bytes from each 64-byte field element, or raise `InvalidInput` if they are not zero."""
    places = range(0, len(data), _FIELD_BYTES)
    if any(data[place : place + 16] != _PADDING for place in places):
        raise InvalidInput("a 64-byte field element does not begin with 16 zero bytes")
    return b"".join(data[place + 16 : place + _FIELD_BYTES] for place in places)


def _decoded(decode: Callable[[bytes], _P], data: bytes) -> _P:
    try:
        return decode(_unpadded(data))
    except ValueError as error:
        raise InvalidInput(str(error)) from error


def _encoded(point: _Point) -> bytes:
    data = bytes(point.to_xy_bytes_be())
    return b"".join(_PADDING + data[place : place + 48] for place in range(0, len(data), 48))


def _addition(decode: Callable[[bytes], _P], size: int) -> Callable[[bytes, Meter], bytes]:
    """Return the precompile function that adds two points, which need not be in the subgroup."""

    def run(data: bytes, _meter: Meter) -> bytes:
        if len(data) != 2 * size:
            raise InvalidInput(f"the input has {len(data)} bytes instead of {2 * size}")
        return _encoded(_decoded(decode, data[:size]) + _decoded(decode, data[size:]))

    return run


def _multiplication(
    decode: Callable[[bytes], _P], size: int, multiply: Callable[[list[_P], list[Scalar]], _P]
) -> Callable[[bytes, Meter], bytes]:
    """Return the precompile function for a multi-scalar multiplication of subgroup points by arbitrary scalars."""
    each = size + _SCALAR_BYTES

    def run(data: bytes, meter: Meter) -> bytes:
        starts = _starts(data, each)
        total = None
        for first in range(0, len(starts), _PRODUCTS_PER_STEP):
            meter()
            step = starts[first : first + _PRODUCTS_PER_STEP]
            points = [_decoded(decode, data[start : start + size]) for start in step]
            product = multiply(points, [Scalar.from_be_bytes_mod_order(data[start + size : start + each]) for start in step])
            total = product if total is None else total + product
        assert total is not None
        return _encoded(total)

    return run


def _starts(data: bytes, each: int) -> Sequence[int]:
    if not data or len(data) % each:
        raise InvalidInput(f"the input has {len(data)} bytes, which is not a positive multiple of {each}")
    return range(0, len(data), each)


def _multiplication_gas(each: int, full: int, discounts: Sequence[int]) -> Callable[[bytes], int]:
    def gas(data: bytes) -> int:
        count = len(data) // each
        return count * full * discounts[min(count, len(discounts)) - 1] // 1000 if count else 0

    return gas


def _pairing(data: bytes, meter: Meter) -> bytes:
    """Run the pairing check: return the word 1 if the product of the pairings is one, and 0 otherwise."""
    starts = _starts(data, _PAIRING_BYTES)
    product = GT.one()
    for first in range(0, len(starts), _PAIRINGS_PER_STEP):
        meter()
        step = starts[first : first + _PAIRINGS_PER_STEP]
        left = [_decoded(G1Point.from_xy_bytes_be, data[start : start + _G1_BYTES]) for start in step]
        right = [_decoded(G2Point.from_xy_bytes_be, data[start + _G1_BYTES : start + _PAIRING_BYTES]) for start in step]
        product *= GT.multi_pairing(left, right)
    return (product == GT.one()).to_bytes(32, "big")


def _mapping(decode: Callable[[bytes], _P], size: int) -> Callable[[bytes, Meter], bytes]:
    """Return the precompile function that maps a field element to a point of the subgroup."""

    def run(data: bytes, _meter: Meter) -> bytes:
        if len(data) != size:
            raise InvalidInput(f"the input has {len(data)} bytes instead of {size}")
        return _encoded(_decoded(decode, data))

    return run


G1_ADD = Precompile("BLS12-381 G1 addition", fixed(375), _addition(G1Point.from_xy_bytes_unchecked_be, _G1_BYTES))
G1_MSM = Precompile(
    "BLS12-381 G1 multiplication",
    _multiplication_gas(_G1_BYTES + _SCALAR_BYTES, 12_000, _G1_DISCOUNTS),
    _multiplication(G1Point.from_xy_bytes_be, _G1_BYTES, G1Point.multiexp_unchecked),
)
G2_ADD = Precompile("BLS12-381 G2 addition", fixed(600), _addition(G2Point.from_xy_bytes_unchecked_be, _G2_BYTES))
G2_MSM = Precompile(
    "BLS12-381 G2 multiplication",
    _multiplication_gas(_G2_BYTES + _SCALAR_BYTES, 22_500, _G2_DISCOUNTS),
    _multiplication(G2Point.from_xy_bytes_be, _G2_BYTES, G2Point.multiexp_unchecked),
)
PAIRING = Precompile("BLS12-381 pairing", lambda data: 37_700 + 32_600 * (len(data) // _PAIRING_BYTES), _pairing)
MAP_G1 = Precompile("BLS12-381 mapping to G1", fixed(5500), _mapping(G1Point.map_from_fp_be, _FIELD_BYTES))
MAP_G2 = Precompile("BLS12-381 mapping to G2", fixed(23_800), _mapping(G2Point.map_from_fp2_be, 2 * _FIELD_BYTES))
