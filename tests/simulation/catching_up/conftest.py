import pytest

from tests.simulation.catching_up.support import SlowLink


@pytest.fixture
def padded_link(monkeypatch):
    """Return a function that creates a `SlowLink`, whose padding the node counts as part of the blocks."""

    def create(world, node, **options):
        link = SlowLink(world, node, **options)
        for module in ("node.core.sync.range_requests", "node.core.chains.responses", "node.core.backfill"):
            monkeypatch.setattr(f"{module}.size_bytes", link.size_bytes)
        return link

    return create
