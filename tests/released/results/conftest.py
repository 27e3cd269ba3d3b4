import pytest

from tests.released.devnet import running
from tests.released.results import methods


@pytest.fixture(scope="session")
def transcript(tmp_path_factory: pytest.TempPathFactory) -> methods.Transcript:
    """The responses of today's `dev` to the second story."""
    return methods.run_on_dev(tmp_path_factory.mktemp("story"))


@pytest.fixture(scope="session")
def node_transcript(tmp_path_factory: pytest.TempPathFactory) -> methods.Transcript:
    """The responses of today's real node to the second story. Only tests of the release suite may use it."""
    with running(tmp_path_factory.mktemp("story") / "network", 1, "--block-time", "0.25", "--rules", "3") as network:
        return methods.run(network)
