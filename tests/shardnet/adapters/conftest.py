import pytest

from shardnet.testing import start_network
from tests.shardnet.adapters.applications import built_project


@pytest.fixture(scope="package")
def shared_network():
    with start_network(shards=3, args=["--quiet"], folder=built_project(), adapters=["layerzero", "hyperlane", "erc7786"]) as network:
        yield network


@pytest.fixture
def network(shared_network):
    snapshot = shared_network.snapshot()
    yield shared_network
    shared_network.revert(snapshot)
