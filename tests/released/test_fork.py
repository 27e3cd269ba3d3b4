"""The cache and the state file of a release's fork still work while the forked chain is unreachable."""

import socket

import pytest

from shardnet.dev.fork.provider import Provider
from tests.released.fork import ACCOUNT, EDITED_BALANCE, READS, cache_environment
from tests.released.history import since
from tests.released.test_data import unpack
from tests.shardnet.dev.support import RECEIVER, SENDER, running

pytestmark = [pytest.mark.e2e, pytest.mark.release, pytest.mark.parametrize("release", since("0.3.0"))]


@pytest.fixture
def unreachable_url():
    """The URL of a reserved port that refuses connections."""
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield f"http://127.0.0.1:{reserved.getsockname()[1]}"


@pytest.fixture
def recorded(release, tmp_path, unreachable_url):
    """Unpack the fork, and rename its cache files for `unreachable_url`, because another program may have the recorded port."""
    answers = unpack(f"{release}-fork", tmp_path)
    digest = Provider(answers["url"]).digest
    files = list(tmp_path.rglob(f"*-{digest}.cache"))
    assert files, "the names of cache files have changed"
    for path in files:
        path.rename(path.with_name(path.name.replace(digest, Provider(unreachable_url).digest)))
    return answers


def read_account(dev):
    return {method: dev(method, *params) for method, params in READS.items()}


def test_fork_starts_offline_from_the_cache_of_a_release(recorded, unreachable_url, tmp_path):
    with running("--fork-url", f"{unreachable_url}@{recorded['block']}", env=cache_environment(tmp_path)) as dev:
        assert read_account(dev) == recorded["results"]
        # The cache has the block's whole header, but neither its miner's account nor a fee history.
        assert int(dev("eth_call", {"from": SENDER, "to": ACCOUNT, "gasPrice": hex(10**10)}, "latest"), 16) == 42
        assert dev("eth_feeHistory", 4, "latest", [50])["oldestBlock"] == hex(recorded["block"])
        assert dev("eth_getTransactionReceipt", dev("eth_sendTransaction", {"from": SENDER, "to": ACCOUNT}))["status"] == "0x1"


def test_fork_saved_by_a_release_resumes_and_its_chains_advance(recorded, unreachable_url, tmp_path):
    with running("--fork-url", unreachable_url, "--state", str(tmp_path / "fork.state"), env=cache_environment(tmp_path)) as dev:
        assert read_account(dev) == recorded["results"] | {"eth_getBalance": EDITED_BALANCE}
        dev.send_across(2)
        dev("dev_settle")
        assert dev.balance(RECEIVER, shard=1) == 5 + 2
