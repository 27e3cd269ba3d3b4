"""Remembers which gossip messages have arrived, without a time limit (docs/contributing/decisions/peer-network.md).

A message's id is its author followed by a sequence number, and an author counts up by one. So one bit per message is enough. Pages of
bits record each author's latest numbers exactly. An evicted page leaves only a range of numbers behind, all of which count as seen.

No range reaches beyond a number that has arrived, and numbers are never compared with a clock. So a restarted author is heard whether
its numbers now start above or below the earlier ones.
"""

from __future__ import annotations

import heapq
from collections import OrderedDict
from dataclasses import dataclass, field
from typing import Final

from p2p.network import Observe

SEQUENCE_BYTES: Final = 8
PAGE_NUMBERS: Final = 4096
"""Number of consecutive sequence numbers on one page, which takes about 600 bytes."""
PAGES_MAX: Final = 64
"""Number of pages per author. The oldest is evicted first."""
HIGHEST_PAGES_KEPT: Final = 2
"""Number of pages with the highest numbers that are never evicted. A peer could otherwise push them out by replaying old messages."""
RANGES_MAX: Final = 16
"""Number of ranges per author. Each run of the author's process needs one. The one that grew least recently is evicted first."""
GAP_NUMBERS_MAX: Final = 2**24
"""Largest gap that a range bridges. Numbers start at the time in nanoseconds, so a restart leaves a much larger one."""
AUTHORS_MAX: Final = 512
"""Number of authors whose messages are remembered. The one that has been silent for the longest time is evicted first."""


@dataclass(slots=True)
class _Author:
    pages: dict[int, int] = field(default_factory=dict)
    """The bits of each page, by the page's index."""
    ranges: list[range] = field(default_factory=list)

    def evict_page(self) -> None:
        """Replace the oldest page with the range from its lowest to its highest number, or extend the range just below it."""
        highest = heapq.nlargest(HIGHEST_PAGES_KEPT, self.pages)
        index = next(index for index in self.pages if index not in highest)
        bits = self.pages.pop(index)
        start = index * PAGE_NUMBERS + (bits & -bits).bit_length() - 1
        stop = index * PAGE_NUMBERS + bits.bit_length()
        for earlier in self.ranges:
            if earlier.start <= start <= earlier.stop + GAP_NUMBERS_MAX:
                self.ranges.remove(earlier)
                start = earlier.start
                stop = max(stop, earlier.stop)
                break
        self.ranges.append(range(start, stop))
        del self.ranges[:-RANGES_MAX]


class SeenSequences:
    """The sequence numbers of the messages that have arrived, by author."""

    def __init__(self, observe: Observe) -> None:
        self._observe = observe
        self._authors: OrderedDict[bytes, _Author] = OrderedDict()

    def has(self, message_id: bytes) -> bool:
        """Return whether a message has arrived before, or is too far behind its author's latest ones to tell. Any bytes are allowed."""
        author = self._authors.get(message_id[:-SEQUENCE_BYTES])
        if author is None:
            return False
        number = int.from_bytes(message_id[-SEQUENCE_BYTES:])
        index, bit = divmod(number, PAGE_NUMBERS)
        if author.pages.get(index, 0) >> bit & 1:
            return True
        for numbers in author.ranges:
            if number in numbers:
                self._observe("p2p_limit_hits", {"limit": "gossip_age"}, 1)
                return True
        return False

    def add(self, message_id: bytes) -> None:
        """Record a message whose signature is valid."""
        name = message_id[:-SEQUENCE_BYTES]
        author = self._authors.get(name) or self._add_author(name)
        self._authors.move_to_end(name)
        index, bit = divmod(int.from_bytes(message_id[-SEQUENCE_BYTES:]), PAGE_NUMBERS)
        author.pages[index] = author.pages.get(index, 0) | 1 << bit
        if len(author.pages) > PAGES_MAX:
            author.evict_page()

    def forget(self, author: bytes) -> None:
        """Forget all messages of an author."""
        self._authors.pop(author, None)

    def _add_author(self, name: bytes) -> _Author:
        if len(self._authors) >= AUTHORS_MAX:
            self._observe("p2p_limit_hits", {"limit": "gossip_authors"}, 1)
            self._authors.popitem(last=False)
        self._authors[name] = _Author()
        return self._authors[name]
