"""alt_bn128 compared with py_ecc: addition, multiplication, pairing and invalid input."""

import pytest
from gmpy2 import is_prime
from hypothesis import example, given, settings
from hypothesis import strategies as st
from py_ecc import optimized_bn128 as curve
from py_ecc.optimized_bn128 import FQ, FQ2, curve_order, field_modulus

from shard.engine.precompiles.bn254.curve import SEED
from shard.engine.precompiles.bn254.field import ORDER, PRIME
from tests.shard.engine.precompiles.support import ours, theirs

ADD, MULTIPLY, PAIRING = 6, 7, 8
TWIST_COFACTOR = 2 * field_modulus - curve_order
SMALL_FACTOR = 10069
"""A factor of the cofactor, so the twist has points of this order."""
scalars = st.one_of(st.integers(0, 3), st.integers(0, 2**256 - 1), st.sampled_from([curve_order - 1, curve_order, curve_order + 1]))


def word(value):
    return int(value).to_bytes(32, "big")


def encode(point):
    if curve.is_inf(point):
        return bytes(64 if isinstance(point[0], FQ) else 128)
    return b"".join(word(n) for part in curve.normalize(point) for n in (reversed(part.coeffs) if isinstance(part, FQ2) else [part]))


def g1(factor):
    return encode(curve.multiply(curve.G1, factor % curve_order))


def g2(factor):
    return encode(curve.multiply(curve.G2, factor % curve_order))


def root(value):
    """Return the modular square root, if one exists. The formula works because the prime is 3 modulo 4."""
    return pow(value, (field_modulus + 1) // 4, field_modulus)


def outside(seed):
    """Return a point of the twist that is almost certainly not in G2."""
    for n in range(1, 100):
        x = FQ2((seed, n))
        real, imaginary = map(int, (x * x * x + curve.b2).coeffs)
        norm = root(real**2 + imaginary**2)
        for half in ((real + norm) * (PRIME + 1) // 2, (real - norm) * (PRIME + 1) // 2):
            a = root(int(half))
            point = x, FQ2((a, imaginary * pow(2 * a, -1, field_modulus))), FQ2.one()
            if curve.is_on_curve(point, curve.b2):
                return point
    raise AssertionError("no point found")


def test_curve_constants_match_py_ecc_and_their_definitions():
    assert (PRIME, ORDER) == (field_modulus, curve_order)
    assert is_prime(PRIME)
    assert is_prime(ORDER)
    assert PRIME == 36 * SEED**4 + 36 * SEED**3 + 24 * SEED**2 + 6 * SEED + 1
    assert TWIST_COFACTOR % SMALL_FACTOR == 0


@given(scalars, scalars, st.integers(0, 130))
@settings(max_examples=60, deadline=None)
@example(5, 5, 128)
@example(5, curve_order - 5, 128)
def test_addition_and_multiplication_match_py_evm(a, b, end):
    """The input may be truncated or have trailing bytes."""
    for number, data in ((ADD, g1(a) + g1(b) + b"\1\1"), (MULTIPLY, g1(a) + word(b) + b"\1\1")):
        assert ours(number, data) == theirs(number, data)
        assert ours(number, data[:end]) == theirs(number, data[:end])


@pytest.mark.parametrize("number", [ADD, MULTIPLY])
@pytest.mark.parametrize("place", [0, 32])
def test_g1_point_off_the_curve_or_above_the_modulus_is_rejected(number, place):
    whole = g1(7)
    for changed in (word(0), word(5), word(field_modulus), word(int.from_bytes(whole[place : place + 32], "big") + field_modulus)):
        assert ours(number, whole[:place] + changed + whole[place + 32 :])[0] is None


@pytest.mark.long
@given(scalars, scalars, scalars, st.booleans())
@settings(max_examples=2, deadline=None)
@example(0, 5, 3, True)
@example(3, 5, 0, False)
def test_pairing_check_matches_py_ecc(a, b, c, is_balanced):
    data = g1(a) + g2(b) + g1(c) + g2(1) + g1(-a * b - c if is_balanced else -a * b - c + 1) + g2(1)
    assert ours(PAIRING, data) == theirs(PAIRING, data)
    assert ours(PAIRING, data)[0] == word(is_balanced)


@given(st.lists(st.tuples(scalars, scalars), max_size=20), st.integers(0, 1))
@settings(max_examples=8, deadline=None)
def test_pairing_check_of_many_pairs_succeeds_only_when_exponents_cancel(factors, more):
    total = sum(a * b for a, b in factors)
    data = b"".join(g1(a) + g2(b) for a, b in factors) + g1(more - total) + g2(1)
    assert ours(PAIRING, data)[0] == word(not more)


def test_pairing_check_of_empty_input_succeeds():
    assert ours(PAIRING, b"") == theirs(PAIRING, b"") == (word(1), 45_000)


@pytest.mark.parametrize("size", [1, 191, 193])
def test_pairing_input_of_wrong_length_is_rejected(size):
    assert ours(PAIRING, bytes(size))[0] is None


@pytest.mark.parametrize("place", range(0, 192, 32))
def test_pairing_rejects_corrupted_points(place):
    whole = g1(7) + g2(9)
    for changed in (word(0), word(5), word(field_modulus), word(int.from_bytes(whole[place : place + 32], "big") + field_modulus)):
        assert ours(PAIRING, whole[:place] + changed + whole[place + 32 :])[0] is None


@pytest.mark.parametrize("factor", [1, TWIST_COFACTOR // SMALL_FACTOR, curve_order, curve_order * TWIST_COFACTOR // SMALL_FACTOR])
def test_pairing_rejects_twist_point_outside_g2(factor):
    """This includes points of small order, whose intermediate multiples reach infinity."""
    whole = outside(1)
    point = curve.multiply(whole, factor)
    assert not curve.is_inf(curve.multiply(point, curve_order))
    for left in (g1(1), g1(0)):
        assert ours(PAIRING, left + encode(point))[0] is None
    inside = curve.multiply(whole, TWIST_COFACTOR)
    assert not curve.is_inf(inside)
    assert ours(PAIRING, g1(0) + encode(inside))[0] == word(1)
