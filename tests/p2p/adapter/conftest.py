"""Runs the adapter's tests on an idle clock, so that a slow machine expires none of the timeouts of the adapter or of libp2p."""

import time
from types import SimpleNamespace

import pytest
import trio
from libp2p.pubsub import gossipsub

from p2p.adapter import router
from tests.idle_clock import use_idle_clock


def pytest_itemcollected(item: pytest.Item) -> None:
    use_idle_clock(item)


@pytest.fixture(autouse=True)
def _router_follows_the_test_clock(monkeypatch: pytest.MonkeyPatch) -> None:
    """Replace the system clock that the gossip router reads for its back-off periods and rate limits."""
    started = time.time()
    clock = SimpleNamespace(time=lambda: started + trio.current_time())
    monkeypatch.setattr(gossipsub, "time", clock)
    monkeypatch.setattr(router, "time", clock)
