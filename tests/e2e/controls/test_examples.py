"""The guides' commands work on `dev`, and the scripts of docs/wallets print what the manual shows. Other tests run these on nodes."""

import re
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
STRANGER = "0x" + "5c" * 20
"""An account for which `dev` has no key."""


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


def shell_blocks(page):
    return re.findall(r"^```sh\n(.*?)^```", (ROOT / page).read_text(), re.MULTILINE | re.DOTALL)


def run_cast(commands, network, folder, **variables):
    """Run a guide's `cast` commands against `network`, in place of the default port. Return their output."""
    environment = {**forge_environment(folder), "ETH_RPC_URL": network.url, **variables}
    done = subprocess.run(["bash", "-ec", commands], cwd=folder, env=environment, capture_output=True, text=True, timeout=SECONDS_MAX)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def test_controls_of_the_guide_send_as_another_account_and_undo_the_transfer_on_both_shards(tmp_path):
    start, controls, *_ = shell_blocks("docs/guide/development-chain.md")
    assert start == "shardnet dev\n"
    *sending, revert = controls.splitlines()
    with start_network(args=["--quiet"], folder=tmp_path) as network:
        recipient = network.accounts[1]
        before = network.shards[1].balance(recipient)
        snapshot = run_cast("\n".join([*sending, "echo $id"]), network, tmp_path).splitlines()[-1]
        assert network.shards[1].balance(recipient) == before + 10**18
        assert run_cast(revert, network, tmp_path, id=snapshot).strip() == "true"
        assert network.shards[0].balance(STRANGER) == 0
        assert network.shards[1].balance(recipient) == before


def test_fork_of_the_guide_moves_the_tokens_of_a_holder_and_leaves_the_other_chain_unchanged(tmp_path):
    start, transfer = shell_blocks("docs/guide/forks.md")
    with start_network(args=["--quiet"], folder=tmp_path) as live:
        live.shards[0].send(STRANGER, value=10**18)
        token = live.deploy_token(holder=STRANGER)
        block = int(live.shards[0].rpc("eth_blockNumber"), 16)
        options = start.removeprefix("shardnet dev ").replace("$LIVE_URL@21000000", f"{live.shards[0].url}@{block}").split()
        balance_of = {"to": token.address, "data": "0x70a08231" + live.accounts[0][2:].lower().zfill(64)}
        with start_network(args=[*options, "--no-storage-caching", "--quiet"], folder=tmp_path) as fork:
            run_cast(transfer, fork, tmp_path, TOKEN=token.address, HOLDER=STRANGER)
            assert [int(each.shards[0].rpc("eth_call", balance_of, "latest"), 16) for each in (fork, live)] == [1000, 0]
