"""Runs the JavaScript files of this folder with the kit for viem."""

import json
import shutil
import subprocess
from pathlib import Path

from tests.e2e.clients import PACKAGES, require_installed
from tests.e2e.harness import ROOT
from tests.waiting import HANG_TIMEOUT_SECONDS


def run_in_kit(folder: Path, script: str, argument: object) -> str:
    """Run a script, which finds `argument` in the file argument.json. Return its output."""
    require_installed("viem", PACKAGES / "viem")
    shutil.copytree(ROOT / "shardnet" / "kit", folder / "node_modules" / "shardnet-kit")
    (folder / "node_modules" / "viem").symlink_to(PACKAGES / "viem")
    (folder / "package.json").write_text('{"type": "module"}')
    (folder / "argument.json").write_text(json.dumps(argument))
    shutil.copy(Path(__file__).with_name(script), folder)
    command = ["node", "--test-reporter=tap", script]
    done = subprocess.run(command, cwd=folder, text=True, capture_output=True, timeout=HANG_TIMEOUT_SECONDS)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout
