import pytest

from tests.shard.contracts.kit.world import World


@pytest.fixture(params=["", "_v2"], ids=["first", "v2"])
def both_versions(request, monkeypatch):
    """Run a test with the superseded contracts, and again with their successors."""
    monkeypatch.setattr(World, "suffix", request.param)
