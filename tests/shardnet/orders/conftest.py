import pytest

from shardnet.testing import start_network
from shardnet.testing.explore.cautions import unreported
from tests.shardnet.orders.shop import Shop


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call():
    """Keep the cautions that these tests provoke out of pytest's summary."""
    try:
        return (yield)
    finally:
        unreported.clear()


@pytest.fixture(scope="package")
def shared_shop(tmp_path_factory):
    with start_network(shards=2, args=["--quiet"], folder=tmp_path_factory.mktemp("shop")) as network:
        yield Shop(network)


@pytest.fixture
def shop(shared_shop):
    snapshot = shared_shop.network.snapshot()
    yield shared_shop
    shared_shop.network.revert(snapshot)
