"""Reduces duplicate gossip by asking neighbours not to relay messages that this node already receives directly.

In a small network, an author sends its messages to every peer, so relayed copies are redundant. Reading them is most of gossip's cost.
When a neighbour relays a duplicate, this node asks it to stop relaying that author's messages. The neighbour then sends only their ids,
after a delay. This node fetches a message only if the direct copy has not arrived by then.

On the wire, `IDONTWANT` stops the relaying and `IWANT` resumes it. Both carry the author's peer id in place of a message id.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from libp2p.peer.id import ID

AUTHORS_MAX: Final = 64
"""Maximum number of authors that a neighbour can mute, by asking us not to relay their gossip. Our own requests have the same limit."""
QUEUED_IDS_MAX: Final = 512
"""Maximum number of message ids queued for one neighbour and topic per heartbeat. The ids announce gossip that we did not relay to it."""
RELAY_FALLBACK_SECONDS: Final = 60.0
"""If an author's gossip fails to reach us directly, we have our neighbours relay that author's messages for at least this long."""
PEER_ID_BYTES_MAX: Final = 42
"""Maximum length of a peer id in bytes. Gossip message ids are always longer, so the two kinds of id can be told apart by length."""

Ids = dict[str, list[bytes]]
"""Lists of gossip message ids, keyed by topic name."""


class RelayFilter:
    """Tracks requests of the form "do not relay this author's gossip to me", both those that we sent and those that we received."""

    def __init__(self) -> None:
        self._requested: dict[ID, set[bytes]] = {}
        """For each neighbour, the authors whose gossip we have told it not to relay to us."""
        self._just_requested: dict[ID, set[bytes]] = {}
        """The requests of the last heartbeat. A copy that was on its way already says nothing about the direct link."""
        self._to_request: dict[ID, set[bytes]] = {}
        self._suppressed: dict[ID, set[bytes]] = {}
        """For each neighbour, the authors whose gossip it has told us not to relay to it."""
        self._owed: dict[ID, Ids] = {}
        self._due: dict[ID, Ids] = {}
        self._unsteady: dict[bytes, float] = {}

    # Our requests to neighbours

    def on_repeated(self, neighbour: ID, author: bytes) -> None:
        """Note that a neighbour relayed a duplicate. We will later ask it to stop relaying gossip from the same author."""
        if neighbour.to_bytes() != author and author not in self._unsteady and author not in self._requested.get(neighbour, ()):
            self._to_request.setdefault(neighbour, set()).add(author)

    def on_relayed_first(self, neighbour: ID, author: bytes, now_seconds: float) -> bool:
        """Handle a message that arrived via `neighbour` before any direct copy. Return True if we had opted out of such relayed copies."""
        if author not in self._requested.get(neighbour, ()) or author in self._just_requested.get(neighbour, ()):
            return False
        self._unsteady[author] = now_seconds + RELAY_FALLBACK_SECONDS
        return True

    def resume_author(self, author: bytes) -> list[ID]:
        """Forget that we asked neighbours not to relay an author's gossip. Return those neighbours, so they can be told to resume."""
        for wishes in self._to_request.values():
            wishes.discard(author)
        neighbours = [neighbour for neighbour, authors in self._requested.items() if author in authors]
        for neighbour in neighbours:
            self._requested[neighbour].discard(author)
        return neighbours

    def new_suppressions(self, now_seconds: float) -> Iterator[tuple[ID, list[bytes]]]:
        """Yield (neighbour, authors) for each new request to send. Each asks the neighbour to stop relaying those authors' gossip."""
        self._unsteady = {author: until for author, until in self._unsteady.items() if until > now_seconds}
        wishes = self._to_request
        self._just_requested = wishes
        self._to_request = {}
        for neighbour, authors in wishes.items():
            asked = self._requested.setdefault(neighbour, set())
            new = sorted(authors - asked)[: AUTHORS_MAX - len(asked)]
            asked.update(new)
            if new:
                yield neighbour, new

    # Neighbours' requests to us

    def suppress(self, neighbour: ID, author: bytes) -> None:
        """Stop relaying messages from `author` to this neighbour, because the neighbour receives them directly."""
        authors = self._suppressed.setdefault(neighbour, set())
        if len(authors) < AUTHORS_MAX:
            authors.add(author)

    def resume(self, neighbour: ID, author: bytes) -> None:
        """Resume relaying an author's messages to a neighbour."""
        self._suppressed.get(neighbour, set()).discard(author)

    def is_suppressed(self, neighbour: ID, author: bytes, topic: str, message_id: bytes) -> bool:
        """Return whether a neighbour has opted out of this author's gossip. If so, queue an announcement of the message's id."""
        if author not in self._suppressed.get(neighbour, ()):
            return False
        self.announce(neighbour, topic, message_id)
        return True

    def announce(self, neighbour: ID, topic: str, message_id: bytes) -> None:
        """Queue the id of a message that is not relayed to a neighbour."""
        ids = self._owed.setdefault(neighbour, {}).setdefault(topic, [])
        if len(ids) < QUEUED_IDS_MAX:
            ids.append(message_id)

    def announcements(self) -> Iterator[tuple[ID, str, list[bytes]]]:
        """Yield (neighbour, topic, message ids) to announce messages that we did not relay, so that neighbours can fetch them.

        Announcements are delayed by one heartbeat, to give the message's author time to deliver it directly.
        """
        due = self._due
        self._due = self._owed
        self._owed = {}
        for neighbour, topics in due.items():
            for topic, ids in topics.items():
                yield neighbour, topic, ids

    def forget(self, neighbour: ID) -> None:
        for authors in (self._requested, self._to_request, self._suppressed):
            authors.pop(neighbour, None)
        for ids in (self._owed, self._due):
            ids.pop(neighbour, None)


def is_peer_id(message_id: bytes) -> bool:
    """Return whether an entry of an IDONTWANT or IWANT list is a peer id. Such an entry stands for all messages by that peer."""
    return len(message_id) <= PEER_ID_BYTES_MAX
