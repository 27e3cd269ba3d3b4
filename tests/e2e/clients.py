"""Third-party clients from npm, which `make clients` installs."""

import os
import shutil
from pathlib import Path

import pytest

from tests.e2e.harness import ROOT

PACKAGES = ROOT / "node_modules"


def require_npm(client: str) -> None:
    """Skip the test on a machine without npm. One entry of tests/skips.toml allows that for all tests."""
    if shutil.which("npm") is None:
        pytest.skip(f"{client} cannot be installed, because npm is missing")


def require_installed(client: str, *files: Path) -> None:
    """Skip the test if the client is missing. In CI, all clients are installed wherever npm exists."""
    if all(file.exists() for file in files):
        return
    require_npm(client)
    if os.environ.get("CI") == "true":
        pytest.fail(f"{client} is not installed: run make clients first")
    pytest.skip(f"{client} is not installed: run make clients")


def require_hardhat_3() -> None:
    """Skip the test if Hardhat 3 is missing, which needs Node 22."""
    if not (ROOT / "docs/wallets/hardhat3/node_modules/hardhat").exists():
        pytest.skip("Hardhat 3 is not installed: run make clients with Node 22 or micromamba")
