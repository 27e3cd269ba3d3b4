"""The key of the compiled interpreter: a hash of everything that decides its code."""

from __future__ import annotations

import hashlib
from pathlib import Path

from shard.engine.native.loading.linking import toolchain

ROOT = Path(__file__).parents[4]
"""The folder that holds shardnet's packages."""
SOURCES = (
    "shard/engine/native/subset/**/*.py",
    "shard/engine/native/compiler/**/*.py",
    "shard/engine/native/machine/**/*.py",
    "primitives/evm/opcodes.py",
)
"""The subset, its compiler, the interpreter and the opcodes. A test compares this list with their imports."""


def source_files() -> list[Path]:
    """Return the files that `SOURCES` matches, in a fixed order."""
    return sorted(path for pattern in SOURCES for path in ROOT.glob(pattern) if not path.name.startswith("."))


def current_key() -> str:
    """Return the key of the code that compiling would produce now. It is the same for equal installations in different folders."""
    digest = hashlib.sha256(toolchain().encode())
    for path in source_files():
        digest.update(bytes(path.relative_to(ROOT)) + b"\0" + hashlib.sha256(path.read_bytes()).digest())
    return digest.hexdigest()[:32]
