import pytest

from tests.shardnet.adapters.support import adapter_network


@pytest.fixture(scope="package")
def shared_network():
    with adapter_network(is_strict=False) as network:
        yield network


@pytest.fixture(scope="package")
def shared_strict_network():
    with adapter_network(is_strict=True) as network:
        yield network


@pytest.fixture
def network(request):
    """Yield a network with basic adapters, unless the marks of support.py choose strict ones."""
    shared = request.getfixturevalue("shared_strict_network" if getattr(request, "param", None) == "strict" else "shared_network")
    snapshot = shared.snapshot()
    yield shared
    shared.revert(snapshot)
