"""Finalizations that a newer one has replaced before their blocks arrived.

On a slow link, certificates overtake blocks. A node that only awaited the newest finalization would commit nothing while the load lasts,
and would download in ranges the blocks that it already has.
"""

from __future__ import annotations

from typing import Any

from node.core.chains.tree import BlockTree, Status
from node.core.context import Context
from primitives.votes import Certificate

OVERTAKEN_FINALIZATIONS_MAX = 64
"""Maximum number per chain. Later ones are dropped, and the blocks between are final with the next one that is kept."""


class Overtaken:
    """One chain's replaced finalizations, oldest first."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self._certificates: list[Certificate] = []

    def add(self, certificate: Certificate) -> None:
        """Keep a replaced finalization, if links are slow."""
        if not self._context.has_slow_links:
            return
        if len(self._certificates) < OVERTAKEN_FINALIZATIONS_MAX:
            self._certificates.append(certificate)
        else:
            self._context.observe("limit_hits", limit="overtaken_finalizations_max")

    def take_executed(self, tree: BlockTree[Any]) -> Certificate | None:
        """Remove and return the newest finalization of an executed block above the head, or None."""
        for certificate in reversed(self._certificates):
            entry = tree.get(certificate.root)
            if entry is not None and entry is not tree.head and entry.status is Status.VALID:
                self.drop_until(certificate.view)
                return certificate
        return None

    def drop_until(self, view: int) -> None:
        """Drop the finalizations of `view` and of earlier views."""
        self._certificates = [certificate for certificate in self._certificates if certificate.view > view]

    def clear(self) -> None:
        self._certificates.clear()
