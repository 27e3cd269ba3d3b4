"""A `shardnet dev` for the tests of this folder."""

import json
import subprocess
import sys

import pytest


@pytest.fixture(scope="package")
def dev_url(tmp_path_factory):
    """The URL of shard 0."""
    command = [sys.executable, "-m", "shardnet", "dev", "--port", "0", "--json", "--quiet"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, cwd=tmp_path_factory.mktemp("dev")) as process:
        try:
            yield json.loads(process.stdout.readline())["shards"][0]["url"]
        finally:
            process.terminate()
