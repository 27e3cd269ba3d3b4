"""Vote storage and counting. Signatures are verified as one aggregate. If the aggregate is invalid, bisection finds the bad votes."""

from __future__ import annotations

from dataclasses import dataclass, field

from consensus.committee import Committee
from consensus.evidence import contradicts, make_evidence
from consensus.signatures import SignatureScheme
from consensus.simplex.events import Peer
from consensus.simplex.limits import REPORTED_MAX, ROOTS_PER_VOTER_MAX
from primitives.blocks import Evidence
from primitives.errors import InvalidSignature
from primitives.types import Root
from primitives.votes import Certificate, Instance, Vote, vote_signing_root

Ballot = tuple[int, bytes]
"""The choice that a vote expresses, as (vote kind, block root). Within a view, only votes for the same choice can be aggregated."""


@dataclass(slots=True)
class Entry:
    """A stored vote, with its origin and whether its signature is verified."""

    vote: Vote
    position: int
    peer: Peer | None
    """The peer that published the vote, or None for this node's own."""
    verified: bool
    is_genuine: bool | None = field(default=None, compare=False)
    """Cached result of the signature check in `VoteBook.has_vote`, or None before that check. Only monitoring uses it."""


@dataclass(slots=True)
class Outcome:
    """The result of adding or counting votes: whether a vote was stored, any double-vote evidence, and peers to penalize."""

    kept: bool = False
    over_limit: bool = False
    evidence: Evidence | None = None
    blamed: list[Peer] = field(default_factory=list)


class VoteBook:
    """Stores a committee's votes by view and member, detects double votes, and aggregates quorums into certificates."""

    def __init__(self, instance: Instance, committee: Committee, scheme: SignatureScheme, fork_version: int, genesis_root: Root) -> None:
        self._instance = instance
        self._committee = committee
        self._scheme = scheme
        self._fork_version = fork_version
        self._genesis_root = genesis_root
        self._votes: dict[int, dict[int, list[Entry]]] = {}
        self._signing_roots: dict[int, dict[Ballot, bytes]] = {}
        self._reported: dict[tuple[int, int], None] = {}

    def message(self, view: int, kind: int, root: bytes) -> bytes:
        """Return the signing root of a vote with this view, kind and block root."""
        ballots = self._signing_roots.setdefault(view, {})
        if (kind, root) not in ballots:
            ballots[kind, root] = vote_signing_root(self._fork_version, self._genesis_root, self._instance, view, kind, root)
        return ballots[kind, root]

    def verify(self, vote: Vote, position: int) -> bool:
        message = self.message(vote.view, vote.kind, vote.root)
        return self._scheme.verify(self._committee.members[position].public_key, message, vote.signature)

    def _check(self, entry: Entry, outcome: Outcome) -> bool:
        """Return whether a stored vote's signature is valid, and cache a valid result. Remove an invalid vote and blame its sender."""
        entry.verified = entry.verified or self.verify(entry.vote, entry.position)
        if not entry.verified:
            mine = self._votes.get(entry.vote.view, {}).get(entry.position, [])
            if entry in mine:
                mine.remove(entry)
            if entry.peer is not None:
                outcome.blamed.append(entry.peer)
        return entry.verified

    def add(self, vote: Vote, position: int, peer: Peer | None, verified: bool = False) -> Outcome:
        """Store a vote, ignoring duplicates. If it conflicts with the member's other votes, verify the signatures at once."""
        outcome = Outcome()
        entry = Entry(vote, position, peer, verified)
        mine = self._votes.setdefault(vote.view, {}).setdefault(position, [])
        twin = _same_ballot(mine, vote)
        if twin is not None and twin.vote.signature == vote.signature:
            twin.verified = twin.verified or verified
            return outcome
        rivals = [e for e in mine if contradicts(e.vote, vote)]
        if (twin is not None or rivals) and not self._check(entry, outcome):
            if twin is not None:
                self._check(twin, outcome)
            return outcome
        if twin is not None and self._check(twin, outcome):
            return outcome
        rivals = [rival for rival in rivals if self._check(rival, outcome)]
        if rivals and (vote.view, position) not in self._reported:
            self._report(vote.view, position)
            outcome.evidence = make_evidence(rivals[0].vote, vote)
        if sum(rival.vote.kind == vote.kind for rival in rivals) >= ROOTS_PER_VOTER_MAX:
            outcome.over_limit = True
            return outcome
        mine.append(entry)
        outcome.kept = True
        return outcome

    def _report(self, view: int, position: int) -> None:
        self._reported[view, position] = None
        if len(self._reported) > REPORTED_MAX:
            del self._reported[next(iter(self._reported))]

    def _entries(self, view: int, ballot: Ballot) -> list[Entry]:
        by_member = self._votes.get(view, {})
        (kind, root) = ballot
        return [e for position in sorted(by_member) for e in by_member[position] if e.vote.kind == kind and e.vote.root == root]

    def form_certificate(self, view: int, kind: int, root: bytes, outcome: Outcome) -> Certificate | None:
        """Return a certificate if a quorum has cast this vote, otherwise None. Report any forged votes in `outcome`."""
        entries = self._entries(view, (kind, root))
        while self._committee.has_quorum([entry.position for entry in entries]):
            message = self.message(view, kind, root)
            signature = self._aggregate(entries, message)
            if signature is not None:
                signers = {entry.position for entry in entries}
                bits = tuple(position in signers for position in range(len(self._committee.members)))
                return Certificate(self._instance, view, kind, root, bits, signature)
            self._search(entries, message, outcome)
            entries = self._entries(view, (kind, root))
        return None

    def _aggregate(self, entries: list[Entry], message: bytes) -> bytes | None:
        """Return the votes' aggregate signature and mark them as verified, or return None if any is invalid."""
        try:
            signature = self._scheme.aggregate(tuple(entry.vote.signature for entry in entries))
        except InvalidSignature:
            return None
        if not all(entry.verified for entry in entries):
            keys = tuple(self._committee.members[entry.position].public_key for entry in entries)
            if not self._scheme.fast_aggregate_verify(keys, message, signature):
                return None
        for entry in entries:
            entry.verified = True
        return signature

    def _search(self, entries: list[Entry], message: bytes, outcome: Outcome) -> None:
        """Find and remove the votes with invalid signatures among `entries`, by bisection."""
        if len(entries) == 1:
            self._check(entries[0], outcome)
            return
        for half in (entries[: len(entries) // 2], entries[len(entries) // 2 :]):
            if self._aggregate(half, message) is None:
                self._search(half, message, outcome)

    def has_verified(self, view: int, position: int, kind: int, outcome: Outcome) -> bool:
        """Return whether this member has a valid vote of this kind in `view`, verifying it if necessary."""
        for entry in self._of(view, position):
            if entry.vote.kind == kind and self._check(entry, outcome):
                return True
        return False

    def has_verified_in(self, views: range, position: int, outcome: Outcome) -> bool:
        """Return whether a committee member has cast a validly signed vote in any of the given views."""
        return any(self._check(entry, outcome) for view in views for entry in self._of(view, position))

    def _of(self, view: int, position: int) -> tuple[Entry, ...]:
        by_member = self._votes.get(view)
        return () if by_member is None else tuple(by_member.get(position, ()))

    def has_vote(self, view: int, position: int, kind: int | None = None) -> bool:
        """Return whether a committee member has cast a valid vote in the view. If `kind` is given, only such votes count."""
        return any(kind in (None, entry.vote.kind) and self._is_genuine(entry) for entry in self._of(view, position))

    def _is_genuine(self, entry: Entry) -> bool:
        if entry.is_genuine is None:
            entry.is_genuine = entry.verified or self.verify(entry.vote, entry.position)
        return entry.is_genuine

    def prune(self, below: int) -> None:
        for book in (self._votes, self._signing_roots):
            for view in [view for view in book if view < below]:
                del book[view]

    def __len__(self) -> int:
        return sum([sum(map(len, members.values())) for members in self._votes.values()])


def _same_ballot(entries: list[Entry], vote: Vote) -> Entry | None:
    for entry in entries:
        if entry.vote.kind == vote.kind and entry.vote.root == vote.root:
            return entry
    return None
