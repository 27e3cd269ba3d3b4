"""Runs the subscription tests on an idle clock, so that a slow machine expires none of the server's timeouts."""

import pytest

from tests.idle_clock import use_idle_clock


def pytest_itemcollected(item: pytest.Item) -> None:
    use_idle_clock(item)
