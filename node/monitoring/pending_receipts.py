"""Tracks the age of the oldest undelivered cross-shard receipt on each route from one chain to another."""

from __future__ import annotations

from collections import deque
from itertools import permutations

from consensus.beacon.state import BeaconState

MARKS_MAX = 1024
"""Maximum number of timestamps of undelivered cross-shard receipts that are stored per pair of chains.

Beyond the limit, new receipts reuse the newest stored timestamp, so they appear older than they are.
"""


class PendingReceipts:
    """Tracks how long cross-shard receipts have waited for delivery. The wait starts when the beacon chain records them."""

    def __init__(self) -> None:
        self._marks: dict[tuple[int, int], deque[tuple[int, int]]] = {}

    def note(self, state: BeaconState) -> None:
        """Update the tracked receipts from a final beacon state: add new ones and remove delivered ones. Pass states in chain order."""
        for source, destination in permutations(range(state.beacon + 1), 2):
            sent = state.recorded_out(source, destination).count
            taken = state.recorded_in(source, destination).count
            marks = self._marks.get((source, destination))
            if marks is None:
                if sent == taken:
                    continue
                marks = deque()
                self._marks[source, destination] = marks
            while marks and marks[0][0] <= taken:
                marks.popleft()
            if sent > (marks[-1][0] if marks else taken):
                at = marks.pop()[1] if len(marks) == MARKS_MAX else state.timestamp
                marks.append((sent, at))

    def oldest_seconds(self, source: int, destination: int, now: float) -> float:
        """Return how long the oldest undelivered receipt from `source` to `destination` has waited since its crosslink, or 0 if none."""
        marks = self._marks.get((source, destination))
        return max(0.0, now - marks[0][1]) if marks else 0.0
