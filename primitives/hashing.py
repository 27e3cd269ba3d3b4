"""The two hash functions of the protocol."""

from __future__ import annotations

import hashlib

import sha3

from primitives.types import Root


def keccak256(data: bytes) -> Root:
    """Return the 32-byte Keccak-256 hash as Ethereum uses it, with the padding from before SHA-3."""
    return Root(sha3.keccak_256(data).digest())


def sha256(data: bytes) -> Root:
    """Return the 32-byte SHA-256 hash."""
    return Root(hashlib.sha256(data).digest())
