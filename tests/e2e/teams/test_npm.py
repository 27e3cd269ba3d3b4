"""npm 10, which comes with Node 20 and 22, deletes a command if an optional package for another platform has one of the same name."""

import json
import os
import subprocess
import tarfile
from pathlib import Path

import pytest

from shardnet.cli.develop.init import TEMPLATES
from tests.e2e.clients import require_npm
from tests.e2e.harness import ROOT
from tests.waiting import HANG_TIMEOUT_SECONDS

pytestmark = pytest.mark.release


def packed(folder: Path, name: str, **fields: object) -> str:
    """Write a package with the program `run`, and return its specifier."""
    (folder / name).mkdir()
    (folder / name / "package.json").write_text(json.dumps({"name": name, "version": "1.0.0"} | fields))
    (folder / name / "run").write_text("#!/bin/sh\n")
    with tarfile.open(folder / f"{name}.tgz", "w:gz") as archive:
        archive.add(folder / name, "package")
    return f"file:{name}.tgz"


@pytest.mark.parametrize("template", TEMPLATES)
def test_forge_survives_each_kind_of_installation(tmp_path: Path, template: str) -> None:
    require_npm("forge")
    platforms = {name: packed(tmp_path, name, bin={"forge": "run"}, os=[system]) for name, system in (("here", "!aix"), ("other", "aix"))}
    scripts = json.loads((TEMPLATES[template] / "package.json").read_text())["scripts"]
    (tmp_path / "package.json").write_text(json.dumps({"scripts": scripts, "optionalDependencies": platforms}))
    environment = os.environ | {"PATH": f"{ROOT / '.venv/node22/bin'}{os.pathsep}{os.environ['PATH']}"}
    offline = ["--offline", "--no-audit", "--no-update-notifier", f"--cache={tmp_path / 'cache'}"]
    for command in (["install"], ["install", packed(tmp_path, "library")], ["ci"]):
        subprocess.run(["npm", *command, *offline], cwd=tmp_path, env=environment, timeout=HANG_TIMEOUT_SECONDS, check=True)
        assert (tmp_path / "node_modules/.bin/forge").exists(), command
