"""Requests that queue for the slots of a slow peer."""

from collections import Counter
from contextlib import suppress
from unittest.mock import Mock

import trio

from p2p.adapter.flow.deadlines import Deadlines
from p2p.adapter.requests import Requests
from p2p.network import REQUESTS_PER_PEER_MAX, RequestFailed

TIMEOUT_SECONDS, EXCHANGE_SECONDS = 6, 4


class SlowPeer(Requests):
    def __init__(self):
        self.results = Counter()
        super().__init__(
            Mock(), Mock(), Mock(), Mock(), lambda name, labels, value: self.results.update([labels["result"]]), Mock(), 1, Deadlines()
        )

    async def _exchange(self, peer, payload, connection):
        await trio.sleep(EXCHANGE_SECONDS)
        return payload

    async def ask(self):
        with suppress(RequestFailed):
            await self.send("peer", b"?", TIMEOUT_SECONDS)


async def test_overloaded_peer_still_completes_as_many_requests_as_its_slots_allow(autojump_clock):
    requests, seconds = SlowPeer(), 100
    async with trio.open_nursery() as nursery:
        for _ in range(20 * seconds):
            nursery.start_soon(requests.ask)
            await trio.sleep(1 / 20)
    assert requests.results["ok"] >= REQUESTS_PER_PEER_MAX * seconds / EXCHANGE_SECONDS


async def test_request_that_gets_no_slot_within_its_timeout_fails(autojump_clock):
    requests = SlowPeer()
    async with trio.open_nursery() as nursery:
        for _ in range(2 * REQUESTS_PER_PEER_MAX + 1):
            nursery.start_soon(requests.ask)
    assert requests.results == {"ok": 2 * REQUESTS_PER_PEER_MAX, "timeout": 1}
    assert trio.current_time() == 2 * EXCHANGE_SECONDS
