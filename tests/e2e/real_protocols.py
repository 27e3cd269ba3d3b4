"""Runs real_protocols.mjs, which uses Uniswap v3 and Safe with the node's own gas estimates."""

import subprocess
from pathlib import Path

from tests.e2e.clients import PACKAGES, require_installed

NEEDED = ("ethers", "@uniswap/v3-core", "@uniswap/v3-periphery", "@safe-global/safe-contracts")
SECONDS_MAX = 300.0


def require_real_protocols_work(url: str) -> None:
    """Fail unless every step succeeds on the shard at `url`. Skip the test if the npm packages are missing."""
    require_installed("Uniswap v3 or Safe", *(PACKAGES / name for name in NEEDED))
    command = ["node", str(Path(__file__).with_suffix(".mjs")), url]
    done = subprocess.run(command, capture_output=True, text=True, timeout=SECONDS_MAX, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    assert done.stdout.endswith("all steps succeeded\n")
