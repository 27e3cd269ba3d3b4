"""docs/guide/development-chain.md: what its scripts print, and what hardhat says of its test."""

import os
import re
import subprocess
import sys

import pytest

from tests.e2e.clients import PACKAGES, require_hardhat_3, require_installed
from tests.e2e.harness import ROOT, make_options, running
from tests.e2e.real_protocols import require_real_protocols_work
from tests.e2e.serving.test_wallet_pages import SECONDS_MAX, forge_environment, transcript

WALLETS = ROOT / "docs" / "wallets"


@pytest.fixture(scope="module")
def solo(tmp_path_factory):
    with running(tmp_path_factory.mktemp("tools") / "network", make_options(nodes=1)) as cluster:
        yield cluster


def printed(solo, *command, folder=ROOT, variables=os.environ):
    words = [*command, solo.options.url(0, 0), solo.options.url(0, 1)] if folder == ROOT else command
    environment = {**variables, "ETH_RPC_URL": solo.options.url(0, 0), "CI": "1"}
    done = subprocess.run(words, cwd=folder, env=environment, capture_output=True, text=True, timeout=SECONDS_MAX, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def test_web3_script_prints_its_documented_transcript(solo):
    assert printed(solo, sys.executable, "-W", "error", "docs/wallets/solo_web3.py") == transcript("solo_web3.py")


def test_viem_script_prints_its_documented_transcript(solo):
    require_installed("viem", PACKAGES / "viem")
    assert printed(solo, "node", "docs/wallets/solo.mjs") == transcript("solo.mjs")


def test_keyless_forge_script_prints_its_documented_transcript(solo, tmp_path):
    assert printed(solo, "docs/wallets/forge/unlocked.sh", variables=forge_environment(tmp_path)) == transcript("unlocked.sh")


def require_hardhat_passes(folder, url, path=os.environ["PATH"]):
    command = ["node", "node_modules/.bin/hardhat", "test", "--no-compile", "--network", "localhost"]
    environment = {**os.environ, "ETH_RPC_URL": url, "CI": "1", "NO_COLOR": "1", "PATH": path}
    done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, timeout=SECONDS_MAX, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    (test,) = (folder / "test").iterdir()
    cases = re.findall(r'^  it\("([^"]*)"', test.read_text(), re.MULTILINE)
    assert re.findall(r"✔ (.*?)(?: \(\d+ms\))?$", done.stdout, re.MULTILINE) == cases


def test_hardhat_2_example_tests_pass(dev_url):
    require_installed("hardhat", WALLETS / "hardhat" / "node_modules" / "hardhat")
    require_hardhat_passes(WALLETS / "hardhat", dev_url)


def test_hardhat_3_example_tests_pass(dev_url):
    folder = WALLETS / "hardhat3"
    require_hardhat_3()
    require_hardhat_passes(folder, dev_url, f"{ROOT / '.venv' / 'node22' / 'bin'}{os.pathsep}{os.environ['PATH']}")


def test_uniswap_and_safe_work_on_one_node(solo):
    require_real_protocols_work(solo.options.url(0, 0))
