"""Fetches the undelivered outgoing receipts that a shard's database lacks after a state sync (docs/contributing/decisions/catching-up.md).

Nothing records that receipts are missing. The database is compared with the beacon chain whenever the node starts to follow a shard.
"""

from __future__ import annotations

import functools
import logging
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress

from node.core.core import Core
from node.core.receipts.channels import InboundChannel
from node.driver.block_work import ExecutorClient
from node.driver.peer_client import PAUSE_SECONDS, PeerClient, Served
from node.executors.requests import work
from p2p.messages import BundleByNonce
from primitives.errors import InvalidReceipts, Reason, Unavailable
from primitives.receipts import BUNDLE_RECEIPTS_MAX, Bundle, ChannelTotals
from primitives.support.log_events import LogEvent

RETRY_SECONDS_MAX = 8.0
"""The delay between two attempts doubles up to this limit."""
PAGES_AHEAD_MAX = 12
"""Number of earlier pages that are requested at once from a peer that has served a page."""
RATE_PAUSES_MAX = 4
"""Number of pauses in which a request waits for this node's rate limit. A backlog can have more pages than that allows at once."""

_LOG = logging.getLogger("shardnet.node")


class OutgoingSync:
    """Completes the hosted shards' queues of undelivered outgoing receipts."""

    def __init__(
        self,
        core: Core,
        peers: PeerClient,
        observe: Callable[[str, Mapping[str, str], float], None],
        penalize: Callable[[str, Reason], None],
    ) -> None:
        self._core = core
        self._peers = peers
        self._observe = observe
        self._penalize = penalize
        self._runtime = peers.runtime
        self._missing: dict[int, tuple[float, BundleByNonce]] = {}
        """For each shard that lacks receipts, the time of the first failed attempt and the last request that no peer served."""

    async def complete(self, shard: int, link: ExecutorClient, is_followed: Callable[[], bool]) -> None:
        """Fetch the receipts that a followed shard lacks, retrying while `is_followed()`. The shard keeps running meanwhile."""
        sent = await self._crosslinked(shard, is_followed)
        since = None
        delay = PAUSE_SECONDS
        while is_followed():
            with suppress(Unavailable):  # The executor is restarting.
                unserved = await self.fetch(shard, link, sent)
                if unserved is None:
                    if since is not None:
                        _LOG.info(LogEvent("messages_synced", shard=shard))
                    break
                if since is None:
                    since = self._runtime.now()
                    self._observe("limit_hits", {"limit": "receipts_not_served"}, 1)
                    _LOG.warning(LogEvent("messages_not_served", shard=shard, destination=unserved.destination, nonce=unserved.first_nonce))
                self._missing[shard] = since, unserved
            await self._runtime.sleep(delay)
            delay = min(2 * delay, RETRY_SECONDS_MAX)
        if since is not None and self._missing.get(shard, (None,))[0] == since:
            del self._missing[shard]

    async def _crosslinked(self, shard: int, is_followed: Callable[[], bool]) -> list[ChannelTotals]:
        """Wait until the shard has executed a crosslinked block at or above its downloaded state. Return that block's outgoing totals."""
        state = self._core.beacon.final_state
        while is_followed():
            chain = self._core.shards[shard]
            if state.shards[shard].height < chain.began - 1:
                state = self._core.beacon.final_state
            elif state.shards[shard].height <= chain.tree.head.info.height:
                break
            await self._runtime.sleep(PAUSE_SECONDS)
        return [state.recorded_out(shard, destination) for destination in range(state.beacon + 1)]

    async def fetch(
        self, shard: int, link: ExecutorClient, sent: Sequence[ChannelTotals], older: ExecutorClient | None = None
    ) -> BundleByNonce | None:
        """Make one attempt to fetch the missing receipts. Return a request that nobody served, or None if the database has them all.

        `sent` has a final block's outgoing totals by destination. `older` is another database of the shard, which is tried before peers.
        """
        unserved = [await self._fetch_channel(shard, destination, totals, link, older) for destination, totals in enumerate(sent)]
        return next(filter(None, unserved), None)

    async def _fetch_channel(
        self, shard: int, destination: int, end: ChannelTotals, link: ExecutorClient, older: ExecutorClient | None
    ) -> BundleByNonce | None:
        """Walk one channel from its newest page to its oldest, because each page proves the hash of the receipts before it."""
        ahead: dict[int, Served[Bundle]] = {}
        # Every host deletes delivered receipts, so the lower bound is read again for each page.
        while (delivered := self._core.beacon.final_state.recorded_in(shard, destination).count) < end.count:
            request = BundleByNonce(shard, destination, max(delivered, end.count - BUNDLE_RECEIPTS_MAX), end.count)
            page = await self._read(link, request, end)
            if page is None:
                page = (None if older is None else await self._read(older, request, end)) or await self._download(
                    request, end, delivered, ahead
                )
                if page is None:
                    return request
                await link.request(work.KeepOutgoing(page.encode()))
            end = ChannelTotals(page.first_nonce, 0, page.accumulator_before)
        return None

    async def _read(self, link: ExecutorClient, request: BundleByNonce, end: ChannelTotals) -> Bundle | None:
        """Return the requested page from a local database, or None if it is incomplete or from a fork."""
        data = await link.request(work.OutgoingBundle(request.destination, request.first_nonce, end.count - request.first_nonce))
        with suppress(InvalidReceipts):
            if data is not None and self._is_whole(page := Bundle.decode(data), request, end):
                return page
        return None

    async def _download(
        self, request: BundleByNonce, end: ChannelTotals, delivered: int, ahead: dict[int, Served[Bundle]]
    ) -> Bundle | None:
        """Return the requested page from the first peer that has it, or None. A useless response does not hide the other peers.

        `ahead` holds unverified pages and their peers, by end nonce. It is tried first, and is refilled down to the nonce `delivered`.
        """
        if (found := ahead.pop(request.end_nonce, None)) is not None and self._is_served(found.peer, found.data, request, end):
            return found.data
        # The peer has failed, so its other pages are dropped, except those that took long to download.
        for nonce in [nonce for nonce, page in ahead.items() if not page.was_overdue or nonce > request.end_nonce]:
            del ahead[nonce]

        async def fetch(peer: str) -> Bundle | None:
            page = await self._page_from(request, peer)
            return page if page is not None and self._is_served(peer, page, request, end) else None

        found = await self._peers.first(request.source, self._peers.of(request.source), fetch)
        if found is None:
            return None
        await self._fetch_ahead(found.peer, request, delivered, ahead)
        return found.data

    async def _fetch_ahead(self, peer: str, request: BundleByNonce, delivered: int, ahead: dict[int, Served[Bundle]]) -> None:
        """Request the pages before that of `request` all at once, and add the responses to `ahead` unverified."""
        ends = [end for end in range(request.first_nonce, delivered, -BUNDLE_RECEIPTS_MAX)[:PAGES_AHEAD_MAX] if end not in ahead]
        async with self._runtime.tasks() as tasks:
            for end in ends:
                earlier = BundleByNonce(request.source, request.destination, max(delivered, end - BUNDLE_RECEIPTS_MAX), end)
                tasks.start(functools.partial(self._unverified_page, peer, earlier))
            pages = [await tasks.next_result() for _ in ends]
        ahead.update({page.data.end_nonce: page for page in pages if page is not None and page.data.end_nonce in ends})

    async def _unverified_page(self, peer: str, request: BundleByNonce) -> Served[Bundle] | None:
        def has_nonces(page: Bundle) -> bool:
            return (page.first_nonce, page.end_nonce) == (request.first_nonce, request.end_nonce)

        return await self._peers.first(request.source, [peer], functools.partial(self._page_from, request), has_nonces)

    async def _page_from(self, request: BundleByNonce, peer: str) -> Bundle | None:
        response = await self._peers.exchange(peer, request, RATE_PAUSES_MAX)
        return response if isinstance(response, Bundle) else None

    def _is_served(self, peer: str, page: Bundle, request: BundleByNonce, end: ChannelTotals) -> bool:
        """Return whether a peer's page has exactly the requested receipts. Penalize the peer for a forgery."""
        try:
            return self._is_whole(page, request, end)
        except InvalidReceipts as error:
            self._penalize(peer, error.reason)
            return False

    def _is_whole(self, page: Bundle, request: BundleByNonce, end: ChannelTotals) -> bool:
        """Return whether `page` has exactly the requested receipts. Raise `InvalidReceipts` if they do not hash to `end`."""
        before = ChannelTotals(request.first_nonce, 0, page.accumulator_before)
        channel = InboundChannel(request.source, request.destination, self._core.context.parameters.receipt_form, before, before)
        channel.advance_target(end, 0)
        return channel.offer(page, 0) and page.first_nonce == request.first_nonce

    def problems(self, timeout_seconds: float) -> list[str]:
        """Return one sentence for each shard that has lacked receipts for `timeout_seconds`."""
        return [
            f"the state sync of shard {shard} has lacked undelivered messages for {seconds:.0f} s; no peer serves message "
            f"{request.first_nonce} to chain {request.destination}: connect a node that hosted this shard when it was sent"
            for shard, (since, request) in sorted(self._missing.items())
            if (seconds := self._runtime.now() - since) >= timeout_seconds
        ]
