from typing import Any

import pytest

import shard.engine.fast  # noqa: F401 (raises the recursion limit, which must not come while hypothesis is at work)
from tests.node.rpc.fuzzing.chain import history


@pytest.fixture(scope="session")
def chain() -> Any:
    return history().genesis, history().database
