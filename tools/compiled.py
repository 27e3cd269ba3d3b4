"""`make compiled`: compiles the rules and the simulator with mypyc into build/compiled (docs/decisions/0019-compiled-rules.md).

It compiles a copy of the sources, then checks that simulations give the same results on both. An up-to-date build is reused.
"""

from __future__ import annotations

import hashlib
import json
import os
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import click

from tools.compilable import compilable

ROOT = Path(__file__).parents[1]
TARGET = ROOT / "build" / "compiled"
PACKAGES = ("primitives", "consensus", "shard", "p2p", "node", "shardnet", "benchmarks", "typings")
OTHER_FILES = (
    "pyproject.toml",
    "requirements/runtime.lock",
    "requirements/dev.lock",
    "tools/compiled.py",
    "tools/compilable.py",
    "tools/compared.py",
)
STAMP = "sources"
"""Name of the file in the build folder that holds the hash of its sources."""
COMPILED = (
    "primitives/**/*.py",
    "consensus/**/*.py",
    "p2p/messages.py",
    "p2p/topics.py",
    "node/core/**/*.py",
    "shardnet/simulator/**/*.py",
)
INTERPRETED = frozenset(
    {
        "primitives/sedes.py",
        "shardnet/simulator/seeds.py",
        "consensus/beacon/staked.py",
        "consensus/economy/records.py",
        "shardnet/simulator/runtime.py",
    }
)
"""Modules that cannot be compiled: their classes extend library classes or override inherited fields, or `python -m` runs them."""
_BUILD = """
import sys
from mypyc.build import mypycify
from setuptools import setup
setup(name="compiled", packages=[], ext_modules=mypycify([*sys.argv.pop().split(), "--config-file", "pyproject.toml"], opt_level="2"))
"""


def is_compiled(path: str, source: str) -> bool:
    """Return whether a module is to be compiled. Pydantic models cannot be, because their base class generates them."""
    return bool(source.strip()) and path not in INTERPRETED and "pydantic" not in source


def _modules(folder: Path) -> Iterator[str]:
    for pattern in COMPILED:
        for path in sorted(folder.glob(pattern)):
            source = path.read_text()
            if is_compiled(name := str(path.relative_to(folder)), source):
                path.write_text(compilable(source))
                yield name


def stamp(root: Path) -> str:
    """Return a hash of all inputs of the compiled build."""
    found = hashlib.sha256(sys.version.encode())
    in_packages = [path for package in PACKAGES for path in sorted((root / package).rglob("*"))]
    for path in (*in_packages, *(root / name for name in OTHER_FILES)):
        if path.is_dir() or "__pycache__" in path.parts:
            continue
        found.update(str(path.relative_to(root)).encode() + b"\0" + hashlib.sha256(path.read_bytes()).digest())
    return found.hexdigest()


def _runs(folder: Path, suffix: str) -> tuple[list[Any], float]:
    """Run tools/compared.py on the modules in `folder`. Return its results and the CPU seconds of its timed runs."""
    command = [sys.executable, str(ROOT / "tools" / "compared.py"), str(folder), suffix]
    environment = {**os.environ, "PYTHONPATH": str(folder)}
    done = subprocess.run(command, cwd=folder, env=environment, check=True, stdout=subprocess.PIPE, text=True)
    output = json.loads(done.stdout)
    return output["runs"], output["seconds"]


def _build(folder: Path) -> None:
    """Copy the sources into an empty folder and compile them there."""
    for package in PACKAGES:
        shutil.copytree(ROOT / package, folder / package, ignore=shutil.ignore_patterns("__pycache__"))
    shutil.copy(ROOT / "pyproject.toml", folder)
    modules = list(_modules(folder))
    click.echo(f"compiling {len(modules)} modules, which takes some minutes ...")
    with (folder / "build.log").open("w") as log:
        command = [sys.executable, "-c", _BUILD, "build_ext", "--inplace", " ".join(modules)]
        if subprocess.run(command, cwd=folder, stdout=log, stderr=subprocess.STDOUT, check=False).returncode:
            raise click.ClickException(f"the build failed: {log.name} says why")


@click.command()
def main() -> None:
    """Compile the rules and the simulator, and compare some runs."""
    made_from = stamp(ROOT)
    new = TARGET.with_suffix(".new")
    if (TARGET / STAMP).exists() and (TARGET / STAMP).read_text() == made_from:
        click.echo(f"{TARGET} is up to date")
        return
    if new.exists():
        shutil.rmtree(new)
    new.mkdir(parents=True)
    _build(new)
    (plain, slow) = _runs(ROOT, ".py")
    (compiled, quick) = _runs(new, ".so")
    for one, other in zip(plain, compiled, strict=True):
        if one != other:
            raise click.ClickException(f"the compiled code gives a different result: {other} instead of {one}")
    (new / STAMP).write_text(made_from)
    if TARGET.exists():
        shutil.rmtree(TARGET)
    new.rename(TARGET)
    click.echo(
        f"{len(plain)} runs gave identical results; seconds for three: {slow:.1f} interpreted, {quick:.1f} compiled ({slow / quick:.2f} x)"
    )


if __name__ == "__main__":
    main()
