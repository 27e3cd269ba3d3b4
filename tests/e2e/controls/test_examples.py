"""The scripts of docs/wallets print on `dev` what the manual shows. Other tests run them on nodes."""

import subprocess
import sys

import pytest

from shardnet.testing import start_network
from tests.e2e.clients import PACKAGES, require_installed
from tests.e2e.harness import ROOT
from tests.e2e.serving.test_wallet_pages import SECONDS_MAX, forge_environment, transcript

pytestmark = pytest.mark.release

SCRIPTS = ("web3_transfer.py", "ethers.mjs", "viem.mjs", "cast.sh", "forge/flow.sh", "solo_web3.py", "solo.mjs", "forge/unlocked.sh")
INTERPRETERS = {".py": [sys.executable], ".mjs": ["node"], ".sh": []}


@pytest.fixture(scope="module")
def network(tmp_path_factory):
    with start_network(folder=tmp_path_factory.mktemp("examples")) as started:
        yield started


@pytest.mark.parametrize("script", SCRIPTS)
def test_wallet_script_prints_its_documented_transcript_on_the_development_chain(network, script, tmp_path):
    require_installed("ethers and viem", PACKAGES / "ethers", PACKAGES / "viem")
    path = ROOT / "docs/wallets" / script
    words = [*INTERPRETERS[path.suffix], path, *(shard.url for shard in network.shards)]
    done = subprocess.run(words, cwd=ROOT, env=forge_environment(tmp_path), capture_output=True, text=True, timeout=SECONDS_MAX)
    assert (done.returncode, done.stdout) == (0, transcript(path.name)), done.stderr
