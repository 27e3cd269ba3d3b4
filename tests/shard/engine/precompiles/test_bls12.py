"""BLS12-381: our native code compared with py-evm's pure Python, on random points and corrupted encodings."""

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st
from py_arkworks_bls12381 import G1Point, G2Point, Scalar
from py_ecc.bls.hash_to_curve import map_to_curve_G1, map_to_curve_G2
from py_ecc.optimized_bls12_381 import FQ, FQ2, curve_order, field_modulus, normalize

from tests.shard.engine.precompiles.support import ours, theirs

G1_ADD, G1_MSM, G2_ADD, G2_MSM, PAIRING, MAP_G1, MAP_G2 = range(0x0B, 0x12)
ELEMENT = 64
scalars = st.one_of(st.integers(0, 3), st.integers(0, 2**256 - 1), st.just(curve_order - 1))


def padded(data):
    return b"".join(bytes(16) + data[place : place + 48] for place in range(0, len(data), 48))


def word(value):
    return value.to_bytes(32, "big")


def point(group, factor):
    return padded(bytes((group() * Scalar(factor % curve_order)).to_xy_bytes_be()))


def outside(group, seed):
    """Return a curve point that is almost certainly outside the subgroup, because its cofactor is not cleared."""
    mapped = normalize(map_to_curve_G1(FQ(seed)) if group is G1Point else map_to_curve_G2(FQ2((seed, 1))))
    numbers = [int(n) for part in mapped for n in (part.coeffs if group is G2Point else (part,))]
    return b"".join(n.to_bytes(ELEMENT, "big") for n in numbers)


def points(group):
    return st.one_of(scalars.map(lambda factor: point(group, factor)), st.integers(1, 99).map(lambda seed: outside(group, seed)))


g1, g2, words = points(G1Point), points(G2Point), scalars.map(word)
elements = st.integers(0, field_modulus - 1).map(lambda n: n.to_bytes(ELEMENT, "big"))
joined = b"".join
INPUTS = {
    G1_ADD: st.tuples(g1, g1).map(joined),
    G2_ADD: st.tuples(g2, g2).map(joined),
    G1_MSM: st.lists(st.tuples(g1, words).map(joined), min_size=1, max_size=3).map(joined),
    G2_MSM: st.lists(st.tuples(g2, words).map(joined), min_size=1, max_size=2).map(joined),
    MAP_G1: elements,
    MAP_G2: st.tuples(elements, elements).map(joined),
}


@pytest.mark.long
@pytest.mark.parametrize("number", INPUTS)
def test_bls12_precompile_output_matches_py_evm(number):
    @given(INPUTS[number])
    @settings(max_examples=12, deadline=None)
    def check(data):
        assert ours(number, data) == theirs(number, data)

    check()


@pytest.mark.long
@given(scalars, scalars, st.booleans())
@example(0, 5, True)
@settings(max_examples=3, deadline=None)
def test_bls12_pairing_check_matches_py_evm(a, b, is_balanced):
    last = curve_order - a * b if is_balanced else a * b + 1
    data = point(G1Point, a) + point(G2Point, b) + point(G1Point, last) + point(G2Point, 1)
    assert ours(PAIRING, data) == theirs(PAIRING, data)
    assert ours(PAIRING, data)[0] == word(int(is_balanced))


def damaged(data, place, how):
    """Return the encoding with one mutation, which may leave it valid."""
    start = place % (len(data) // ELEMENT) * ELEMENT
    element = data[start : start + ELEMENT]
    changed = {
        "shorter": element[1:],
        "longer": b"\0" + element,
        "padding": b"\1" + element[1:],
        "flags": element[:16] + bytes((element[16] | 0x80 >> place % 3,)) + element[17:],
        "not below the modulus": (int.from_bytes(element, "big") % 2**384 + field_modulus).to_bytes(ELEMENT, "big"),
        "the modulus": field_modulus.to_bytes(ELEMENT, "big"),
        "one more": (int.from_bytes(element, "big") + 1).to_bytes(ELEMENT, "big"),
        "zero": bytes(ELEMENT),
    }[how]
    return data[:start] + changed + data[start + ELEMENT :]


WHOLE = {
    G1_ADD: point(G1Point, 2) * 2,
    G1_MSM: point(G1Point, 2) + word(3),
    G2_ADD: point(G2Point, 2) * 2,
    G2_MSM: point(G2Point, 2) + word(3),
    PAIRING: point(G1Point, 2) + point(G2Point, 3),
    MAP_G1: (7).to_bytes(ELEMENT, "big"),
    MAP_G2: (7).to_bytes(ELEMENT, "big") * 2,
}
SURE = ("shorter", "longer", "padding", "not below the modulus", "the modulus")


@pytest.mark.parametrize("how", [*SURE, "flags", "one more", "zero"])
@pytest.mark.parametrize("number", WHOLE)
def test_corrupted_input_is_rejected_whenever_py_evm_rejects_it(number, how):
    for place in range(len(WHOLE[number]) // ELEMENT):
        data = damaged(WHOLE[number], place, how)
        found = ours(number, data)
        if how in SURE:
            assert found[0] is None, (place, "every encoding of this kind is wrong")
        else:
            assert found[0] == theirs(number, data)[0], place


@pytest.mark.parametrize("number", WHOLE)
def test_empty_input_is_rejected(number):
    assert ours(number, b"")[0] is None


@pytest.mark.parametrize("place", [0, 1])
def test_pairing_rejects_points_outside_the_subgroups(place):
    parts = [point(G1Point, 2), point(G2Point, 3)]
    parts[place] = outside((G1Point, G2Point)[place], 5)
    assert ours(PAIRING, joined(parts))[0] is None


@pytest.mark.parametrize(("number", "steps"), [(G1_MSM, 3), (G2_MSM, 3), (PAIRING, 9)])
def test_large_input_is_processed_in_interruptible_steps_with_the_same_result(number, steps):
    pair, asked = WHOLE[number], []
    output, _ = ours(number, pair * 130, lambda: asked.append(1))
    assert len(asked) == steps
    if number == PAIRING:
        assert output == word(0)
        opposite = point(G1Point, curve_order - 2) + point(G2Point, 3)
        assert ours(number, (pair + opposite) * 65)[0] == word(1)
    else:
        assert output == ours(number, pair[:-32] + word(3 * 130))[0]
