"""Tracks the age of each channel's oldest undelivered receipt, from the final beacon states that this node has seen."""

from __future__ import annotations

from collections import deque
from itertools import permutations

from consensus.beacon.state import BeaconState

MARKS_MAX = 1024
"""Maximum number of timestamps stored per channel to measure the age of undelivered receipts.

Once the limit is reached, new receipts share the newest stored timestamp, so their age is overstated.
"""


class PendingReceipts:
    """Records when the beacon chain first saw each channel's undelivered receipts, to report their age."""

    def __init__(self) -> None:
        self._marks: dict[tuple[int, int], deque[tuple[int, int]]] = {}

    def note(self, state: BeaconState) -> None:
        """Timestamp the newly crosslinked receipts in a final beacon state, and forget delivered ones. Pass states in chain order."""
        for source, destination in permutations(range(state.beacon + 1), 2):
            sent, taken = state.recorded_out(source, destination).count, state.recorded_in(source, destination).count
            marks = self._marks.get((source, destination))
            if marks is None:
                if sent == taken:
                    continue
                marks = self._marks[source, destination] = deque()
            while marks and marks[0][0] <= taken:
                marks.popleft()
            if sent > (marks[-1][0] if marks else taken):
                at = marks.pop()[1] if len(marks) == MARKS_MAX else state.timestamp
                marks.append((sent, at))

    def oldest_seconds(self, source: int, destination: int, now: float) -> float:
        """Return the seconds since the beacon chain recorded a channel's oldest undelivered receipt, or 0 if there is none."""
        marks = self._marks.get((source, destination))
        return max(0.0, now - marks[0][1]) if marks else 0.0
