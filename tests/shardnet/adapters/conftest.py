from functools import partial

import pytest

from shardnet.testing import start_network
from tests.shardnet.adapters.applications import built_project
from tests.shardnet.adapters.support import STANDARDS


@pytest.fixture(scope="package")
def shared_network():
    with start_network(shards=3, args=["--quiet"], folder=built_project(), adapters=["layerzero", "hyperlane", "erc7786"]) as network:
        yield network


@pytest.fixture(scope="package")
def shared_strict_network():
    """Yield a network whose `adapter` returns strict adapters by default."""
    with start_network(shards=3, args=["--quiet"], folder=built_project(), adapters=[f"{each}:strict" for each in STANDARDS]) as network:
        network.adapter = partial(network.adapter, strict=True)
        yield network


@pytest.fixture
def network(request):
    """Yield a network with basic adapters, unless the marks of support.py choose strict ones."""
    shared = request.getfixturevalue("shared_strict_network" if getattr(request, "param", None) == "strict" else "shared_network")
    snapshot = shared.snapshot()
    yield shared
    shared.revert(snapshot)
