import shlex
import shutil

import pytest

from shardnet.testing import start_network
from tests.shardnet.cli.test_commands import run as run_command
from tests.shardnet.kit.test_project import run
from tests.shardnet.tokens.project import POOL, create_project
from tests.shardnet.tokens.world import World


@pytest.fixture(scope="package")
def project(tmp_path_factory):
    folder = create_project(tmp_path_factory.mktemp("tokens"), "Tokens.sol", "Extended.sol", "Guarded.sol")
    shutil.copytree(POOL / "src", folder / "src", dirs_exist_ok=True)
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


@pytest.fixture
def shardnet(world, capsys, tmp_path, monkeypatch):
    """A function that runs a command outside the project, checks its exit code, and returns all of its output."""
    monkeypatch.chdir(tmp_path)

    def command(line, code=0):
        capsys.readouterr()
        exit_code = run_command(*shlex.split(line), "--rpc", world.network.url)
        output = "".join(capsys.readouterr())
        assert exit_code == code, output
        return output

    return command
