"""The driver's requests on the simulated runtime."""

import heapq
import itertools

from node.driver.peer_client import PeerClient
from shardnet.simulator.runtime import SimulatedRuntime


class Script:
    """Runs a request to a peer that takes 100 s, while another would take 1 s."""

    def __init__(self, *, extends_requests):
        self.now_ms = 0
        self.ended = []
        self.events = 0
        self._heap = []
        self._order = itertools.count()
        self.runtime = SimulatedRuntime(lambda: self.now_ms, self._later, extends_requests=extends_requests)
        self._client = PeerClient(lambda shard: ["slow", "fast"], None, lambda *_: None, None, self.runtime)

    def _later(self, delay_ms, action):
        heapq.heappush(self._heap, (self.now_ms + delay_ms, next(self._order), action))

    async def _fetch(self, peer):
        try:
            await self.runtime.sleep(100 if peer == "slow" else 1)
        finally:
            self.ended.append((peer, self.now_ms))
        return peer

    async def request(self):
        await self._client.first(0, ["slow"], self._fetch)

    def run(self, work):
        self.runtime.spawn(work)
        while self._heap:
            self.now_ms, _, action = heapq.heappop(self._heap)
            self.events += 1
            action()
        return self.ended


def test_overtaken_request_is_closed_at_once():
    script = Script(extends_requests=True)
    assert script.run(script.request) == [("fast", 7500), ("slow", 7500)]


def test_cancellation_reaches_nested_tasks_at_once():
    script = Script(extends_requests=True)

    async def abandon():
        async with script.runtime.tasks() as tasks:
            tasks.start(script.request)
            await script.runtime.sleep(7)
            tasks.start(script.request)

    assert script.run(abandon) == [("fast", 7000), ("slow", 7000)]


def test_request_adds_no_events_on_links_without_a_bandwidth():
    script = Script(extends_requests=False)
    assert script.run(script.request) == [("slow", 100_000)]
    assert script.events == 2
