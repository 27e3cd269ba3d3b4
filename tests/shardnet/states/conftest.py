import pytest

from shardnet.testing import start_network
from tests.shardnet.orders.conftest import pytest_runtest_call  # noqa: F401
from tests.shardnet.states.support import Probes, compile_probes


@pytest.fixture(scope="session")
def probes_folder(tmp_path_factory):
    folder = tmp_path_factory.mktemp("probes")
    compile_probes(folder)
    return folder


@pytest.fixture(scope="module")
def probes(request, probes_folder):
    """A module may give further options of `dev` as `DEV_OPTIONS`."""
    with start_network(shards=2, args=["--quiet", *getattr(request.module, "DEV_OPTIONS", ())], folder=probes_folder) as network:
        yield Probes(network)
