"""A new host of a shard downloads its undelivered receipts many pages at a time."""

from types import SimpleNamespace

import pytest
import trio

from node.driver.outgoing_sync import OutgoingSync
from node.driver.peer_client import PeerClient
from node.executors.requests import work
from p2p.messages import decode_request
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
