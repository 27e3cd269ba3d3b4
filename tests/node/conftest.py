"""Runs async tests on a stopped clock where the node has timeouts that they must not reach."""

import inspect

import pytest

from tests.node.clocks import run_on_stopped_clock

STOPPED_CLOCK_PATHS = (
    "tests/node/admission/test_head_reads.py",
    "tests/node/admission/test_recovery.py",
    "tests/node/admission/test_rollback_gate.py",
    "tests/node/backend/",
    "tests/node/controls/",
    "tests/node/driver/",
    "tests/node/executors/test_hangs.py",
    "tests/node/monitoring/",
    "tests/node/peers/",
    "tests/node/rpc/",
)
"""Async tests here get a stopped clock, unless they have a clock fixture as an argument."""
REAL_CLOCK_PATHS = ("tests/node/rpc/subscriptions/",)
"""Exceptions to `STOPPED_CLOCK_PATHS`. These tests choose their own clocks."""


def pytest_itemcollected(item: pytest.Item) -> None:
    is_listed = item.nodeid.startswith(STOPPED_CLOCK_PATHS) and not item.nodeid.startswith(REAL_CLOCK_PATHS)
    if is_listed and inspect.iscoroutinefunction(item.obj):
        item.add_marker(pytest.mark.trio(run=run_on_stopped_clock))
