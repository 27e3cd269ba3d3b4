import pytest

from tests.shard.contracts.kit.world import World


@pytest.fixture(params=[False, True], ids=["first", "current"])
def both_versions(request, monkeypatch):
    """Run a test with the first version of each contract, which the released scenarios deploy, and again with the current version."""
    monkeypatch.setattr(World, "is_current", request.param)
