"""The precompiled contract 0x0a, KZG point evaluation (EIP-4844).

Verification needs only one point of the trusted setup. It is a constant here, so no setup file is ever read.
"""

from __future__ import annotations

import hashlib

from py_arkworks_bls12381 import GT, G1Point, G2Point, Scalar

from shard.engine.interface import Meter
from shard.engine.precompiles.contract import InvalidInput, Precompile, fixed

FIELD_ELEMENTS_PER_BLOB = 4096
BLS_MODULUS = 0x73EDA753299D7D483339D80809A1D80553BDA402FFFE5BFEFFFFFFFF00000001
SECRET_POINT = bytes.fromhex(
    "b5bfd7dd8cdeb128843bc287230af38926187075cbfbefa81009a2ce615ac53d2914e5870cb452d2afaaab24f3499f72"
    "185cbfee53492714734429b7b38608e23926c911cceceac9a36851477ba4c60b087041de621000edc98edada20c1def2"
)
"""The G2 generator times the secret of Ethereum's KZG ceremony: the second `g2_monomial` point of the trusted setup."""
_OUTPUT = FIELD_ELEMENTS_PER_BLOB.to_bytes(32, "big") + BLS_MODULUS.to_bytes(32, "big")
_INPUT_BYTES = 192
_ONE = Scalar(1)
_GENERATOR = G1Point()
_PAIRED = [G2Point(), G2Point.from_compressed_bytes(SECRET_POINT)]


def _point(data: bytes) -> G1Point:
    point = G1Point.from_compressed_bytes(data)
    # The library decodes any bytes with the infinity flag as the identity, so check that the encoding is canonical.
    if bytes(point.to_compressed_bytes()) != data:
        raise ValueError("the point is not canonically encoded")
    return point


def _run(data: bytes, _meter: Meter) -> bytes:
    """Verify the proof that the committed polynomial has the value `y` at `z`."""
    if len(data) != _INPUT_BYTES:
        raise InvalidInput(f"the input has {len(data)} bytes instead of {_INPUT_BYTES}")
    if data[:32] != b"\x01" + hashlib.sha256(data[96:144]).digest()[1:]:
        raise InvalidInput("the versioned hash does not match the KZG commitment")
    try:
        z = Scalar.from_be_bytes(data[32:64])
        y = Scalar.from_be_bytes(data[64:96])
        commitment = _point(data[96:144])
        proof = _point(data[144:])
    except ValueError as error:
        raise InvalidInput(str(error)) from error
    # e(commitment - y, 1) = e(proof, secret - z), with z moved to the left side, where it costs less
    left = G1Point.multiexp_unchecked([commitment, _GENERATOR, proof], [_ONE, -y, z])
    if not GT.pairing_check([left, -proof], _PAIRED):
        raise InvalidInput("the KZG proof is invalid")
    return _OUTPUT


POINT_EVALUATION = Precompile("KZG point evaluation", fixed(50_000), _run)
