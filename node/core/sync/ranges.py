"""Range sync of final blocks: the next range is fetched while one executes (docs/reference/protocol/beacon.md#sync-and-restart)."""

from __future__ import annotations

import itertools
from collections import deque
from collections.abc import Sequence
from dataclasses import dataclass

from consensus.simplex.events import BlockInfo
from node.core.effects import Peer
from p2p.messages import BLOCKS_PER_RESPONSE_MAX
from primitives.errors import BlockReason, InvalidBlock
from primitives.votes import Certificate, VoteKind

RANGES_HELD_MAX = 3
"""Maximum number of downloaded block ranges per chain that wait to be executed. At the limit, no further range is requested."""
WALK_BLOCKS_MAX = 16
"""Maximum distance above the final head at which missing blocks are fetched one by one. Higher blocks are fetched in ranges."""
STALL_MS_MAX = 30_000
"""A downloaded range is requested again if no block becomes final for this long. The response shows whether peers have pruned it."""


@dataclass(frozen=True, slots=True)
class _Range:
    last: int
    certificate: Certificate


class RangeSync:
    """Range sync state of one chain: the final height that peers report, and the downloaded ranges of blocks leading up to it."""

    def __init__(self, replay_blocks_max: int | None = None) -> None:
        """Create an idle sync. If a new node is over `replay_blocks_max` blocks behind, it waits for state sync instead of replaying."""
        self._replay_blocks_max = replay_blocks_max
        self._awaits_snapshot = False
        self.height = 0
        """The sync target: the highest final height that any peer has reported. A failed request resets it to 0."""
        self.peer: Peer | None = None
        self.has_failed = False
        """True if the last range request failed and no peer has reported a height since."""
        self._verified: deque[_Range] = deque()
        self._waiting = (0, 0)
        """The local final height, and the monotonic time since which a downloaded range has been waiting at that height."""

    def on_peer_status(self, peer: Peer, height: int) -> None:
        self.has_failed = False
        if height >= self.height or self._awaits_snapshot:
            self.height, self.peer = height, peer

    def fail(self) -> None:
        """Forget the sync target after a failed request. The target may be a lie: a peer could stall the sync by claiming a huge height."""
        self.height, self.peer, self.has_failed = 0, None, True

    def next_range(self, final: int) -> tuple[int, int] | None:
        """Return (first height, count) of the next blocks to request, or None. `final` is the height that this node already has."""
        self._awaits_snapshot = final == 0 and self._replay_blocks_max is not None and self.height > self._replay_blocks_max
        if self._awaits_snapshot:
            return None
        first = max(final, self._verified[-1].last if self._verified else 0) + 1
        if len(self._verified) >= RANGES_HELD_MAX or first > self.height:
            return None
        return first, min(self.height - first + 1, BLOCKS_PER_RESPONSE_MAX)

    def stalled_range(self, final: int, now_ms: int, *, is_searching: bool) -> tuple[int, int] | None:
        """Return (first height, count) of the next downloaded range if it is time to request it again, or None. Call this regularly.

        A range may lack data that peers have pruned since: a moved contract's storage, or the real body of a forged block. While the node
        `is_searching` for a peer that has the blocks, every call returns the range.
        """
        height, since_ms = self._waiting
        is_waiting = self.front(final) is not None and final == height
        if is_waiting and not is_searching and now_ms - since_ms < STALL_MS_MAX:
            return None
        self._waiting = final, now_ms
        return (final + 1, self._verified[0].last - final) if is_waiting else None

    def push(self, last: int, certificate: Certificate) -> None:
        """Queue a verified range of blocks that ends at height `last`, unless the queued ranges already reach that height."""
        if not self._verified or last > self._verified[-1].last:
            self._verified.append(_Range(last, certificate))

    def clear(self) -> None:
        """Discard the downloaded blocks that wait for execution, for example when the committee changes. Keep the sync target height."""
        self._verified.clear()

    def front(self, final: int) -> Certificate | None:
        """Return the certificate of the next downloaded block range, or None. First drop the ranges that end at or below height `final`."""
        while self._verified and self._verified[0].last <= final:
            self._verified.popleft()
        return self._verified[0].certificate if self._verified else None


def is_far(height: int, final: int) -> bool:
    """Return whether `height` is far ahead of the local final height `final`. Such blocks are fetched in ranges, not one by one."""
    return height > final + WALK_BLOCKS_MAX


def check_range(infos: Sequence[BlockInfo], certificate: Certificate, chain: int, first: int) -> None:
    """Raise `InvalidBlock` unless the blocks form one chain from height `first` to the block that `certificate` finalizes.

    The certificate's epoch and signature are not checked here.
    """
    if certificate.instance.chain != chain or certificate.kind != VoteKind.FINALIZE or infos[-1].root != certificate.root:
        raise InvalidBlock(BlockReason.BAD_PARENT_CERTIFICATE, "a range ends at the block its certificate names")
    if any(child.parent != parent.root for parent, child in itertools.pairwise(infos)):
        raise InvalidBlock(BlockReason.WRONG_PARENT, "a range is one chain")
    if [info.height for info in infos] != list(range(first, first + len(infos))):
        raise InvalidBlock(BlockReason.WRONG_HEIGHT, f"a range from {first} has other heights")
