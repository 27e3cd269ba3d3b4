"""Avoids duplicate gossip: a neighbour stops relaying an author's messages to a node that already receives them directly.

In a small network an author sends its messages to every peer. Relayed copies are then wasted, and reading them is most of gossip's cost. So
when a neighbour relays such a duplicate, this node tells it to stop relaying that author ("suppress" the author). From then on the
neighbour sends only the ids of those messages, after a delay. This node fetches a message only if the direct copy has not arrived by then.

On the wire, an author's peer id in place of a message id stands for all of its messages. `IDONTWANT` suppresses them, and `IWANT` resumes
them.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from libp2p.peer.id import ID

AUTHORS_MAX: Final = 64
"""Maximum number of gossip authors whose messages a neighbour can tell us not to relay. We tell it about at most as many."""
OWED_IDS_MAX: Final = 512
"""Maximum number of message ids sent per topic and heartbeat to a neighbour that wants ids in place of relayed gossip messages."""
UNSTEADY_SECONDS: Final = 60.0
"""Minimum time to accept relayed copies of an author's gossip again, after one of its messages failed to reach us directly."""
PEER_ID_BYTES_MAX: Final = 42
"""Maximum length of a peer id. Gossip message ids are always longer, so the length tells the two apart in a control message."""

Ids = dict[str, list[bytes]]
"""Lists of gossip message ids, keyed by topic name."""


class RelayFilter:
    """Tracks whose gossip we have told each neighbour not to relay to us, and whose gossip each neighbour has told us not to relay."""

    def __init__(self) -> None:
        self._requested: dict[ID, set[bytes]] = {}
        """For each neighbour, the authors whose gossip we have told it not to relay to us."""
        self._to_request: dict[ID, set[bytes]] = {}
        self._suppressed: dict[ID, set[bytes]] = {}
        """For each neighbour, the authors whose gossip it has told us not to relay to it."""
        self._owed: dict[ID, Ids] = {}
        self._due: dict[ID, Ids] = {}
        self._unsteady: dict[bytes, float] = {}

    # Our requests to neighbours

    def on_repeated(self, neighbour: ID, author: bytes) -> None:
        """Record that a neighbour relayed a duplicate. At the next heartbeat, we tell it to stop relaying this author's messages."""
        if neighbour.to_bytes() != author and author not in self._unsteady and author not in self._requested.get(neighbour, ()):
            self._to_request.setdefault(neighbour, set()).add(author)

    def on_relayed_first(self, neighbour: ID, author: bytes, now_seconds: float) -> bool:
        """Handle a message that a neighbour delivered before its author did. Return True if we had told it not to relay that author."""
        if author not in self._requested.get(neighbour, ()):
            return False
        self._unsteady[author] = now_seconds + UNSTEADY_SECONDS
        return True

    def resume_author(self, author: bytes) -> list[ID]:
        """Withdraw our requests not to relay this author's messages. Return the neighbours that must be told to relay them again."""
        for wishes in self._to_request.values():
            wishes.discard(author)
        neighbours = [neighbour for neighbour, authors in self._requested.items() if author in authors]
        for neighbour in neighbours:
            self._requested[neighbour].discard(author)
        return neighbours

    def new_suppressions(self, now_seconds: float) -> Iterator[tuple[ID, list[bytes]]]:
        """Yield each neighbour with the authors that it should now stop relaying to this node."""
        self._unsteady = {author: until for author, until in self._unsteady.items() if until > now_seconds}
        wishes, self._to_request = self._to_request, {}
        for neighbour, authors in wishes.items():
            asked = self._requested.setdefault(neighbour, set())
            new = sorted(authors - asked)[: AUTHORS_MAX - len(asked)]
            asked.update(new)
            if new:
                yield neighbour, new

    # Neighbours' requests to us

    def suppress(self, neighbour: ID, author: bytes) -> None:
        """Stop relaying an author's messages to a neighbour that receives them directly."""
        authors = self._suppressed.setdefault(neighbour, set())
        if len(authors) < AUTHORS_MAX:
            authors.add(author)

    def resume(self, neighbour: ID, author: bytes) -> None:
        """Resume relaying an author's messages to a neighbour."""
        self._suppressed.get(neighbour, set()).discard(author)

    def is_suppressed(self, neighbour: ID, author: bytes, topic: str, message_id: bytes) -> bool:
        """Return whether a neighbour has told us not to relay this author's messages. If so, queue the id to be announced instead."""
        if author not in self._suppressed.get(neighbour, ()):
            return False
        ids = self._owed.setdefault(neighbour, {}).setdefault(topic, [])
        if len(ids) < OWED_IDS_MAX:
            ids.append(message_id)
        return True

    def announcements(self) -> Iterator[tuple[ID, str, list[bytes]]]:
        """Yield (neighbour, topic, message ids) to announce in place of relayed messages.

        Each id is held back for one heartbeat, so that the author's own copy has time to reach the neighbour first.
        """
        due, self._due, self._owed = self._due, self._owed, {}
        for neighbour, topics in due.items():
            for topic, ids in topics.items():
                yield neighbour, topic, ids

    def forget(self, neighbour: ID) -> None:
        for authors in (self._requested, self._to_request, self._suppressed):
            authors.pop(neighbour, None)
        for ids in (self._owed, self._due):
            ids.pop(neighbour, None)


def is_peer_id(message_id: bytes) -> bool:
    """Return whether an id in a control message is an author's peer id instead of a message id."""
    return len(message_id) <= PEER_ID_BYTES_MAX
