"""The chains that the tests of one file share."""

import pytest

from tests.shardnet.dev.support import running

pytest.register_assert_rewrite("tests.shardnet.apps.following.suite")


@pytest.fixture(scope="module")
def dev():
    with running() as found:
        yield found
