import pytest

from tests.released.results import methods


@pytest.fixture(scope="session")
def transcript(tmp_path_factory: pytest.TempPathFactory) -> methods.Transcript:
    """The responses of today's `dev` to the second story."""
    return methods.run_on_dev(tmp_path_factory.mktemp("story"))
