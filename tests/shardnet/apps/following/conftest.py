"""The chains that the tests of one file share."""

import pytest

from tests.shardnet.apps.following.stage import OLD_TIMESTAMP
from tests.shardnet.dev.support import running


@pytest.fixture(scope="module")
def dev():
    with running("--timestamp", str(OLD_TIMESTAMP)) as found:
        yield found
