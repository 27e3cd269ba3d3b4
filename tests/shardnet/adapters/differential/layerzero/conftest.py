import pytest

from shardnet.testing import start_network
from tests.shardnet.adapters.applications import built_project
from tests.shardnet.adapters.differential.layerzero.deployment import deploy_published, place_adapter
from tests.shardnet.adapters.differential.layerzero.worlds import AdapterWorld, PublishedWorld


@pytest.fixture(scope="package")
def networks():
    """Yield a network with the published contracts, and an empty one."""
    options = {"shards": 2, "args": ["--quiet"], "folder": built_project()}
    with start_network(**options) as first, start_network(**options) as second:
        deploy_published(first)
        yield first, second


@pytest.fixture
def published(networks):
    world = PublishedWorld(networks[0])
    with world.undone():
        yield world


@pytest.fixture
def adapter(networks, request):
    """Yield the strict adapter, or with the parameter "basic" the other kind."""
    network = networks[1]
    snapshot = network.snapshot()
    place_adapter(network, is_strict=getattr(request, "param", None) != "basic")
    yield AdapterWorld(network)
    network.revert(snapshot)
