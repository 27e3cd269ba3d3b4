"""The precompiled contracts 0x01 to 0x04: ecrecover, SHA-256, RIPEMD-160 and identity."""

from __future__ import annotations

import hashlib

from Crypto.Hash import RIPEMD160 as ripemd160  # noqa: N811

from primitives.secp256k1 import recover
from shard.engine.interface import Meter
from shard.engine.precompiles.contract import Precompile, by_words, fixed


def _recover(data: bytes, _meter: Meter) -> bytes:
    """Return the address that signed a hash, padded to 32 bytes. An invalid signature gives an empty output, not an error."""
    data = data[:128].ljust(128, b"\0")
    v = int.from_bytes(data[32:64], "big")
    if v not in (27, 28):
        return b""
    signer = recover(data[:32], data[64:] + bytes((v - 27,)))
    return b"" if signer is None else signer.rjust(32, b"\0")


ECRECOVER = Precompile("ecrecover", fixed(3000), _recover)
SHA256 = Precompile("SHA-256", by_words(60, 12), lambda data, _: hashlib.sha256(data).digest())
# hashlib's RIPEMD-160 comes from OpenSSL, and OpenSSL 3.0.0 to 3.0.6 do not load it by default.
RIPEMD160 = Precompile("RIPEMD-160", by_words(600, 120), lambda data, _: ripemd160.new(data).digest().rjust(32, b"\0"))
IDENTITY = Precompile("identity", by_words(15, 3), lambda data, _: data)
