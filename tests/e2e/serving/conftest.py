"""One network shared by all tests that do not disturb it."""

from collections.abc import Iterator

import pytest

from tests.e2e.harness import NodeCluster, make_options, running


@pytest.fixture(scope="package")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeCluster]:
    with running(tmp_path_factory.mktemp("serving") / "network", make_options(idle_block_time_ms=3000)) as cluster:
        yield cluster


@pytest.fixture(autouse=True)
def _nodes_in_step(cluster: NodeCluster) -> None:
    """Let every node see the effects of earlier tests, which use the same accounts through other nodes."""
    cluster.wait_in_step()


@pytest.fixture(autouse=True)
def _logs_with_a_failure(cluster: NodeCluster) -> Iterator[None]:
    # Captured output is shown with a failure and with nothing else.
    yield
    print(cluster.logs())
    cluster.require_alive()
