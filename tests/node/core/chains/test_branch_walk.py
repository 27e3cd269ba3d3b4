"""A chain fetches distant blocks by root once no range can be expected."""

from types import SimpleNamespace

import pytest

from node.core.chains.long_branch import WALK_WAIT_MS, BranchWalk
from node.core.sync.planner import DISPUTED_WAIT_MS, Position

AT = Position(final=10, proven=10, is_live=False)
STEP_MS = 1000


@pytest.mark.parametrize(
    ("claims", "is_finalized", "due_ms"),
    [
        pytest.param([10, 10], False, WALK_WAIT_MS, id="notarized"),
        pytest.param([10, 10], True, WALK_WAIT_MS, id="nobody has committed it"),
        pytest.param([10, 10**6], False, WALK_WAIT_MS, id="claim without a finalization"),
        pytest.param([10, 10**6], True, DISPUTED_WAIT_MS - STEP_MS + WALK_WAIT_MS, id="disputed claim"),
        pytest.param([50, 50], True, None, id="all peers have ranges"),
    ],
)
def test_walk_starts_when_no_range_can_be_expected(claims, is_finalized, due_ms):
    walk = BranchWalk(SimpleNamespace(ranges=(), sources=SimpleNamespace(claims=lambda: dict(enumerate(claims)))))
    moments = range(0, 2 * DISPUTED_WAIT_MS, STEP_MS)
    assert next((now_ms for now_ms in moments if walk.is_due(AT, now_ms, is_finalized=is_finalized)), None) == due_ms
