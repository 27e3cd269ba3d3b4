"""Downloads the pages of receipts that one chain lacks (docs/reference/protocol/receipts.md#delivery).

Only the page that ends at a known hash can be verified on arrival. The pages before it are requested at the same time, and wait here for
their proof. So a round trip moves many pages. Gossip cannot displace them, and a forged one is still blamed on the peer that served it.
"""

from __future__ import annotations

from node.core.context import Context
from node.core.effects import Peer
from node.core.receipts.channels import InboundChannel
from node.core.sync.fetch import PendingRequest
from node.core.sync.needs import BundleNeed
from p2p.messages import BundleByNonce
from primitives.receipts import Bundle

PARALLEL_PAGES_MAX = 16
"""Number of pages that a chain requests at once. Its channels share them, but each may request one."""
UNPROVEN_PAGES_MAX = 2 * PARALLEL_PAGES_MAX
"""Maximum number of downloaded pages per chain that wait for their proof. The oldest is dropped, and requested again if it is needed."""
SLOW_DELTAS = 4
"""A peer is slow if its response takes more than this many network delays."""
AVOID_MS = 30_000
"""Time for which a peer that was slow, or did not serve a page, gets a source's requests only if all its other hosts are avoided too."""


class Downloads:
    """Requests pages from the peers in turn, and holds the responses until they can be verified."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self._unproven: dict[tuple[int, int], tuple[Peer, Bundle]] = {}
        """Responses by source and end nonce."""
        self._unserved: set[int] = set()
        """Sources whose last request failed. They get one request at a time, until a peer serves one."""
        self._avoided_until_ms: dict[tuple[int, Peer], int] = {}
        self._turns: dict[int, int] = {}

    def request(self, channel: InboundChannel, channels: int) -> None:
        """Request a channel's next pages, except those requested recently. `channels` is the number of channels that lack receipts."""
        context = self._context
        source = channel.source
        peers = self._peers(source)
        count = 1 if source in self._unserved else max(1, PARALLEL_PAGES_MAX // channels)
        for place, (first, end) in enumerate(channel.gaps(count)):
            if not peers or (place and context.fetcher.is_half_full):
                return
            need = BundleNeed(source, channel.destination, end)
            is_due = context.fetcher.is_due(need, context.now.monotonic_ms, 2 * context.parameters.delta_ms)
            if not is_due or (source, end) in self._unproven:
                continue
            if place and context.fetcher.sent_ms(need) is not None:
                continue  # Only the first page holds the others up. A second request for each would halve a slow link.
            free = context.fetcher.unasked(need, peers) or context.fetcher.unasked(need, context.fetcher.followers(source))
            if free:
                self._turns[source] = self._turns.get(source, source) + 1
                context.request_from(free[self._turns[source] % len(free)], need, BundleByNonce(source, channel.destination, first, end))

    def _peers(self, source: int) -> list[Peer]:
        now_ms = self._context.now.monotonic_ms
        peers = self._context.fetcher.followers(source)
        busy = {sent.peer for sent in self._context.fetcher.overdue.values()}
        return [peer for peer in peers if peer not in busy and self._avoided_until_ms.get((source, peer), now_ms) <= now_ms] or peers

    def on_response(self, sent: PendingRequest, request: BundleByNonce, page: Bundle | None) -> bool:
        """Rate the peer, and hold its response for `pop_provable`. Return False, and hold nothing, unless it is the requested page."""
        context = self._context
        is_whole = page is not None and (page.first_nonce, page.end_nonce) == (request.first_nonce, request.end_nonce)
        is_slow = context.now.monotonic_ms - sent.sent_ms > SLOW_DELTAS * context.parameters.delta_ms
        if is_slow or not is_whole:
            self._avoid(request.source, sent.peer)
        else:
            self._avoided_until_ms.pop((request.source, sent.peer), None)
        if page is None or not is_whole:
            self._unserved.add(request.source)
            return False
        self._unserved.discard(request.source)
        self._unproven[request.source, request.end_nonce] = sent.peer, page
        if len(self._unproven) > UNPROVEN_PAGES_MAX:
            del self._unproven[next(iter(self._unproven))]
            context.observe("limit_hits", limit="unproven_pages_max")
        return True

    def on_forgery(self, source: int, peer: Peer) -> None:
        """Avoid a peer that has forged a page, and drop its other pages. Each would cost a round trip to expose."""
        self._avoid(source, peer)
        self._unproven = {key: found for key, found in self._unproven.items() if found[0] != peer}

    def _avoid(self, source: int, peer: Peer) -> None:
        connected = self._context.fetcher.peers
        self._avoided_until_ms = {key: until_ms for key, until_ms in self._avoided_until_ms.items() if key[1] in connected}
        self._avoided_until_ms[source, peer] = self._context.now.monotonic_ms + AVOID_MS

    def pop_provable(self, channel: InboundChannel) -> tuple[Peer, Bundle] | None:
        """Remove and return a page, with its peer, that the channel can verify or no longer needs. Return None if there is none."""
        for source, end in self._unproven:
            if source == channel.source and (end <= channel.base.count or channel.hash_at(end) is not None):
                return self._unproven.pop((source, end))
        return None
