"""Runs the adapter's tests on an idle clock, so that a slow machine expires none of the timeouts of the adapter or of libp2p."""

import logging
import time
from types import SimpleNamespace

import pytest
import trio
from libp2p.pubsub import gossipsub

from p2p.adapter import refusal_log, router
from tests.idle_clock import use_idle_clock
from tests.waiting import HANG_TIMEOUT_SECONDS


def pytest_itemcollected(item: pytest.Item) -> None:
    use_idle_clock(item)


@pytest.fixture(autouse=True)
def _router_follows_the_test_clock(monkeypatch: pytest.MonkeyPatch) -> None:
    """Replace the system clock that the gossip router reads for its back-off periods and rate limits."""
    started = time.time()
    clock = SimpleNamespace(time=lambda: started + trio.current_time())
    monkeypatch.setattr(gossipsub, "time", clock)
    monkeypatch.setattr(router, "time", clock)


class LoggedRefusals(logging.Handler):
    """The fields of each log line about a refused or dropped peer."""

    def __init__(self):
        super().__init__()
        self.lines = []
        self._changed = trio.Event()

    def emit(self, record):
        self.lines.append({"event": record.msg.name, **record.msg.fields})
        self._changed.set()
        self._changed = trio.Event()

    async def until(self, reason, **fields):
        with trio.fail_after(HANG_TIMEOUT_SECONDS):
            while not any(line["reason"] == reason and fields.items() <= line.items() for line in self.lines):
                await self._changed.wait()


@pytest.fixture
def refusals(caplog, monkeypatch):
    handler = LoggedRefusals()
    caplog.set_level(logging.INFO, refusal_log.log.name)
    monkeypatch.setattr(refusal_log.log, "handlers", [handler])
    return handler
