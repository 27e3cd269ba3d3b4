"""Timeouts that follow the progress of a peer's transfers, by the rules of `p2p.transfers.Deadline`."""

from __future__ import annotations

import math
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Final

import trio
from libp2p.peer.id import ID

from p2p.transfers import BYTES_PER_SECOND_MIN, Deadline

PROGRESS_BYTES_MIN: Final = 1024
"""Progress is applied in steps of at least this size, so that a tiny frame does not visit every request."""


class Timeout:
    """A cancel scope that expires at a `Deadline`."""

    def __init__(self, seconds: float) -> None:
        self._seconds = seconds
        self._deadline = Deadline(trio.current_time(), seconds)
        self.scope = trio.CancelScope(deadline=self._deadline.at_seconds)

    def on_progress(self, size_bytes: int) -> None:
        self._deadline.on_progress(size_bytes, trio.current_time())
        self.scope.deadline = self._deadline.at_seconds

    def restart(self) -> None:
        """Allow the whole timeout again. The limit on the total time stays."""
        self.on_progress(math.ceil(self._seconds * BYTES_PER_SECOND_MIN))


@dataclass(slots=True)
class _Transfers:
    timeouts: set[Timeout] = field(default_factory=set)
    unapplied_bytes: int = 0


class Deadlines:
    """The timeouts of all running requests, sent or served, that progress extends."""

    def __init__(self) -> None:
        self._peers: dict[ID, _Transfers] = {}

    @contextmanager
    def move_on_after(self, peer: ID, seconds: float, *, follows_progress: bool) -> Iterator[Timeout]:
        """Cancel the `with` block after `seconds`, or later if it follows the progress of transfers with `peer`."""
        timeout = Timeout(seconds)
        if follows_progress:
            self._peers.setdefault(peer, _Transfers()).timeouts.add(timeout)
        try:
            with timeout.scope:
                yield timeout
        finally:
            if follows_progress:
                self._peers[peer].timeouts.remove(timeout)
                if not self._peers[peer].timeouts:
                    del self._peers[peer]

    def on_progress(self, peer: ID, size_bytes: int) -> None:
        """Count bytes of a request or a response, to or from `peer`."""
        transfers = self._peers.get(peer)
        if transfers is None:
            return
        transfers.unapplied_bytes += size_bytes
        if transfers.unapplied_bytes >= PROGRESS_BYTES_MIN:
            for timeout in transfers.timeouts:
                timeout.on_progress(transfers.unapplied_bytes)
            transfers.unapplied_bytes = 0
