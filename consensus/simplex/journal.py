"""The engine's on-disk records, and how to read them back after a restart (docs/reference/protocol/consensus.md#simplex).

Values are SSZ, and numbers in keys are big-endian. The keys are:

- `w`: the current view
- `p`: this node's newest proposal
- `v/` + view + kind + validator: a vote
- `c/` + view + flag: a notarization or finalization (flag 0), or a nullification (flag 1)
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from consensus.simplex.events import Persist
from primitives.errors import EncodingReason, InvalidEncoding
from primitives.ssz import Container, Uint64
from primitives.votes import Certificate, Proposal, Vote, VoteKind

VIEW_KEY = b"w"
PROPOSAL_KEY = b"p"
VOTE_PREFIX = b"v/"
CERTIFICATE_PREFIX = b"c/"


@dataclass(frozen=True, slots=True)
class EnteredView(Container):
    """The persisted record of a validator's current view."""

    view: Uint64


@dataclass(frozen=True, slots=True)
class Restored:
    """The view, votes, certificates and proposal that a consensus engine reads back from disk after a restart."""

    view: int
    """The view that this node was in before the restart, or 0 if it never ran consensus for this committee."""
    votes: tuple[Vote, ...]
    """This node's own votes, sorted by view, kind and validator."""
    certificates: tuple[Certificate, ...]
    proposal: Proposal | None


def vote_key(view: int, kind: int, validator: int) -> bytes:
    """Return the database key of a local validator's vote."""
    return VOTE_PREFIX + view.to_bytes(8, "big") + kind.to_bytes(1, "big") + validator.to_bytes(4, "big")


def certificate_key(certificate: Certificate) -> bytes:
    """Return a certificate's database key. A view's finalization and notarization share one key."""
    nullifies = certificate.kind == VoteKind.NULLIFY
    return CERTIFICATE_PREFIX + certificate.view.to_bytes(8, "big") + nullifies.to_bytes(1, "big")


def binds(key: bytes) -> bool:
    """Return whether the record under `key` is needed to prevent double voting after a restart.

    Votes and the current view number are needed. So are certificates: once a finalization is stored, the older votes are deleted.
    """
    return key == VIEW_KEY or key.startswith((VOTE_PREFIX, CERTIFICATE_PREFIX))


def persist_view(view: int) -> Persist:
    """Return the effect that persists the number of the view that this node has entered."""
    return Persist(VIEW_KEY, EnteredView(view).encode())


def persist_proposal(proposal: Proposal) -> Persist:
    """Return the effect that persists this node's proposal, replacing the previous one."""
    return Persist(PROPOSAL_KEY, proposal.encode())


def persist_vote(vote: Vote) -> Persist:
    """Return the effect that persists a local validator's vote."""
    return Persist(vote_key(vote.view, vote.kind, vote.validator), vote.encode())


def persist_certificate(certificate: Certificate) -> Persist:
    """Return the effect that persists a certificate."""
    return Persist(certificate_key(certificate), certificate.encode())


def read_records(records: Mapping[bytes, bytes]) -> Restored:
    """Decode the view, votes, certificates and proposal that a consensus engine persisted.

    Raises:
        InvalidEncoding: the records are damaged. The node must then not start, because its validators could vote twice.
    """
    view = 0
    votes = []
    certificates = []
    proposal = None
    for key, value in sorted(records.items()):
        if key == VIEW_KEY:
            view = EnteredView.decode(value).view
        elif key == PROPOSAL_KEY:
            proposal = Proposal.decode(value)
        elif key.startswith(VOTE_PREFIX):
            votes.append(Vote.decode(value))
        elif key.startswith(CERTIFICATE_PREFIX):
            certificates.append(Certificate.decode(value))
        else:
            raise InvalidEncoding(EncodingReason.UNKNOWN_KIND, f"unknown consensus record key {key.hex()}")
    return Restored(view, tuple(votes), tuple(certificates), proposal)
