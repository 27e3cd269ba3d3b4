"""The key of the compiled interpreter changes with everything that decides its code."""

import shutil
import subprocess
import sys
from pathlib import Path

from shard.engine.native.loading import key

IMPORTED = """
import sys
before = set(sys.modules)
import shard.engine.native.compiler, shard.engine.native.machine
for name in set(sys.modules) - before:
    if name.partition(".")[0] not in (*sys.stdlib_module_names, "llvmlite"):
        print(getattr(sys.modules[name], "__file__", ""))
"""
WITHOUT_CONSTANTS = (
    "primitives/__init__.py",
    "primitives/evm/__init__.py",
    "primitives/support/__init__.py",
    "primitives/support/arm_features.py",
    "shard/__init__.py",
    "shard/engine/__init__.py",
    "shard/engine/library.py",
    "shard/engine/native/__init__.py",
)


def test_key_covers_every_module_that_the_interpreter_and_its_compiler_import():
    output = subprocess.run([sys.executable, "-c", IMPORTED], cwd=key.ROOT, capture_output=True, text=True, check=True).stdout
    imported = {Path(line) for line in output.splitlines() if line}
    assert imported - set(key.source_files()) == {key.ROOT / name for name in WITHOUT_CONSTANTS}, "add the others to SOURCES"


def test_key_depends_on_each_source_and_the_toolchain_but_not_on_the_folder(tmp_path, monkeypatch):
    keys = [key.current_key()]
    for path in key.source_files():
        copy = tmp_path / path.relative_to(key.ROOT)
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(path, copy)
    monkeypatch.setattr(key, "ROOT", tmp_path)
    assert key.current_key() == keys[0]
    for pattern in key.SOURCES:
        with next(tmp_path.glob(pattern)).open("a") as source:
            source.write("\n")
        keys.append(key.current_key())
    monkeypatch.setattr(key, "toolchain", lambda: "another LLVM")
    keys.append(key.current_key())
    assert len(set(keys)) == len(keys)
