"""A `shardnet dev` for the tests of this folder."""

import pytest

from tests.shardnet.dev.support import running


@pytest.fixture(scope="package")
def dev_url():
    """The URL of shard 0."""
    with running() as dev:
        yield dev.info["shards"][0]["url"]
