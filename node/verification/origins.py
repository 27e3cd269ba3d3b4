"""Ties a record to the deployment that it was verified for.

Contracts that differ only in their constructors can have equal runtime code. Only their init code tells them apart: the creation code,
followed by the constructor's arguments.
"""

from __future__ import annotations

from hashlib import sha256
from typing import Literal

import msgspec

Fit = Literal["different", "unknown", "same"]
"""How a source's creation code compares with the init code of a deployment."""


class Target(msgspec.Struct, frozen=True):
    """A deployed contract. `address` is in lower case, and `init_code` is empty if the node does not know it."""

    shard: int
    address: str
    init_code: bytes = b""

    @property
    def init_digest(self) -> str:
        return sha256(self.init_code).hexdigest() if self.init_code else ""


class Fingerprint(msgspec.Struct, frozen=True, rename="camel"):
    """Identifies creation code. It leaves out the runtime code inside, which has libraries and hashes, and is compared separately."""

    length: int
    runtime_start: int
    runtime_end: int
    digest: str

    def fit(self, init_code: bytes) -> Fit:
        """Compare with the init code of a deployment, ignoring the constructor's arguments."""
        if not init_code:
            return "unknown"
        digest = _digest(init_code[: self.length], self.runtime_start, self.runtime_end)
        return "same" if digest == self.digest else "different"


class Origin(msgspec.Struct, frozen=True, rename="camel"):
    """The deployment that a record was verified for."""

    shard: int
    address: str
    init_digest: str
    """The digest of the deployment's init code, or empty. It tells apart the contracts that one address has had."""
    creation: Fingerprint
    """The creation code that the record's sources compile to."""
    fit: Fit
    """The result at the time of the verification. It outlasts the pruning of the deployment's block."""


def fingerprint(creation_code: bytes, runtime_code: bytes) -> Fingerprint:
    """Return the fingerprint of a compiler's output."""
    start = creation_code.rfind(runtime_code)
    span = (0, 0) if start < 0 else (start, start + len(runtime_code))
    return Fingerprint(len(creation_code), *span, _digest(creation_code, *span))


def origin_of(target: Target, creation: Fingerprint) -> Origin:
    """Return the origin of a record that is verified for `target`."""
    return Origin(target.shard, target.address, target.init_digest, creation, creation.fit(target.init_code))


def _digest(code: bytes, start: int, end: int) -> str:
    return sha256(code[:start] + code[end:]).hexdigest()
