"""Suppresses the relaying of messages that a neighbour already receives directly from their authors.

In a small network an author sends its messages to every peer. Relayed copies are then wasted, and reading them is most of gossip's cost.
Once a neighbour relays such a duplicate, this node requests that it stop relaying that author. The neighbour then only announces the
author's messages, late enough that it rarely has to send one.

On the wire, an author's peer id in place of a message id stands for all of its messages. `IDONTWANT` suppresses them, and `IWANT` resumes
them.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from libp2p.peer.id import ID

AUTHORS_MAX: Final = 64
"""Limit of authors whose relaying one neighbour may suppress."""
OWED_IDS_MAX: Final = 512
"""Limit of suppressed messages per topic that are announced to a neighbour at one heartbeat."""
UNSTEADY_SECONDS: Final = 60.0
"""Time for which an author's messages are relayed again after one failed to arrive directly."""
PEER_ID_BYTES_MAX: Final = 42
"""Longest peer id. A message id is longer: its author's peer id plus eight bytes."""

Ids = dict[str, list[bytes]]
"""Message ids by topic."""


class RelayFilter:
    """Tracks, per neighbour and in both directions, the authors whose messages are not relayed."""

    def __init__(self) -> None:
        self._requested: dict[ID, set[bytes]] = {}
        """Authors whose messages each neighbour does not relay to this node."""
        self._to_request: dict[ID, set[bytes]] = {}
        self._suppressed: dict[ID, set[bytes]] = {}
        """Authors whose messages this node does not relay to each neighbour."""
        self._owed: dict[ID, Ids] = {}
        self._due: dict[ID, Ids] = {}
        self._unsteady: dict[bytes, float] = {}

    # Our requests to neighbours

    def on_repeated(self, neighbour: ID, author: bytes) -> None:
        """Record that a neighbour relayed a duplicate, so that the next heartbeat suppresses this author there."""
        if neighbour.to_bytes() != author and author not in self._unsteady and author not in self._requested.get(neighbour, ()):
            self._to_request.setdefault(neighbour, set()).add(author)

    def on_relayed_first(self, neighbour: ID, author: bytes, now_seconds: float) -> bool:
        """Record that a neighbour delivered a message before its author did. Return whether relaying of the author must resume."""
        if author not in self._requested.get(neighbour, ()):
            return False
        self._unsteady[author] = now_seconds + UNSTEADY_SECONDS
        return True

    def resume_author(self, author: bytes) -> list[ID]:
        """End the suppression of an author. Return the neighbours to notify."""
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
        """Return whether to skip relaying a message to a neighbour. If so, queue its id for a later announcement."""
        if author not in self._suppressed.get(neighbour, ()):
            return False
        ids = self._owed.setdefault(neighbour, {}).setdefault(topic, [])
        if len(ids) < OWED_IDS_MAX:
            ids.append(message_id)
        return True

    def announcements(self) -> Iterator[tuple[ID, str, list[bytes]]]:
        """Yield the ids of messages that were not relayed before the previous heartbeat. Their direct copies should have arrived by now."""
        due, self._due, self._owed = self._due, self._owed, {}
        for neighbour, topics in due.items():
            for topic, ids in topics.items():
                yield neighbour, topic, ids

    def forget(self, neighbour: ID) -> None:
        """Drop all state of a neighbour that has disconnected."""
        for authors in (self._requested, self._to_request, self._suppressed):
            authors.pop(neighbour, None)
        for ids in (self._owed, self._due):
            ids.pop(neighbour, None)


def is_peer_id(message_id: bytes) -> bool:
    """Return whether an id in a control message is an author's peer id instead of a message id."""
    return len(message_id) <= PEER_ID_BYTES_MAX
