"""The chains that the tests of one file share."""

import pytest

from tests.shardnet.dev.support import running


@pytest.fixture(scope="module")
def dev():
    with running() as found:
        yield found
