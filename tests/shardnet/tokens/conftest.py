import pytest

from shardnet.testing import start_network
from tests.shardnet.kit.test_project import run
from tests.shardnet.tokens.project import create_project
from tests.shardnet.tokens.world import World


@pytest.fixture(scope="package")
def project(tmp_path_factory):
    folder = create_project(tmp_path_factory.mktemp("tokens"), "Tokens.sol", "Extended.sol")
    run(folder, "forge", "build", FOUNDRY_OPTIMIZER="true")
    return folder


@pytest.fixture(scope="package")
def shared_world(project):
    with start_network(shards=3, args=["--quiet"], folder=project) as network:
        yield World.deploy(network)


@pytest.fixture
def world(shared_world):
    snapshot = shared_world.network.snapshot()
    yield shared_world
    shared_world.network.release_messages()
    shared_world.network.revert(snapshot)


@pytest.fixture
def held(world):
    """The world, with its messages held."""
    world.network.hold_messages()
    return world
