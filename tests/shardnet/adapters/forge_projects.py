"""Temporary forge projects, with links to the kit and to the packages of project/."""

import os
import subprocess
import sys
from pathlib import Path

from tests.e2e.clients import PACKAGES, require_installed
from tests.e2e.harness import ROOT
from tests.shardnet.adapters.applications import PROJECT
from tests.waiting import HANG_TIMEOUT_SECONDS

CONFIG = """[profile.default]
solc = "lib/shardnet-kit/solc.cjs"
out = "out"
libs = ["node_modules"]
remappings = ["shardnet-kit/=lib/shardnet-kit/"]
evm_version = "cancun"
offline = true
"""


def link_project(folder: Path, settings: str = "", solc: Path = PACKAGES / "solc") -> None:
    """Create a project without sources. `settings` are further lines of foundry.toml, and `solc` is the compiler's npm package."""
    packages = {name: PROJECT / "node_modules" / name for name in ("@layerzerolabs", "@openzeppelin", "solidity-bytes-utils")}
    require_installed("LayerZero's OFT", PACKAGES / ".bin" / "forge", solc, *packages.values())
    for name in ("src", "script", "test", "lib", "node_modules"):
        (folder / name).mkdir()
    for name, target in (packages | {"solc": solc}).items():
        (folder / "node_modules" / name).symlink_to(target)
    (folder / "lib" / "shardnet-kit").symlink_to(ROOT / "shardnet" / "kit")
    (folder / "foundry.toml").write_text(CONFIG + settings)


def output_of(folder: Path, *command: str) -> str:
    """Run a command with forge and shardnet on the PATH, and return its standard output. pytest captures its errors."""
    environment = os.environ | {"PATH": os.pathsep.join([str(PACKAGES / ".bin"), str(Path(sys.executable).parent), os.environ["PATH"]])}
    done = subprocess.run(command, cwd=folder, env=environment, stdout=subprocess.PIPE, timeout=HANG_TIMEOUT_SECONDS, check=False)
    return done.stdout.decode()
