"""Keeps a slow machine from reaching the product's deadlines in the test process."""

import os
from collections.abc import Iterator

import pytest

from shardnet.cli.operate.project_abis import PROJECT_VARIABLE
from tests.shardnet.deadlines import CLIENT_DEADLINES, NODE_DEADLINES, raise_deadlines
from tests.waiting import HANG_TIMEOUT_SECONDS


@pytest.fixture(scope="package", autouse=True)
def raised_deadlines() -> Iterator[None]:
    with pytest.MonkeyPatch.context() as patch:
        raise_deadlines((*NODE_DEADLINES, *CLIENT_DEADLINES), HANG_TIMEOUT_SECONDS, patch.setattr)
        yield


@pytest.fixture(autouse=True)
def forgotten_project() -> Iterator[None]:
    """`start` offers its folder to the nodes in a variable. Where it runs in the test's process, later tests must not inherit that."""
    yield
    os.environ.pop(PROJECT_VARIABLE, None)
