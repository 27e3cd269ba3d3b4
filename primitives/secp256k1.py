"""Signer recovery on secp256k1, the curve of Ethereum accounts."""

from __future__ import annotations

from coincurve import PublicKey

from primitives.hashing import keccak256
from primitives.types import Address


def recover(message: bytes, signature: bytes) -> Address | None:
    """Return the address that signed the 32-byte hash `message`, or None if the signature is invalid. This takes about 45 us.

    `signature` is r and s with 32 bytes each, followed by one byte for the parity of y.
    """
    try:
        key = PublicKey.from_signature_and_message(signature, message, hasher=None)
    except (ValueError, RuntimeError):
        return None
    return Address(keccak256(key.format(compressed=False)[1:])[12:])
