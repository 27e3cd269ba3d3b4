"""Lets a shard's production policy keep receipts out of new blocks."""

from __future__ import annotations


class Release:
    """Decides how many of a source chain's recorded receipts one shard delivers now. This base class releases all at once."""

    def due(self, source: int, recorded: int) -> int:
        """Return how many of the first `recorded` receipts from `source` count as having arrived, also when a block is validated."""
        return recorded

    def released(self, source: int, recorded: int) -> int:
        """Return how many of them this node puts into its own blocks. It is at most the number that is `due`."""
        return recorded
