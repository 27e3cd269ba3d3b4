"""BLS12-381 signatures with minimal public keys and proofs of possession.

The curve arithmetic comes from blst through `pyblst`. This module implements the scheme `BLS_SIG_BLS12381G2_XMD:SHA-256_SSWU_RO_POP_` of
draft-irtf-cfrg-bls-signature. tests/conformance/curves.py runs the vectors of consensus-spec-tests.
"""

from __future__ import annotations

import functools
import hashlib
import hmac
from collections import OrderedDict

from pyblst import BlstP1Element, BlstP2Element, final_verify, miller_loop

from primitives.errors import InvalidSignature, SignatureReason

SIGNATURE_DOMAIN = b"BLS_SIG_BLS12381G2_XMD:SHA-256_SSWU_RO_POP_"
POSSESSION_DOMAIN = b"BLS_POP_BLS12381G2_XMD:SHA-256_SSWU_RO_POP_"
CURVE_ORDER = 0x73EDA753299D7D483339D80809A1D80553BDA402FFFE5BFEFFFFFFFF00000001
SECRET_KEY_BYTES = 32
PUBLIC_KEY_BYTES = 48
SIGNATURE_BYTES = 96
_KEY_CACHE_MAX = 8192
_MESSAGE_CACHE_MAX = 16
_SIGNATURE_CACHE_MAX = 256
_GENERATOR = BlstP1Element.uncompress(
    bytes.fromhex("97f1d3a73197d7942695638c4fa9ac0fc3688c4f9774b905a14e3a3f171bac586c55e83ff97a1aeffb3af00adb22c6bb")
)
_NO_KEY = BlstP1Element()
_signature_points: OrderedDict[bytes, BlstP2Element] = OrderedDict()
"""Recent signatures as curve points. A vote is aggregated several times, and decoding it costs as much as signing."""


class SecretKey:
    """A validator's secret key. It is never printed or compared."""

    __slots__ = ("_scalar", "public_key")

    def __init__(self, data: bytes) -> None:
        """Load a key from 32 big-endian bytes, whose value must be at least 1 and below the curve order.

        Raises:
            InvalidSignature: BAD_KEY when the value is out of range.
        """
        value = int.from_bytes(data, "big")
        if len(data) != SECRET_KEY_BYTES or not 0 < value < CURVE_ORDER:
            raise InvalidSignature(
                SignatureReason.BAD_KEY, "the secret key is invalid: expected 32 bytes with a value above 0 and below the curve order"
            )
        self._scalar = value
        self.public_key = bytes(_GENERATOR.scalar_mul(value).compress())

    def sign(self, message: bytes) -> bytes:
        """Return the 96-byte signature of `message`."""
        point = _message_point(message).scalar_mul(self._scalar)
        signature = bytes(point.compress())
        _cache_signature(signature, point)
        return signature

    def prove_possession(self) -> bytes:
        """Return a 96-byte proof of possession of this key. Such proofs prevent rogue-key attacks on aggregate signatures."""
        return bytes(BlstP2Element.hash_to_group(self.public_key, POSSESSION_DOMAIN).scalar_mul(self._scalar).compress())

    def __repr__(self) -> str:
        return f"SecretKey(public_key={self.public_key.hex()[:16]}…)"


def derive_secret_key(seed: bytes) -> SecretKey:
    """Derive a key from at least 32 bytes of entropy, by KeyGen of draft-irtf-cfrg-bls-signature, section 2.3.

    Raises:
        InvalidSignature: BAD_KEY when the seed is too short.
    """
    if len(seed) < 32:
        raise InvalidSignature(SignatureReason.BAD_KEY, "the key seed is shorter than 32 bytes")
    salt = b"BLS-SIG-KEYGEN-SALT-"
    value = 0
    while value == 0:
        salt = hashlib.sha256(salt).digest()
        pseudorandom = hmac.new(salt, seed + b"\0", hashlib.sha256).digest()
        block = b""
        output = b""
        for counter in (1, 2):
            block = hmac.new(pseudorandom, block + (48).to_bytes(2, "big") + bytes([counter]), hashlib.sha256).digest()
            output += block
        value = int.from_bytes(output[:48], "big") % CURVE_ORDER
    return SecretKey(value.to_bytes(32, "big"))


@functools.lru_cache(maxsize=_KEY_CACHE_MAX)
def _public_key_point(data: bytes) -> BlstP1Element:
    if len(data) != PUBLIC_KEY_BYTES:
        raise InvalidSignature(SignatureReason.BAD_KEY, "the public key is not 48 bytes long")
    try:
        point = BlstP1Element.uncompress(data)
    except ValueError as error:
        raise InvalidSignature(SignatureReason.BAD_KEY, str(error)) from error
    if point == _NO_KEY:
        raise InvalidSignature(SignatureReason.BAD_KEY, "the public key is the point at infinity")
    return point


@functools.lru_cache(maxsize=_MESSAGE_CACHE_MAX)
def _message_point(message: bytes) -> BlstP2Element:
    """Hash a message to the curve. Cached, because all validators sign the same vote."""
    return BlstP2Element.hash_to_group(message, SIGNATURE_DOMAIN)


def _signature_point(data: bytes) -> BlstP2Element:
    if len(data) != SIGNATURE_BYTES:
        raise InvalidSignature(SignatureReason.BAD_SIGNATURE, "the signature is not 96 bytes long")
    point = _signature_points.get(data)
    if point is None:
        try:
            point = BlstP2Element.uncompress(data)
        except ValueError as error:
            raise InvalidSignature(SignatureReason.BAD_SIGNATURE, str(error)) from error
        _cache_signature(data, point)
    return point


def _cache_signature(data: bytes, point: BlstP2Element) -> None:
    _signature_points[data] = point
    if len(_signature_points) > _SIGNATURE_CACHE_MAX:
        _signature_points.popitem(last=False)


def _pairing_holds(key: BlstP1Element, hashed: BlstP2Element, signature: BlstP2Element) -> bool:
    return bool(final_verify(miller_loop(key, hashed), miller_loop(_GENERATOR, signature)))


def verify(public_key: bytes, message: bytes, signature: bytes) -> bool:
    """Return whether `public_key` signed `message`. Malformed input returns False."""
    return fast_aggregate_verify((public_key,), message, signature)


def verify_possession(public_key: bytes, proof: bytes) -> bool:
    """Return whether `proof` is a valid proof of possession of `public_key`."""
    hashed = BlstP2Element.hash_to_group(public_key, POSSESSION_DOMAIN)
    try:
        return _pairing_holds(_public_key_point(public_key), hashed, _signature_point(proof))
    except InvalidSignature:
        return False


def fast_aggregate_verify(public_keys: tuple[bytes, ...], message: bytes, signature: bytes) -> bool:
    """Return whether `signature` is a valid aggregate signature of `message` by all of `public_keys`.

    Return False if there are no keys. Also return False if the keys sum to the point at infinity, since anyone can sign for that key.
    """
    if not public_keys:
        return False
    try:
        point = _signature_point(signature)
        total = _public_key_point(public_keys[0])
        for key in public_keys[1:]:
            total = total + _public_key_point(key)
    except InvalidSignature:
        return False
    if total == _NO_KEY:
        return False
    return _pairing_holds(total, _message_point(message), point)


def aggregate(signatures: tuple[bytes, ...]) -> bytes:
    """Return the 96-byte aggregate of one or more signatures.

    Raises:
        InvalidSignature: there are no signatures, or one is not a point of the subgroup.
    """
    if not signatures:
        raise InvalidSignature(SignatureReason.BAD_SIGNATURE, "there are no signatures to aggregate")
    total = _signature_point(signatures[0])
    for signature in signatures[1:]:
        total = total + _signature_point(signature)
    combined = bytes(total.compress())
    _cache_signature(combined, total)  # It is usually verified next.
    return combined
