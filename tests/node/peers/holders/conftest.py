import pytest

from tests.node.peers.holders.support import Asker


@pytest.fixture
def start(nursery):
    """Return a function that creates an `Asker` and starts its survey."""

    def started(backend, **options) -> Asker:
        node = Asker(backend, **options)
        nursery.start_soon(node.survey.run)
        return node

    return started
