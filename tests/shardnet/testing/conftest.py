import pytest

from shardnet.testing import start_network


@pytest.fixture(scope="package")
def shared_network(tmp_path_factory):
    with start_network(shards=3, args=["--no-settle", "--quiet"], folder=tmp_path_factory.mktemp("project")) as network:
        yield network


@pytest.fixture
def network(shared_network):
    snapshot = shared_network.snapshot()
    yield shared_network
    shared_network.revert(snapshot)
