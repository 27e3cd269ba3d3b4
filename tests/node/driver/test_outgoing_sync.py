"""A new host of a shard downloads its undelivered receipts many pages at a time."""

from types import SimpleNamespace

import pytest
import trio

from node.driver.outgoing_sync import OutgoingSync
from node.driver.peer_client import PeerClient
from node.executors.requests import work
from p2p.limits import REQUEST_FACTOR, RateLimiter, request_limit
from p2p.messages import decode_request
from p2p.network import RequestFailed, RequestFailure
from primitives.receipts import Bundle
from tests.node.core.receipts.test_backlog import Destination, forge


@pytest.mark.parametrize("forged_end", [None, 4032])
async def test_backlog_is_downloaded_and_verified_in_few_round_trips(forged_end, autojump_clock):
    node = Destination(4096)
    stored, penalized, forgeries = [], [], {forged_end}

    async def respond(peer, payload, timeout_seconds):
        request = decode_request(payload)
        await trio.sleep(1)
        page = node.page(request.first_nonce, request.end_nonce)
        if request.end_nonce in forgeries:
            forgeries.clear()
            page = forge(page)
        return page.encode()

    async def executor(request):
        if isinstance(request, work.KeepOutgoing):
            stored[:0] = Bundle.decode(request.page).receipts

    reports = (lambda *_: None, lambda peer, reason: penalized.append(peer))
    sync = OutgoingSync(node.core, PeerClient(lambda shard: ["peer"], respond, *reports), *reports)
    start = trio.current_time()
    assert await sync.fetch(1, SimpleNamespace(request=executor), [node.totals(4096)[1]]) is None
    assert tuple(stored) == node.sent[1][0]
    assert trio.current_time() - start <= 12
    assert penalized == (["peer"] if forged_end else [])


async def test_backlog_beyond_the_burst_of_the_rate_limit_does_not_count_as_unserved(autojump_clock):
    node, limiter, stored = Destination(4096), RateLimiter(), []

    async def respond(peer, payload, timeout_seconds):
        limit = request_limit(payload)
        if not limiter.take(peer, "", limit, 0, trio.current_time(), REQUEST_FACTOR):
            raise RequestFailed(RequestFailure.OVER_RATE, "not sent")
        request = decode_request(payload)
        return node.page(request.first_nonce, request.end_nonce).encode()

    async def executor(request):
        stored.append(isinstance(request, work.KeepOutgoing))

    reports = (lambda *_: None, lambda *_: pytest.fail("the peer is honest"))
    sync = OutgoingSync(node.core, PeerClient(lambda shard: ["peer"], respond, *reports), *reports)
    for _ in range(3):
        assert await sync.fetch(1, SimpleNamespace(request=executor), [node.totals(4096)[1]]) is None
    assert sum(stored) == 3 * 64
