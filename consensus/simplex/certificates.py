"""Certificate storage for a consensus instance, and the choice of a proposal's parent (docs/reference/protocol/consensus.md#simplex)."""

from __future__ import annotations

from collections.abc import Iterator

from consensus.simplex.limits import CERTIFIED_VIEWS_MAX
from primitives.types import Root
from primitives.votes import Certificate, Instance, VoteKind, base_certificate


class CertificateBook:
    """Stores quorum certificates by view. A view can have two: one that notarizes or finalizes its block, and one that skips the view.

    View 0 holds an unsigned placeholder certificate for the block that the committee starts from.
    """

    def __init__(self, instance: Instance, base: Root, first_view: int = 1) -> None:
        """Create an empty certificate store for one committee. `base` is the root of the block that the committee builds on.

        Consensus starts at `first_view`, which is 1 unless a developer has reverted the chain to a snapshot.
        """
        self.base = base_certificate(instance, base)
        self._first_view = first_view
        self.notarized: dict[int, Certificate] = {0: self.base}
        """Notarizations by view. A finalization replaces the notarization of its view."""
        self.nullified: dict[int, Certificate] = {}
        self.newest = 0
        """Highest view that has a notarization or a finalization."""
        self.final = 0
        """Highest view with a finalization certificate, or 0 if there is none. This node may not have the finalized block yet."""
        self._evicted = 0
        """Highest view whose certificates the full store has evicted."""
        self._first_seen_ms: dict[Root, int] = {}

    def start(self, now_ms: int) -> None:
        """Record when the committee started. The deadline for its first proposal is measured from that time."""
        self._first_seen_ms[Root(self.base.root)] = now_ms

    def has(self, view: int, kind: int) -> bool:
        """Return whether the view has a certificate of this kind. A finalization also counts as a notarization."""
        if kind == VoteKind.NULLIFY:
            return view in self.nullified
        held = self.notarized.get(view)
        return held is not None and (kind == VoteKind.NOTARIZE or held.kind in (VoteKind.FINALIZE, VoteKind.BASE))

    def is_evicted(self, view: int, kind: int) -> bool:
        """Return whether a certificate is too old for the full store. It must not count as new, or nodes would relay it without end."""
        return kind != VoteKind.FINALIZE and 0 < view <= self._evicted

    def add(self, certificate: Certificate, now_ms: int) -> None:
        view = certificate.view
        if certificate.kind == VoteKind.NULLIFY:
            self.nullified[view] = certificate
            return
        self.notarized[view] = certificate
        self.newest = max(self.newest, view)
        self._first_seen_ms.setdefault(Root(certificate.root), now_ms)
        if certificate.kind == VoteKind.FINALIZE:
            self.final = max(self.final, view)

    @property
    def newest_finalization(self) -> Certificate | None:
        """The newest finalization certificate, or None if this consensus instance has not finalized a block yet."""
        return self.notarized[self.final] if self.final else None

    def first_seen_ms(self, root: bytes, default: int) -> int:
        """Return when this node first saw a notarization of the block, or `default` if it has seen none."""
        return self._first_seen_ms.get(Root(root), default)

    def missing_nullification(self, above: int, below: int) -> int | None:
        """Return the highest view in the range (both bounds excluded) that lacks a nullification certificate, or None."""
        return next((view for view in range(below - 1, max(above, self._first_view - 1), -1) if view not in self.nullified), None)

    def parent_for(self, view: int) -> Certificate | None:
        """Return the certificate of the newest notarized block before `view`. A proposal in `view` must extend that block.

        Return None unless this node has proof that all views in between were skipped (nullified).
        """
        below = view - 1
        while below in self.nullified and below not in self.notarized:
            below -= 1
        if below < self._first_view and below not in self.notarized:
            below = max((v for v in self.notarized if v < self._first_view), default=0)
        return self.notarized.get(below)

    def newest_below(self, view: int) -> Certificate:
        """Return the most recent notarization from a view before `view`."""
        return self.notarized[max(v for v in self.notarized if v < view)]

    def prune(self, below: int) -> Iterator[Certificate]:
        """Remove and yield the certificates of all views less than `below`."""
        for book in (self.notarized, self.nullified):
            for view in sorted(view for view in book if view < below):
                yield book.pop(view)
        roots = {certificate.root for certificate in self.notarized.values()}
        self._first_seen_ms = {root: held for root, held in self._first_seen_ms.items() if root in roots}

    def overflow(self) -> Iterator[Certificate]:
        """Evict and yield the oldest certificates while the store is too full.

        Keep the newest finalization, the newest notarization, and the nullifications since. No block can be proposed without those.
        """
        while len(self.notarized) + len(self.nullified) > CERTIFIED_VIEWS_MAX:
            views = (v for book in (self.notarized, self.nullified) for v in book if v < self.newest and v != self.final)
            oldest = min(views, default=None)
            if oldest is None:
                return
            self._evicted = max(self._evicted, oldest)
            for book in (self.notarized, self.nullified):
                if oldest in book:
                    yield book.pop(oldest)

    def between(self, first: int, last: int) -> Iterator[Certificate]:
        """Yield the stored certificates of views `first` to `last` inclusive, in ascending order."""
        for view in sorted({v for book in (self.notarized, self.nullified) for v in book if max(first, 1) <= v <= last}):
            for book in (self.notarized, self.nullified):
                if view in book:
                    yield book[view]
