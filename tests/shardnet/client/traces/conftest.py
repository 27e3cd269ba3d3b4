"""One `shardnet dev` for all tests of traces and simulations. Each test starts from the same snapshot."""

import json
import subprocess
import sys
from collections.abc import Iterator

import pytest

from tests.shardnet.client.traces.network import Network


@pytest.fixture(scope="package")
def _started() -> Iterator[Network]:
    command = [sys.executable, "-m", "shardnet", "dev", "--port", "0", "--json", "--quiet"]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as process:
        try:
            network = Network(json.loads(process.stdout.readline())["url"])
            network.deploy()
            yield network
            network.client.close()
        finally:
            process.terminate()


@pytest.fixture
def network(_started: Network) -> Iterator[Network]:
    snapshot = _started.client.call("dev_snapshot")
    yield _started
    assert _started.client.call("dev_revert", snapshot)
