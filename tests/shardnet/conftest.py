"""Keeps a slow machine from reaching the product's deadlines in the test process."""

from collections.abc import Iterator

import pytest

from tests.shardnet.deadlines import CLIENT_DEADLINES, NODE_DEADLINES, raise_deadlines
from tests.waiting import HANG_TIMEOUT_SECONDS


@pytest.fixture(scope="package", autouse=True)
def raised_deadlines() -> Iterator[None]:
    with pytest.MonkeyPatch.context() as patch:
        raise_deadlines((*NODE_DEADLINES, *CLIENT_DEADLINES), HANG_TIMEOUT_SECONDS, patch.setattr)
        yield
