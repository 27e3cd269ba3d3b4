import pytest

from shardnet.testing.orders.cautions import unreported


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call():
    """Keep the cautions that these tests provoke out of pytest's summary."""
    try:
        return (yield)
    finally:
        unreported.clear()
