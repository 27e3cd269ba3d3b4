"""Signer recovery on secp256k1, the curve of Ethereum accounts."""

from __future__ import annotations

from coincurve._libsecp256k1 import ffi, lib  # type: ignore[import-not-found]
from coincurve.context import GLOBAL_CONTEXT
from coincurve.flags import EC_UNCOMPRESSED

from primitives.hashing import keccak256
from primitives.types import Address

HASH_BYTES = 32
SIGNATURE_BYTES = 65
KEY_BYTES = 65
"""Size of an uncompressed public key: a tag, x and y."""
RECOVERY_ID_MAX = 3
_SIGNATURE = ffi.typeof("secp256k1_ecdsa_recoverable_signature *")
_KEY = ffi.typeof("secp256k1_pubkey *")
_ENCODED_KEY = ffi.typeof(f"unsigned char[{KEY_BYTES}]")
_SIZE = ffi.typeof("size_t *")


def recover(message: bytes, signature: bytes) -> Address | None:
    """Return the address that signed the 32-byte hash `message`, or None if the signature is invalid. This takes about 45 us.

    `signature` is r and s with 32 bytes each, followed by one byte for the parity of y.
    This calls libsecp256k1 directly, because coincurve's classes add a tenth to the largest cost of a transaction.
    """
    # The library reads fixed lengths, and aborts the process on a larger recovery id.
    if len(message) != HASH_BYTES or len(signature) != SIGNATURE_BYTES or signature[-1] > RECOVERY_ID_MAX:
        return None
    context = GLOBAL_CONTEXT.ctx
    parsed = ffi.new(_SIGNATURE)
    key = ffi.new(_KEY)
    if not lib.secp256k1_ecdsa_recoverable_signature_parse_compact(context, parsed, signature, signature[-1]):
        return None
    if not lib.secp256k1_ecdsa_recover(context, key, parsed, message):
        return None
    encoded = ffi.new(_ENCODED_KEY)
    lib.secp256k1_ec_pubkey_serialize(context, encoded, ffi.new(_SIZE, KEY_BYTES), key, EC_UNCOMPRESSED)
    return Address(keccak256(ffi.buffer(encoded)[1:])[12:])
