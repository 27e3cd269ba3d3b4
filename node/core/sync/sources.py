"""Ranks peers for block downloads by how well they have delivered so far. Claiming a longer chain earns no better rank."""

from __future__ import annotations

from dataclasses import dataclass

from node.core.effects import Peer
from node.core.sync.fetch import Fetcher, PendingRequest, chain_of
from node.core.sync.needs import RangeNeed
from node.core.sync.patience import FIRST_WAIT_MS_MAX

UNTRIED_MS_PER_BLOCK = 16.0
"""The speed that a peer is assumed to have before its first response: a full range in a second."""
PATIENCE_MS = 1_000
"""On fast links, a second peer is asked after this many ms, plus twice the duration of the first peer's last response."""
REQUESTS_MAX = 3
"""Maximum number of range requests in flight per chain on fast links."""
TRIAL_INTERVAL_MS = 2 * FIRST_WAIT_MS_MAX
"""On slow links, an unproven peer is preferred to one that is fast enough at most this often. It can hold the ranges for half as long."""
RETRY_MS = 500
"""Delay before a peer gets another request after a failure. It doubles with each failure in a row, up to `RETRY_MS_MAX`."""
RETRY_MS_MAX = 4_000
REFUSALS_MAX = 3
"""Number of failed range requests after which a peer that still responds to status requests counts as lacking the blocks."""
REACHABLE_MS = 15_000
"""A peer counts as reachable for this long after a response."""
SILENT_BLOCKS = 8
"""The node counts as cut off after `REACHABLE_MS` without a status response, plus the time to download this many blocks slowly."""


@dataclass(slots=True)
class Source:
    """Statistics on how quickly and reliably one peer has served a chain's blocks."""

    ms_per_block: float = UNTRIED_MS_PER_BLOCK
    took_ms: int = 0
    """Duration of the peer's last delivery."""
    delivered_ms: int | None = None
    """Time at which the peer last delivered a certified block that this node had not seen."""
    responded_ms: int | None = None
    retry_ms: int = 0
    """Time before which the peer gets no request."""
    turn: int = 0
    """Position in the queue of peers. A peer goes to the end when it connects, and when it is chosen for a request."""
    failures: int = 0
    refusals: int = 0
    """Number of consecutive failed range requests that were not caused by the connection, as a later status response showed."""
    has_pruned: bool = False
    """True if the peer has responded that it lacks the old blocks."""

    @property
    def is_refusing(self) -> bool:
        return self.has_pruned or self.refusals >= REFUSALS_MAX

    def is_reachable(self, now_ms: int) -> bool:
        return self.responded_ms is not None and now_ms - self.responded_ms < REACHABLE_MS


class Sources:
    """Block delivery statistics of the connected peers that follow one chain, used to choose which peer to sync from."""

    def __init__(self, fetcher: Fetcher, chain: int, slowest_ms_per_block: int) -> None:
        """Create an empty ranking of peers by download speed. A peer whose request fails is rated at `slowest_ms_per_block`."""
        self._fetcher = fetcher
        self._chain = chain
        self._slowest = slowest_ms_per_block
        self._records: dict[Peer, Source] = {}
        self._turns = 0
        self._failures = 0
        """Number of failed requests to any peer since the last delivery, or since a peer was last chosen by its turn."""
        self._next_trial_ms = 0
        self._heard_ms: int | None = None
        self.connected_ms: int | None = None
        """Time of the first status response since the node started or was last cut off from its peers."""

    def of(self, peer: Peer) -> Source:
        if peer not in self._records:
            self._records = {other: record for other, record in self._records.items() if other in self._fetcher.peers}
            self._records[peer] = Source(turn=self._next_turn())
        return self._records[peer]

    def _next_turn(self) -> int:
        self._turns += 1
        return self._turns

    def claims(self) -> dict[Peer, int]:
        """Return the final height that each peer reports, oldest connection first."""
        return self._fetcher.heights(self._chain)

    def pending(self) -> list[PendingRequest]:
        """Return this chain's requests for final blocks that are in flight to connected peers."""
        ranges = self._fetcher.pending(RangeNeed)
        return [sent for sent in ranges if chain_of(sent.request) == self._chain and sent.peer in self._fetcher.peers]

    def choose(self, candidates: list[Peer], now_ms: int, *, is_slow: bool = False) -> Peer | None:
        """Return the peer to request the next block range from, or None to wait. Peers that have failed are retried in rotation.

        On slow links, the caller decides how long to wait for pending requests.
        """
        pending = {sent.peer: sent.sent_ms for sent in self.pending()}
        if not is_slow and self._awaits_fast_response(pending, now_ms):
            return None
        free = [peer for peer in candidates if peer not in pending and self.of(peer).retry_ms <= now_ms]
        fast = [peer for peer in free if is_slow and self.of(peer).took_ms and self.of(peer).ms_per_block < self._slowest]
        if fast and now_ms < self._next_trial_ms:
            free = fast
        # A second request goes to a proven peer, so that a stream of new identities cannot occupy all requests.
        proven = [peer for peer in free if pending and self.of(peer).took_ms and (is_slow or self.of(peer).ms_per_block < self._slowest)]
        chosen = min(proven or free, key=lambda peer: (self.of(peer).ms_per_block, self.of(peer).retry_ms), default=None)
        if chosen is None:
            return None
        # Failures also count across peers, because a peer that returns under a new identity has none of its own.
        if self.of(chosen).failures >= REFUSALS_MAX or (self._failures >= REFUSALS_MAX and not proven):
            # One slow delivery rates a peer below all that fail. It may be the only one with the blocks, so all peers take turns.
            chosen = min(free, key=lambda peer: self.of(peer).turn)
            self._failures = 0
        if fast and chosen not in fast:
            self._next_trial_ms = now_ms + TRIAL_INTERVAL_MS
        self.of(chosen).turn = self._next_turn()
        return chosen

    def _awaits_fast_response(self, sent_ms: dict[Peer, int], now_ms: int) -> bool:
        """Return whether it is too early to ask another peer on fast links. `sent_ms` has the time of each peer's pending request.

        This wait does not double like `p2p.transfers.duplicate_wait`, because a duplicate costs a fast link little.
        """
        is_early = (now_ms - sent_ms[peer] < PATIENCE_MS + 2 * self.of(peer).took_ms for peer in self._fetcher.peers if peer in sent_ms)
        return len(sent_ms) >= REQUESTS_MAX or any(is_early)

    def on_delivery(self, peer: Peer, blocks: int, unseen: int, took_ms: int, now_ms: int) -> None:
        """Record a peer's speed in delivering a valid range, and clear its failures. `unseen` counts the blocks that were new to us."""
        record = self.of(peer)
        delivered_ms = now_ms if unseen else record.delivered_ms
        self._records[peer] = Source(took_ms / blocks, max(1, took_ms), delivered_ms, now_ms, turn=record.turn)
        self._failures = 0

    def on_failure(self, peer: Peer, now_ms: int, *, has_pruned: bool = False) -> None:
        """Record that a block range request to `peer` timed out, or that the response had no usable block."""
        record = self.of(peer)
        record.retry_ms = now_ms + min(RETRY_MS << min(record.failures, 8), RETRY_MS_MAX)
        record.ms_per_block = float(self._slowest)
        record.took_ms = 0
        record.failures = record.failures + 1
        record.has_pruned = record.has_pruned or has_pruned
        self._failures += 1

    def on_wasted(self, peer: Peer, took_ms: int) -> None:
        """Rate a peer whose request has delivered nothing on slow links. The rating of a failure would put it above those that deliver."""
        record = self.of(peer)
        record.ms_per_block = max(record.ms_per_block, float(took_ms))
        record.took_ms = 0

    def on_status(self, peer: Peer, now_ms: int) -> None:
        """Record a peer's status response. It proves that the peer is online, so one earlier failed block request now counts as refused."""
        if self._heard_ms is None or now_ms - self._heard_ms > REACHABLE_MS + SILENT_BLOCKS * self._slowest:
            self.connected_ms = now_ms
        record = self.of(peer)
        self._heard_ms = now_ms
        record.refusals = min(record.refusals + 1, record.failures)
        record.responded_ms = now_ms

    def forgive(self, peer: Peer) -> None:
        """Clear a peer's failed requests, because they were for blocks that this node no longer needs."""
        record = self.of(peer)
        record.retry_ms = 0
        record.failures = 0
        record.refusals = 0
        record.has_pruned = False
