"""Requests a chain's next final blocks, and handles the responses (docs/contributing/decisions/catching-up.md#runs-without-a-finalization).

A range shrinks to fit the link. A peer sends nothing if none of its blocks has a finalization. The node then *scans* that peer: it requests
later ranges until one arrives, and fetches the blocks before it by root. Peers store different finalizations, so each has its own scan.
A chain that catches up and a backfill both fetch their ranges here. They differ only in their `RangeVerifier` and their choice of peers.
"""

from __future__ import annotations

import heapq
from dataclasses import dataclass
from typing import NamedTuple

from node.core.effects import Effect, Observe, Peer
from node.core.sync.fetch import Fetcher, PendingRequest
from node.core.sync.needs import GapRangeNeed, RangeNeed
from node.core.sync.patience import TIMEOUT_MS, Patience
from node.core.sync.ranges import RangeVerifier, verify_response
from node.core.sync.runs import Fetched, Run, size_bytes
from p2p.messages import BLOCKS_PER_RESPONSE_MAX, Blocks, BlocksByRange, BlocksByRoot
from primitives.votes import Certificate

RANGE_MS = TIMEOUT_MS // 2
"""Duration that a range aims at on slow links. It is half of a request's shortest timeout."""
RANGE_BYTES_MIN = 128 * 1024
"""A range of this size does not shrink. If it is late, it has waited behind other data."""
SCAN_BLOCKS_MAX = 512
"""A scan looks this far for a finalization, or as far as the chain is known to be final."""
PROMISING_BLOCKS_MAX = 4_096
"""A scan that has looked this far no longer delays a skip. Such a run arises from over a day without finality."""
TURN_REQUESTS_MAX = 24
"""Number of empty responses after which a scan pauses like a failed request. This keeps it below the peer's rate limit."""
SCAN_FAILURES_MAX = 3
"""Number of failures in a row that end a scan."""


@dataclass(slots=True)
class _Scan:
    height: int
    """Lowest height at which the peer may have a finalization."""
    turn_ms: int | None
    """Start of the scan's current turn, or None while other peers are asked."""
    misses: int = 0
    failures: int = 0
    retries_range: bool = False
    """True if the next request is the ordinary range again, because the peer may have refused it only for a while."""


class FinalBlocks(NamedTuple):
    """Verified blocks, and the finalization of the last one. There is a gap before them only if their run is too large for a scan."""

    blocks: list[Fetched]
    certificate: Certificate


@dataclass(frozen=True, slots=True)
class Delivery:
    """The result of a valid response."""

    blocks: list[Fetched]
    """The blocks of this response alone, by which its peer is rated."""
    run: FinalBlocks | None
    """The blocks to execute, or None while a scan still lacks some."""
    has_grown: bool = False
    """True if a scan now holds more blocks than ever before."""
    effects: tuple[Effect, ...] = ()


class RangeRequests:
    """The size of one chain's ranges, the scans of its peers, and the blocks that they have found."""

    def __init__(self, fetcher: Fetcher, chain: int) -> None:
        self._fetcher = fetcher
        self._chain = chain
        self.patience = Patience()
        self.count = BLOCKS_PER_RESPONSE_MAX
        """Number of blocks in the next range."""
        self.run = Run(0)
        self._last = 0
        self._proven = 0
        self._too_far: int | None = None
        """Height of the nearest finalization whose run is too large for the caller."""
        self._first_ms = 0
        """Time since which the run's first block is the next one needed."""
        self._was_cut = False
        """True if a response has been cut off since then."""
        self._scans: dict[Peer, _Scan] = {}
        self._scanned: set[Peer] = set()
        """The peers whose scan has led nowhere since their last delivery."""

    def follow(self, first: int, last: int | None, now_ms: int, proven: int = 0) -> None:
        """Note the heights of the next block needed, of the committee's last block if it is known, and of a block that is final."""
        self._proven = max(self._proven, proven)
        # One peer's claim could keep a scan busy for ever.
        agreed = heapq.nlargest(2, self._fetcher.heights(self._chain).values())[1:]
        farthest = max(first + SCAN_BLOCKS_MAX - 1, self._proven, *agreed)
        self._last = farthest if last is None else min(farthest, last)
        if first != self.run.first:
            self.restart(first)
            self._first_ms = now_ms
        if self._too_far is not None:
            self._last = min(self._last, self._too_far - 1)
        self._scanned.intersection_update(self._fetcher.peers)
        self._scans = {peer: scan for peer, scan in self._scans.items() if peer in self._fetcher.peers}

    def restart(self, first: int) -> None:
        self.run = Run(first)
        self._scans.clear()
        self._too_far = None
        self._was_cut = False

    def request(self, peer: Peer, last: int, now_ms: int) -> BlocksByRange | BlocksByRoot:
        """Return the next request to a peer that should have the blocks up to height `last`."""
        first = self.run.first
        scan = self._scans.get(peer)
        if scan is None or scan.retries_range:
            return BlocksByRange(self._chain, first, min(last - first + 1, self.count))
        scan.turn_ms = now_ms if scan.turn_ms is None else scan.turn_ms
        if self.run.blocks and self.run.blocks[0].info.height <= scan.height:
            return BlocksByRoot(self._chain, (self.run.blocks[0].info.parent,))
        # A wider step can be too large for the link, or miss a finalization behind the response's size limit.
        is_exact = self._was_cut or peer in self._scanned
        step = 1 if is_exact else min((scan.height - first) // 2, BLOCKS_PER_RESPONSE_MAX, self._last - scan.height + 1)
        return BlocksByRange(self._chain, scan.height, max(1, step))

    def is_scanning(self, peer: Peer) -> bool:
        """Return whether the next request to a peer belongs to its scan."""
        return peer in self._scans and not self._scans[peer].retries_range

    def is_current(self, sent: PendingRequest) -> bool:
        """Return whether no other request has delivered the first block that this one is for."""
        if isinstance(sent.request, BlocksByRoot):
            return bool(self.run.blocks) and sent.request.roots[0] == self.run.blocks[0].info.parent
        assert isinstance(sent.request, BlocksByRange)
        is_found = bool(self.run.blocks) and self.run.blocks[0].info.height <= sent.request.first_height
        return sent.sent_ms >= self._first_ms and sent.request.first_height >= self.run.first and not is_found

    def may_send(self, current: list[PendingRequest], now_ms: int) -> bool:
        """Return whether another peer may be asked on slow links. Beside `current` requests, the next range is as small as possible."""
        if not all(sent.is_overdue and self.patience.is_over(now_ms - sent.sent_ms, len(current)) for sent in current):
            return False
        if current:
            self.count = 1
        return True

    # -- scans

    def start_scan(self, peer: Peer) -> None:
        """Start to scan a peer, unless it has no block after the next one needed."""
        if self.run.first < self._last_of(peer):
            self._scans.setdefault(peer, _Scan(self.run.first + 1, None))

    def scan_below(self, height: int) -> None:
        """Keep scans below a finalization whose run is too large for the caller. They would download that run again and again."""
        self._too_far = min(height, self._too_far or height)

    def _last_of(self, peer: Peer) -> int:
        return min(self._last, self._fetcher.height_of(peer, self._chain) or 0)

    def end_scan(self, peer: Peer) -> None:
        """Give up a peer's scan. Another one takes smaller steps, and no longer delays a skip."""
        self._scans.pop(peer, None)
        self._scanned.add(peer)

    @property
    def is_promising(self) -> bool:
        """True while some peer's first scan is running, unless it has searched very far without a result."""
        first_scans = [scan for peer, scan in self._scans.items() if peer not in self._scanned]
        return any(self.run.blocks or scan.height < self.run.first + PROMISING_BLOCKS_MAX for scan in first_scans)

    def has_turn(self, peer: Peer) -> bool:
        """Return whether a peer's scan goes on before other peers are asked."""
        return peer in self._scans and self._scans[peer].turn_ms is not None

    # -- responses

    def on_blocks(self, sent: PendingRequest, response: Blocks, verifier: RangeVerifier, now_ms: int, *, is_slow: bool) -> Delivery | None:
        """Verify a peer's blocks and return them, with the run that they complete.

        Return None if they are unusable. Raise `Rejection` if they are forged.
        """
        assert isinstance(sent.need, RangeNeed | GapRangeNeed)
        assert isinstance(sent.request, BlocksByRange | BlocksByRoot)
        infos = verify_response(verifier, sent.request, response)
        if not infos:
            return None
        blocks = [Fetched(info, data, sent.peer) for info, data in zip(infos, response.blocks, strict=True)]
        self.on_delivery(sent, len(blocks), size_bytes(blocks), now_ms, is_slow=is_slow)
        if not sent.need.is_scan:
            return Delivery(blocks, FinalBlocks(blocks, response.finalization[0]))
        return self._extend_run(sent, blocks, response.finalization[0] if isinstance(sent.request, BlocksByRange) else None)

    def on_delivery(self, sent: PendingRequest, blocks: int, size_bytes: int, now_ms: int, *, is_slow: bool) -> None:
        """Fit the next range to the speed of a valid response."""
        took_ms = max(1, now_ms - sent.sent_ms)
        self.patience.on_transfer(took_ms)
        fitting = max(1, blocks * RANGE_MS // took_ms, blocks * RANGE_BYTES_MIN // size_bytes)
        is_limited = self.count < BLOCKS_PER_RESPONSE_MAX or (is_slow and took_ms > RANGE_MS)
        self.count = min(fitting if is_limited else self.count, 2 * self.count, BLOCKS_PER_RESPONSE_MAX)
        if (scan := self._scans.get(sent.peer)) is None:
            self._scanned.discard(sent.peer)
        else:
            scan.turn_ms = None
            scan.failures = 0

    def _extend_run(self, sent: PendingRequest, blocks: list[Fetched], certificate: Certificate | None) -> Delivery:
        """Add the verified blocks that a scan has found, unless they come too late. End the scan if they fill the run."""
        run = self.run
        most_blocks = run.most_blocks
        if self.is_current(sent):
            run.add(blocks, certificate)
        has_grown = run.most_blocks > most_blocks
        if not run.is_complete and not run.is_full:
            return Delivery(blocks, None, has_grown)
        effects: tuple[Effect, ...] = ()
        if not run.is_complete:
            self.end_scan(sent.peer)
            effects = (Observe("limit_hits", {"limit": "run_size_max"}),)
        assert run.certificate is not None, "a run starts from its finalization"
        return Delivery(blocks, FinalBlocks(run.take(), run.certificate), has_grown, effects)

    def on_empty(self, sent: PendingRequest, now_ms: int) -> bool:
        """Handle a request without a response. Return True if it may only have lacked a finalization, so that its peer is asked again."""
        request = sent.request
        peer = sent.peer
        if not self.is_current(sent):
            return False
        if sent.is_overdue:
            self.count = 1
            self.patience.on_transfer(now_ms - sent.sent_ms)
            self._was_cut = True
        if not isinstance(request, BlocksByRange) or now_ms - sent.sent_ms >= TIMEOUT_MS:
            return False
        if self.count < BLOCKS_PER_RESPONSE_MAX and peer not in self._scanned:
            self.start_scan(peer)
        if (scan := self._scans.get(peer)) is None:
            return False
        if request.first_height == scan.height:
            scan.height += request.count
        scan.turn_ms = sent.sent_ms if scan.turn_ms is None else scan.turn_ms
        if scan.retries_range:
            scan.retries_range = False
            return True
        scan.misses += 1
        scan.failures = 0
        if scan.height > self._last_of(peer):
            self.end_scan(peer)
            return False
        return scan.misses % TURN_REQUESTS_MAX > 0 and now_ms - scan.turn_ms < TIMEOUT_MS

    def on_failure(self, peer: Peer) -> None:
        """End the turn of a peer's scan, if it has one."""
        if (scan := self._scans.get(peer)) is not None:
            scan.turn_ms = None
            scan.retries_range = not scan.retries_range
            scan.failures += 1
            if scan.failures >= SCAN_FAILURES_MAX:
                self.end_scan(peer)
