import pytest

from shardnet.testing import start_network
from tests.shardnet.adapters.applications import built_project
from tests.shardnet.adapters.differential.hyperlane.worlds import AdapterWorld


@pytest.fixture(scope="package")
def shared_strict_world():
    with start_network(shards=2, args=["--quiet"], folder=built_project()) as network:
        yield AdapterWorld(network)


@pytest.fixture
def strict_world(shared_strict_world):
    with shared_strict_world.undone():
        yield shared_strict_world
