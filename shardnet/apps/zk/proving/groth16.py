"""Groth16 setup, prover and verifier on BLS12-381. arkworks does the curve arithmetic, and GMP multiplies the polynomials.

Polynomials are interpolated over consecutive integers instead of roots of unity, so circuits need no padding and there is no FFT.
Proofs are sound but not zero-knowledge, because a rollup's data is public anyway.
Verifying keys and proofs are encoded as the EIP-2537 precompiles expect.
"""

from __future__ import annotations

import secrets
from collections.abc import Callable, Iterable, Sequence
from functools import cache
from itertools import accumulate
from typing import Any, NamedTuple

from gmpy2 import invert, mpz, pack, unpack
from py_arkworks_bls12381 import GT, G1Point, G2Point, Scalar

from shardnet.apps.zk.rules.constraints import FIELD, MODULUS, Shape, Trace

Progress = Callable[[float], None]
"""Receives an estimate of the finished share of the work, from 0 to 1."""
G1_BYTES = 128
G2_BYTES = 256
PROOF_BYTES = 2 * G1_BYTES + G2_BYTES
_COORDINATE_BYTES = 48
_PADDING = bytes(16)
_WINDOW_BITS = 13
_POINTS_PER_REPORT = 2048


class ProvingKey(NamedTuple):
    """The proving key from a Groth16 setup, together with its verifying key.

    The prover computes a proof's A, B and C from the curve points in `a`, `b` and `c`. `verifying` is the verifying key. Its items are:
    -alpha and beta together; -gamma; -delta; a point for the constant 1; and one point per public input.
    """

    a_variables: list[int]
    b_variables: list[int]
    a: bytes
    b: bytes
    c: bytes
    verifying: list[bytes]


def encode_points(*points: G1Point | G2Point) -> bytes:
    """Encode curve points in the format of the EIP-2537 precompiles."""
    data = b"".join(point.to_xy_bytes_be() for point in points)
    return b"".join(_PADDING + data[at : at + _COORDINATE_BYTES] for at in range(0, len(data), _COORDINATE_BYTES))


def decode_point(data: bytes) -> Any:
    """Decode a G1 or G2 point from the EIP-2537 format. Raise ValueError if the point is malformed or outside its subgroup."""
    coordinates = b"".join(data[at + len(_PADDING) : at + 64] for at in range(0, len(data), 64))
    point = G1Point.from_xy_bytes_be(coordinates) if len(data) == G1_BYTES else G2Point.from_xy_bytes_be(coordinates)
    if encode_points(point) != data:
        raise ValueError("the encoding of the point is not canonical")
    return point


def _scalar(value: Any) -> Scalar:
    return Scalar.from_le_bytes((value % MODULUS).to_bytes(32, "little"))


def _products(factors: Iterable[int]) -> list[int]:
    """Return the running products of `factors` in the scalar field, starting with the empty product 1."""
    return list(accumulate(factors, lambda total, each: total * each % MODULUS, initial=mpz(1)))


def _weights(count: int) -> list[int]:
    """Return the barycentric interpolation weights of `count` consecutive integer points."""
    factorials = _products(range(1, count))
    return [invert((-1) ** (count - 1 - i) * factorials[i] * factorials[-1 - i], MODULUS) for i in range(count)]


def _lagrange(first: int, count: int, at: int) -> tuple[list[int], int]:
    """Evaluate the Lagrange basis and the vanishing polynomial at the point `at`. The domain is the `count` integers from `first` on."""
    vanishing = _products(at - first - i for i in range(count))[-1]
    return [vanishing * weight * invert(at - first - i, MODULUS) % MODULUS for i, weight in enumerate(_weights(count))], vanishing


def _multiples(group: Any, scalars: Sequence[int], progress: Progress, start: float, end: float) -> bytes:
    """Multiply the group's generator by each scalar, and return the encoded points."""
    base = group()
    zero = group.identity()
    tables = []
    points = bytearray()
    for _ in range(0, FIELD.bit_length(), _WINDOW_BITS):
        tables.append(list(accumulate([base] * (2**_WINDOW_BITS - 1), initial=zero)))
        base += tables[-1][-1]
    for index, scalar in enumerate(scalars):
        if index % _POINTS_PER_REPORT == 0:
            progress(start + (end - start) * index / len(scalars))
        points += sum(map(list.__getitem__, tables, unpack(scalar % MODULUS, _WINDOW_BITS)), zero).to_xy_bytes_be()
    return bytes(points)


def _columns(shape: Shape, basis: Sequence[int]) -> list[list[int]]:
    """Evaluate the three QAP polynomials of every variable at one point, given the Lagrange basis at that point."""
    columns = [[mpz(0)] * len(shape.values) for _ in range(3)]
    for row, weight in zip(shape.rows, basis, strict=True):
        for column, terms in zip(columns, row, strict=True):
            for variable, factor in terms.items():
                column[variable] += factor * weight
    return columns


def setup(shape: Shape, progress: Progress = lambda _: None) -> ProvingKey:
    """Run the trusted setup for a circuit and return the keys. Anyone who keeps the setup's five random secrets can forge proofs."""
    tau, alpha, beta, gamma, delta = (mpz(1 + secrets.randbelow(FIELD - 1)) for _ in range(5))
    count = len(shape.rows)
    public = 1 + shape.input_count
    basis, vanishing = _lagrange(0, count, tau)
    u, v, w = _columns(shape, basis)
    mixed = [(beta * x + alpha * y + z) % MODULUS for x, y, z in zip(u, v, w, strict=True)]
    quotient = [each * vanishing for each in _lagrange(count, count - 1, tau)[0]]
    # Variable 0 is always 1, so it carries the constant parts of A and B.
    u[0] = u[0] + alpha
    v[0] = v[0] + beta
    in_a, in_b = ([variable for variable, each in enumerate(column) if each] for column in (u, v))
    over_gamma = invert(gamma, MODULUS)
    over_delta = invert(delta, MODULUS)
    g1 = G1Point()
    g2 = G2Point()
    verifying = [encode_points(g1 * _scalar(-alpha), g2 * _scalar(beta)), *(encode_points(g2 * _scalar(-each)) for each in (gamma, delta))]
    verifying += [encode_points(g1 * _scalar(each * over_gamma)) for each in mixed[:public]]
    a = _multiples(G1Point, [u[each] for each in in_a], progress, 0.3, 0.45)
    b = _multiples(G2Point, [v[each] for each in in_b], progress, 0.45, 0.7)
    c = _multiples(G1Point, [each * over_delta for each in mixed[public:] + quotient], progress, 0.7, 1)
    return ProvingKey(in_a, in_b, a, b, c, verifying)


@cache
def _domain(count: int) -> tuple[int, list[int], int, list[int]]:
    """Precompute the constants for evaluating the quotient polynomial of a circuit with `count` constraints.

    Return (bit width, barycentric weights, reciprocals, values of the vanishing polynomial from `count` on).
    The reciprocals 1/1, 1/2, … are packed into one integer, in fields of that bit width.
    """
    bits = 2 * FIELD.bit_length() + count.bit_length()
    factorials = _products(range(1, 2 * count))
    vanishing = [factorials[count + i] * invert(factorials[i], MODULUS) % MODULUS for i in range(count - 1)]
    return bits, _weights(count), pack([invert(each, MODULUS) for each in range(1, 2 * count - 1)], bits), vanishing


def _quotient(rows: Sequence[tuple[int, int, int]]) -> list[int]:
    """Evaluate the quotient polynomial (a * b - c) / vanishing at the points n to 2n - 2, where n is the number of `rows`."""
    count = len(rows)
    bits, weights, reciprocals, vanishing = _domain(count)

    def extend(side: Sequence[int]) -> list[int]:
        # At a point m, side / vanishing is the sum of side[i] * weights[i] / (m - i). One product of long integers has all these sums.
        product = pack([each * weight % MODULUS for each, weight in zip(side, weights, strict=True)], bits) * reciprocals
        sums = [each % MODULUS for each in unpack(product >> bits * (count - 1), bits)[: count - 1]]
        return sums + [0] * (count - 1 - len(sums))

    return [z * a * b - c for z, a, b, c in zip(vanishing, *map(extend, zip(*rows, strict=True)), strict=True)]


class LoadedKey:
    """A proving key with its curve points decoded. Subgroup checks are skipped, as a bad point only makes proofs invalid."""

    def __init__(self, key: ProvingKey) -> None:
        self.verifying = key.verifying
        self._in_a = key.a_variables
        self._in_b = key.b_variables
        size = 2 * _COORDINATE_BYTES
        self._a = [G1Point.from_xy_bytes_unchecked_be(key.a[at : at + size]) for at in range(0, len(key.a), size)]
        self._b = [G2Point.from_xy_bytes_unchecked_be(key.b[at : at + 2 * size]) for at in range(0, len(key.b), 2 * size)]
        self._c = [G1Point.from_xy_bytes_unchecked_be(key.c[at : at + size]) for at in range(0, len(key.c), size)]

    def prove(self, trace: Trace, progress: Progress = lambda _: None) -> bytes:
        """Return a Groth16 proof: the points A, B and C. The proof is invalid if the witness `trace` violates a constraint."""
        values = [_scalar(each) for each in trace.values]
        progress(0.1)
        private = values[1 + trace.input_count :] + [_scalar(each) for each in _quotient(trace.rows)]
        assert len(private) == len(self._c), "the key belongs to another circuit"
        progress(0.35)
        a = G1Point.multiexp_unchecked(self._a, [values[each] for each in self._in_a])
        progress(0.5)
        b = G2Point.multiexp_unchecked(self._b, [values[each] for each in self._in_b])
        progress(0.7)
        return encode_points(a, b, G1Point.multiexp_unchecked(self._c, private))


def verify(verifying: Sequence[bytes], inputs: Sequence[int], proof: bytes) -> bool:
    """Return whether the proof is valid for these public inputs."""
    if len(proof) != PROOF_BYTES or not all(0 <= each < FIELD for each in inputs):
        return False
    try:
        a, b, c = map(decode_point, (proof[:G1_BYTES], proof[G1_BYTES:-G1_BYTES], proof[-G1_BYTES:]))
    except ValueError:
        return False
    alpha, beta, gamma, delta, total, *points = map(decode_point, (verifying[0][:G1_BYTES], verifying[0][G1_BYTES:], *verifying[1:]))
    for point, value in zip(points, inputs, strict=True):
        total += point * _scalar(value)
    return GT.pairing_check([a, alpha, total, c], [b, beta, gamma, delta])
