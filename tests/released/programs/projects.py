"""Runs the tests of a release's projects, with the release's kit or with today's. Links to installed packages replace `npm install`."""

import hashlib
import json
import re
import shutil
import sys
from dataclasses import dataclass
from pathlib import Path

from tests.e2e.clients import PACKAGES, require_installed
from tests.released.history import ROOT
from tests.released.programs.archive import KIT, Files, below, unpack
from tests.released.programs.stage import Stage

TESTS = {"forge": r"test/[^/]+\.t\.sol", "node": r"test/[^/]+\.test\.js", "pytest": r"test/test_[^/]+\.py"}
"""The files that each runner finds."""
SETTINGS = ("foundry.toml", "package.json", "pytest.ini")
_APPLICATION_PACKAGES = ROOT / "tests/shardnet/adapters/project/node_modules"


@dataclass(frozen=True)
class Project:
    """A project that uses the kit."""

    name: str
    folder: str
    template: str | None
    """The template that it starts from. Without one, it installs the kit as an npm package."""
    gate_tests: tuple[str, ...] = ()
    """Tests of the gate that run today's copy of the project."""
    draft: str | None = None
    """A folder of faulty sources that replace those in `src`. The Python test must then find a failing order."""
    packages: tuple[str, ...] = ()
    """The npm packages that its guide installs besides those of the template."""

    def files(self, archived: Files) -> Files:
        """Return the project's files, without the kit."""
        own = {name: content for name, content in below(archived, self.folder).items() if not name.startswith(KIT)}
        if self.template:
            own = {name: archived[f"init/{self.template}/{name}"] for name in SETTINGS} | own
        if self.draft:
            own = {name: content for name, content in own.items() if not re.fullmatch(TESTS["forge"], name)}
            own |= {f"src/{name}": content for name, content in below(own, self.draft).items()}
        return own

    def kit(self, archived: Files) -> Files:
        return below(archived, f"init/{self.template or 'counter'}/{KIT}")

    def tests(self, archived: Files, runner: str) -> list[str]:
        return [name for name in self.files(archived) if re.fullmatch(TESTS[runner], name)]


def run_tests(stage: Stage, project: Project, runner: str, *, is_updated: bool) -> None:
    """Run the project's tests for one runner. Every test in their files must pass."""
    folder = stage.folder / "projects" / f"{project.name}-{'updated' if is_updated else 'old'}"
    if not (folder / "node_modules").exists():
        _install(stage, project, folder, is_updated=is_updated)
    tests = project.tests(stage.files, runner)
    source = "".join((folder / name).read_text() for name in tests)
    build = stage.builds / _digest_of_sources(folder)
    _copy_build(build, folder)
    if runner == "forge":
        output = stage.run("forge", "test", folder=folder)
        assert f" {source.count('function test')} tests passed, 0 failed, 0 skipped" in output, output
    elif not build.exists():
        stage.run("forge", "build", "--skip", "test", folder=folder)
    _copy_build(folder, build)
    if runner == "node":
        # The search of `explore` has moved into `dev`, so an old kit is told to update. Its other tests pass.
        outdated = 0 if is_updated else source.count(".explore(")
        output = stage.run("node", "--test", "--test-reporter=tap", *tests, folder=folder, exit_code=1 if outdated else 0)
        assert not outdated or "to update it, delete lib/shardnet-kit and run shardnet init" in output, output
        count = len(re.findall(r"^ *(?:test|it)\(", source, re.MULTILINE)) - outdated
        assert f"# pass {count}\n" in output, output
    elif runner == "pytest":
        output = stage.run(
            sys.executable, "-m", "pytest", "-p", "shardnet.testing.plugin", folder=folder, exit_code=1 if project.draft else 0
        )
        assert ("OrderFailed" if project.draft else f" {source.count('def test_')} passed in") in output, output


def _install(stage: Stage, project: Project, folder: Path, *, is_updated: bool) -> None:
    files = project.files(stage.files)
    dependencies = json.loads(files["package.json"]).get("dependencies", ())
    packages = {name: _APPLICATION_PACKAGES / name for name in (*dependencies, *project.packages)}
    packages |= {name: PACKAGES / name for name in ("solc", "viem")}
    require_installed("a package of the project", PACKAGES / ".bin/forge", *packages.values())
    unpack(files, folder)
    kit = folder / (KIT if project.template else "node_modules/shardnet-kit")
    if not is_updated:
        unpack(project.kit(stage.files), kit)
    elif project.folder.startswith("init/"):
        stage.shardnet("init", folder, "--template", project.template)
        assert {name: (folder / name).read_bytes() for name in files} == files
    else:
        shutil.copytree(ROOT / "shardnet/kit", kit, ignore=shutil.ignore_patterns("node_modules"))
    for name, target in (packages | ({"shardnet-kit": kit} if project.template else {})).items():
        (folder / "node_modules" / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / "node_modules" / name).symlink_to(target)


def _digest_of_sources(folder: Path) -> str:
    """Return a hash of the compiler's inputs, so that equal projects compile once."""
    sources = [path for part in ("src", "test", "node_modules/shardnet-kit") for path in sorted((folder / part).rglob("*.sol"))]
    inputs = [folder / "foundry.toml", folder / "node_modules/shardnet-kit/solc.cjs", *sources]
    return hashlib.sha256(repr([(path.relative_to(folder), path.read_bytes()) for path in inputs]).encode()).hexdigest()


def _copy_build(source: Path, target: Path) -> None:
    for name in ("out", "cache"):
        if (source / name).exists():
            shutil.copytree(source / name, target / name, dirs_exist_ok=True, copy_function=shutil.copy)
