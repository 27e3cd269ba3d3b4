"""The two hash functions of the protocol."""

from __future__ import annotations

import hashlib

from primitives.types import Root

try:
    from sha3 import keccak_256
except ImportError:  # safe-pysha3 has wheels for Linux only
    from Crypto.Hash import keccak

    def keccak_256(data: bytes) -> keccak.Keccak_Hash:  # type: ignore[misc]
        """Return a Keccak-256 hash object of pycryptodome."""
        return keccak.new(data=data, digest_bits=256)


def keccak256(data: bytes) -> Root:
    """Return the 32-byte Keccak-256 hash as Ethereum uses it, with the padding from before SHA-3."""
    return keccak_256(data).digest()  # type: ignore[return-value]  # Calling `Root` costs time, and this is a hot path.


def sha256(data: bytes) -> Root:
    """Return the 32-byte SHA-256 hash."""
    return Root(hashlib.sha256(data).digest())
