"""A project of `shardnet init`, in which a test follows the manual. Links to installed packages replace `npm install`."""

import json
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from shardnet.cli.develop.init import KIT_FOLDER
from tests.e2e.clients import PACKAGES, require_installed
from tests.e2e.harness import ROOT
from tests.waiting import HANG_TIMEOUT_SECONDS

PAGES = (
    "docs/guide/ci.md",
    "docs/guide/deployment-scripts.md",
    "docs/guide/developing.md",
    "docs/guide/frontend.md",
    "docs/guide/hardhat.md",
    "docs/reference/shard-app.md",
)
TEXT = "".join((ROOT / page).read_text() for page in PAGES)
PAGE_PACKAGES = Path(__file__).parent / "packages/node_modules"
PAGE_URL = "http://127.0.0.1:8545"


def section(heading: str) -> str:
    """Return the text from a heading of any level in `PAGES` to the next heading."""
    _, text = TEXT.split(f"# {heading}\n")
    return text.partition("\n#")[0]


def blocks(heading: str, language: str) -> list[str]:
    return re.findall(rf"^```{language}\n(.*?)^```", section(heading), re.MULTILINE | re.DOTALL)


class Project:
    def __init__(self, folder: Path) -> None:
        require_installed("forge", PACKAGES / ".bin/forge", PACKAGES / "solc", PACKAGES / "viem")
        if not PAGE_PACKAGES.exists():
            pytest.skip("Hardhat 3 and Vite are not installed: run make clients with Node 22 or micromamba")
        self.folder = folder
        self.url = "the test has not set the network's URL"
        path = os.pathsep.join([str(ROOT / ".venv/node22/bin"), str(Path(sys.executable).parent), os.environ["PATH"]])
        # CI also turns off Hardhat's telemetry.
        offline = {"CI": "1", "FOUNDRY_OFFLINE": "true", "npm_config_offline": "true", "npm_config_update_notifier": "false"}
        self.environment = os.environ | offline | {"PATH": path, "NO_COLOR": "1"}
        self.run("shardnet init")
        self._link("shardnet-kit", folder / KIT_FOLDER)
        self._link("solc", PACKAGES / "solc")
        self._link("viem", PACKAGES / "viem")
        self._link(".bin/forge", next(PACKAGES.glob("@foundry-rs/forge-*/bin/forge")))

    def localized(self, text: str) -> str:
        """Return commands or code of the page, pointed at the test's network."""
        return text.replace(PAGE_URL, self.url).replace("shardnet deploy", f"shardnet deploy --rpc {self.url}")

    def save(self, heading: str) -> None:
        """Write the files that a section tells the reader to save."""
        for name, text in re.findall(r"^Save this as `([^`]+)`.*?^```\w+\n(.*?)^```", section(heading), re.MULTILINE | re.DOTALL):
            (self.folder / name).parent.mkdir(exist_ok=True)
            (self.folder / name).write_text(self.localized(text))

    def run(self, commands: str) -> str:
        """Run shell commands, which must succeed. Return their standard output."""
        script = self.localized(re.sub(r"^npm install\b.*", self._install, commands, flags=re.MULTILINE))
        options = {"cwd": self.folder, "env": self.environment, "timeout": HANG_TIMEOUT_SECONDS}
        done = subprocess.run(["bash", "-ec", script], capture_output=True, text=True, check=False, **options)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def _install(self, command: re.Match[str]) -> str:
        """Link the packages that an `npm install` names, and their programs. Return the empty command that replaces it."""
        for wanted in command[0].removeprefix("npm install").removeprefix(" --save-dev").split():
            name, _, version = wanted.rpartition("@")
            installed = json.loads((PAGE_PACKAGES / name / "package.json").read_text())
            assert installed["version"] == version, "update packages/package.json, and run make clients"
            self._link(name, PAGE_PACKAGES / name)
            for program, file in installed.get("bin", {}).items():
                self._link(f".bin/{program}", PAGE_PACKAGES / name / file)
        return ""

    def _link(self, name: str, target: Path) -> None:
        link = self.folder / "node_modules" / name
        link.parent.mkdir(parents=True, exist_ok=True)
        link.symlink_to(target)
