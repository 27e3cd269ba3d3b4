"""Ordering of the engine's effects: disk writes come before messages, so a validator cannot forget a sent vote in a crash."""

from __future__ import annotations

from consensus.simplex.events import (
    Broadcast,
    Build,
    CertificateAdded,
    Check,
    Effect,
    EvidenceFound,
    FetchBlock,
    FetchCertificates,
    Observe,
    Peer,
    Penalize,
    Persist,
    PersistBlock,
    Prepare,
    SendTo,
)
from primitives.errors import Fault, Reason


class Turn:
    """Collects the effects of one batch of events, and orders disk writes before all other effects."""

    def __init__(self, now_ms: int) -> None:
        self.now_ms = now_ms
        self._durable: list[Effect] = []
        self._visible: list[Effect] = []
        self._sent: set[Broadcast] = set()
        self.blames = False
        """True once an event in this batch has shown that a peer misbehaved."""

    def add(self, *effects: Effect) -> None:
        """Append effects in order, skipping a broadcast of a message that is already queued."""
        for effect in effects:
            match effect:
                case Persist() | PersistBlock():
                    self._durable.append(effect)
                case Broadcast():
                    if effect not in self._sent:
                        self._sent.add(effect)
                        self._visible.append(effect)
                case (
                    SendTo()
                    | Prepare()
                    | Build()
                    | Check()
                    | CertificateAdded()
                    | FetchBlock()
                    | FetchCertificates()
                    | Penalize()
                    | EvidenceFound()
                    | Observe()
                ):
                    self._visible.append(effect)

    def count(self, name: str, value: int = 1, **labels: str) -> None:
        self._visible.append(Observe(name, value, labels))

    def reject(self, peer: Peer | None, reason: Reason) -> None:
        """Count a rejected message in the metrics, and emit `Penalize` for its sender. `peer` is None if no peer is to blame."""
        self.count("simplex_rejected_total", reason=reason.code)
        if peer is not None:
            self.add(Penalize(peer, reason))
            self.blames = self.blames or reason.fault is Fault.PEER

    def limit(self, name: str) -> None:
        self.count("simplex_limit_hits_total", limit=name)

    def effects(self) -> list[Effect]:
        return [*self._durable, *self._visible]
