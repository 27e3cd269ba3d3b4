"""The files and entry points that only the programs of earlier releases need."""

import hashlib
import subprocess
import sys
from pathlib import Path

import pytest

from tests.waiting import HANG_TIMEOUT_SECONDS

ROOT = Path(__file__).parents[2]
ARTEFACT_HASHES = {
    "mover": "619f4b69e7377d83265aa7eb2de28c5b9ac733f0545e916be050bfb991ac8902",
    "kit/vault": "2d011ee5de171a00129c61a4c7c87ba9b934b5043facaad05d7dfd9350e1d533",
    "kit/beacon_light": "4c2b8cce7a003e64d69a46f571967bddcada560836a0a58e27226c133e1b5809",
}
"""SHA-256 of the files as 0.4.0 had them."""


@pytest.mark.parametrize("start", [("-m", "node.cli.main"), ("-c", "from node.cli.main import main; main()")])
def test_first_entry_point_runs_the_command_line(start):
    done = subprocess.run([sys.executable, *start, "stats"], capture_output=True, text=True, timeout=HANG_TIMEOUT_SECONDS)
    assert (done.returncode, "no such command" in done.stderr) == (2, True)


def test_overrides_at_the_root_are_a_copy():
    assert (ROOT / "overrides.txt").read_text().partition("\n")[2] == (ROOT / "requirements/overrides.txt").read_text()


@pytest.mark.parametrize("name", ARTEFACT_HASHES)
def test_earlier_abi_is_unchanged(name):
    assert hashlib.sha256((ROOT / f"shard/contracts/{name}-0.4.0.json").read_bytes()).hexdigest() == ARTEFACT_HASHES[name]
