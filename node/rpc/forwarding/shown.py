"""Records what clients have been shown of a shard whose calls are not always served by the same node.

See docs/contributing/decisions/forwarding.md.

Whichever node serves the next call, a peer or this node, must first have reached the same block and have the accepted transactions.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from itertools import takewhile
from typing import NamedTuple

import trio

SEND = "eth_sendRawTransaction"
ACCEPTED_MAX = 2048
"""Maximum number of accepted transactions that are remembered per shard. Gossip has usually spread the older ones."""
ACCEPTED_BYTES_MAX = 4 * 1024 * 1024
ACCEPTED_SECONDS = 60.0
"""Time for which an accepted transaction is remembered. Much later, handing it over could revive one that has been dropped."""
BUSY_WAIT_SECONDS_MAX = 5.0
"""Longest time that a call is repeated while the nodes that could serve it are busy or behind."""


class Accepted(NamedTuple):
    """A transaction for which a client has got a hash."""

    number: int
    raw: bytes
    holder: str | None
    """The peer that has accepted it and still has its pool, if any."""
    at_seconds: float


class Shown:
    """The highest block and the recent transactions that the clients of one shard may know of."""

    def __init__(self, on_limit: Callable[[str], None]) -> None:
        self._on_limit = on_limit
        self.height = 0
        self.count = 0
        """The number of the newest accepted transaction."""
        self.was_forwarded = False
        """Whether a peer has served a call since this node last caught up with this record."""
        self.taking_over = trio.Lock()
        """Held while this node catches up with this record."""
        self._accepted: deque[Accepted] = deque()
        self._bytes = 0

    def accept(self, holder: str | None, raw: bytes) -> None:
        """Record a transaction that the peer `holder` has accepted, or else this node."""
        self._expire()
        self.count += 1
        self._accepted.append(Accepted(self.count, raw, holder, trio.current_time()))
        self._bytes += len(raw)
        while len(self._accepted) > ACCEPTED_MAX or self._bytes > ACCEPTED_BYTES_MAX:
            self._on_limit("rpc_accepted_max")
            self._forget_oldest()

    def missing(self, peer: str | None = None, after: int = 0) -> list[Accepted]:
        """Return the transactions with a number above `after`, oldest first. Leave out those that `peer` holds."""
        self._expire()
        newer = takewhile(lambda each: each.number > after, reversed(self._accepted))
        return [each for each in newer if peer is None or each.holder != peer][::-1]

    def disown(self, peer: str) -> None:
        """Stop assuming that a peer has the transactions that it has accepted."""
        self._accepted = deque(each._replace(holder=None) if each.holder == peer else each for each in self._accepted)

    def fall_back(self, crosslinked: int) -> None:
        """Stop insisting on blocks that no node can supply. They may have been undone, unless they are crosslinked."""
        self.height = min(self.height, crosslinked)

    def _expire(self) -> None:
        while self._accepted and self._accepted[0].at_seconds < trio.current_time() - ACCEPTED_SECONDS:
            self._forget_oldest()

    def _forget_oldest(self) -> None:
        self._bytes -= len(self._accepted.popleft().raw)
