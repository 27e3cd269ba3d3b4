"""The signature scheme for votes, and certificate verification (docs/reference/protocol/consensus.md#simplex)."""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Mapping
from typing import Protocol

from consensus.committee import Committee, positions_of
from primitives import bls
from primitives.errors import ConsensusReason, InvalidConsensusMessage
from primitives.hashing import sha256
from primitives.types import ZERO_ROOT, Root
from primitives.votes import Certificate, VoteKind, vote_signing_root

VERIFIED_CERTIFICATES_MAX = 4096
OWN_SIGNATURES_MAX = 64
"""Maximum number of this node's recent signatures that are cached, so that it need not verify them in its own blocks."""


class SignatureScheme(Protocol):
    """Signs with this node's validator keys, and verifies the signatures of any validator."""

    def sign(self, validator_index: int, message: bytes) -> bytes:
        """Return a local validator's 96-byte signature of `message`."""

    def can_sign(self, validator_index: int) -> bool:
        """Return whether this node has the validator's secret key."""

    def verify(self, public_key: bytes, message: bytes, signature: bytes) -> bool:
        """Return whether `signature` is this key's signature of `message`. Malformed input gives False."""

    def aggregate(self, signatures: tuple[bytes, ...]) -> bytes:
        """Combine signatures of one message into one. Raise `InvalidSignature` if there are none or one is malformed."""

    def fast_aggregate_verify(self, public_keys: tuple[bytes, ...], message: bytes, signature: bytes) -> bool:
        """Return whether `signature` aggregates all these keys' signatures of `message`. Malformed input gives False."""


class VerifiedCache:
    """An LRU cache of signatures or certificates that are known to be valid."""

    def __init__(self, capacity: int = VERIFIED_CERTIFICATES_MAX) -> None:
        self._capacity = capacity
        self._keys: OrderedDict[bytes, None] = OrderedDict()

    def __contains__(self, key: bytes) -> bool:
        if key not in self._keys:
            return False
        self._keys.move_to_end(key)
        return True

    def __len__(self) -> int:
        return len(self._keys)

    def add(self, key: bytes) -> None:
        """Mark `key` as verified, evicting the least recently used entry if the cache is full."""
        self._keys[key] = None
        self._keys.move_to_end(key)
        if len(self._keys) > self._capacity:
            self._keys.popitem(last=False)


class BlsScheme:
    """Signs with this node's BLS12-381 validator keys, and verifies signatures. Signatures that it made recently pass without a check."""

    def __init__(self, secret_keys: Mapping[int, bls.SecretKey]) -> None:
        self._keys = dict(secret_keys)
        self._own = VerifiedCache(OWN_SIGNATURES_MAX)

    def sign(self, validator_index: int, message: bytes) -> bytes:
        key = self._keys[validator_index]
        signature = key.sign(message)
        self._own.add(key.public_key + signature + message)
        return signature

    def can_sign(self, validator_index: int) -> bool:
        return validator_index in self._keys

    def verify(self, public_key: bytes, message: bytes, signature: bytes) -> bool:
        return public_key + signature + message in self._own or bls.verify(public_key, message, signature)

    def aggregate(self, signatures: tuple[bytes, ...]) -> bytes:
        return bls.aggregate(signatures)

    def fast_aggregate_verify(self, public_keys: tuple[bytes, ...], message: bytes, signature: bytes) -> bool:
        return bls.fast_aggregate_verify(public_keys, message, signature)


def _key(certificate: Certificate, committee: Committee, message: bytes) -> bytes:
    """Return the cache key of a verified certificate: a hash of its signature, signers, committee and signed message."""
    return sha256(committee.digest + message + bytes(certificate.participation) + certificate.signature)


def mark_verified(certificate: Certificate, committee: Committee, message: bytes, verified: VerifiedCache) -> None:
    """Add a certificate to the cache of verified ones. Use this when this node built the certificate from verified votes."""
    verified.add(_key(certificate, committee, message))


def verify_certificate(
    certificate: Certificate,
    committee: Committee,
    scheme: SignatureScheme,
    fork_version: int,
    genesis_root: Root,
    verified: VerifiedCache | None = None,
) -> None:
    """Verify a certificate's form, quorum and aggregate signature. Unsigned placeholder certificates (`VoteKind.BASE`) are rejected.

    The caller must pass the committee for the chain and epoch that the certificate names.

    Raises:
        InvalidConsensusMessage: BAD_CERTIFICATE or NO_QUORUM.
    """
    kinds = (VoteKind.NOTARIZE, VoteKind.NULLIFY, VoteKind.FINALIZE)
    if certificate.kind not in kinds or certificate.view < 1:
        raise InvalidConsensusMessage(ConsensusReason.BAD_CERTIFICATE, "the certificate has an unknown kind, or is for view 0")
    if (certificate.kind == VoteKind.NULLIFY) != (certificate.root == ZERO_ROOT):
        raise InvalidConsensusMessage(ConsensusReason.BAD_CERTIFICATE, "the certificate lacks a block root, or is a nullification with one")
    if len(certificate.participation) != len(committee.members):
        raise InvalidConsensusMessage(ConsensusReason.BAD_CERTIFICATE, "the number of participation bits differs from the committee's size")
    signers = positions_of(certificate.participation)
    if not committee.has_quorum(signers):
        raise InvalidConsensusMessage(ConsensusReason.NO_QUORUM)
    message = vote_signing_root(fork_version, genesis_root, certificate.instance, certificate.view, certificate.kind, certificate.root)
    key = _key(certificate, committee, message)
    if verified is not None and key in verified:
        return
    keys = tuple(committee.members[position].public_key for position in signers)
    if not scheme.fast_aggregate_verify(keys, message, certificate.signature):
        raise InvalidConsensusMessage(ConsensusReason.BAD_CERTIFICATE, "the aggregate signature does not verify")
    if verified is not None:
        verified.add(key)
