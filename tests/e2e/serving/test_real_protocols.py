"""Uniswap v3 and Safe on four nodes. tests/e2e/controls/test_tools.py runs them on one node."""

import pytest

from tests.e2e.harness import NodeCluster
from tests.e2e.real_protocols import require_real_protocols_work


@pytest.mark.release
def test_uniswap_and_safe_work_on_four_nodes(cluster: NodeCluster) -> None:
    require_real_protocols_work(cluster.options.url(0, 0))
