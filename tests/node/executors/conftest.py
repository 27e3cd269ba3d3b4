"""Setup for the tests of executors."""

import pytest

from tests.waiting import HANG_TIMEOUT_SECONDS


@pytest.fixture(autouse=True)
def _long_timeouts(monkeypatch):
    """Extend the timeouts for threads and processes, which a slow machine could reach. A test of one of them sets its own value."""
    for name in (
        "launcher.LAUNCH_TIMEOUT_SECONDS",
        "link.RESTART_TIMEOUT_SECONDS",
        "link.START_TIMEOUT_SECONDS",
        "link.STOP_TIMEOUT_SECONDS",
        "service.ACCESS_TIMEOUT_SECONDS",
        "serving.FINISH_TIMEOUT_SECONDS",
    ):
        monkeypatch.setattr(f"node.executors.{name}", HANG_TIMEOUT_SECONDS)
