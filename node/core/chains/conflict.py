"""Remembers that a chain's committee has finalized two histories, as after a restore by plain copy that one node missed."""

from __future__ import annotations

from node.core.context import Context
from node.core.records import ConflictRecord, conflict_key
from primitives.votes import Certificate


class Conflict:
    """The finalization that contradicts a chain's final blocks. It is stored, because its blocks may be gone after a restart."""

    def __init__(self, context: Context, chain: int) -> None:
        self._context = context
        self._key = conflict_key(chain)
        stored = context.read(self._key)
        self.found = None if stored is None else ConflictRecord.decode(stored)
        """The conflict, or None if there is none or the chain has got past it."""

    def record(self, certificate: Certificate, height: int) -> None:
        """Store a finalization whose block does not descend from the final block at `height`."""
        if self.found is None or _position(certificate) > _position(self.found.certificate):
            self.found = ConflictRecord(height, certificate)
            self._context.persist(self._key, self.found.encode())

    def on_final(self, certificate: Certificate, newest: Certificate | None) -> None:
        """End the conflict if the chain has finalized a block, and its engine's `newest` finalization is not one that it cannot reach."""
        if self.found is not None and (newest is None or _position(certificate) >= _position(newest)):
            self.found = None
            self._context.persist(self._key, None)


def _position(certificate: Certificate) -> tuple[int, int]:
    return certificate.instance.epoch, certificate.view
