"""Write the forge kit for projects that pin solc 0.8.22 or 0.8.23. Run `python -m tools.build_pinned_kit`, which needs no compiler.

The kit's interfaces demand 0.8.24, and cannot change: their text is hashed into applications' code, and so into their addresses. The test
bases must keep importing those very files, or users' tests would see two types of one name. So the bases and their imports are copied
with a lower pragma. A file that already accepts 0.8.22 is imported from its own place.
"""

from __future__ import annotations

import os
import re
import shutil
from pathlib import Path

CONTRACTS = Path(__file__).resolve().parents[1] / "shardnet" / "kit" / "contracts"
COPY = CONTRACTS / "solc-0.8.22"
_ENTRIES = ("testing/StrictAdapterTest.sol", "testing/RelayerGasTest.sol", "tokens/GuardedShardERC20.sol", "tokens/ShardERC20App.sol")
_PRAGMA = "pragma solidity ^0.8.22;\n"
_IMPORT = re.compile(r'^(import [^";]*)"(\.[^"]+)";', re.MULTILINE)
"""An import of another file of the kit. Those of other packages stay as they are."""


def generate() -> dict[Path, str]:
    """Return the text of each generated file."""
    files: dict[Path, str] = {}
    for entry in _ENTRIES:
        _add_copy(CONTRACTS / entry, files)
    return files


def _add_copy(source: Path, files: dict[Path, str]) -> Path:
    """Add the copies that `source` and its imports need to `files`. Return the path to import in place of `source`."""
    text = source.read_text()
    if _PRAGMA in text:
        return source
    name = source.relative_to(CONTRACTS)
    target = COPY / name

    def redirect(statement: re.Match[str]) -> str:
        path = os.path.relpath(_add_copy((source.parent / statement[2]).resolve(), files), target.parent)
        return f'{statement[1]}"{path if path.startswith(".") else "./" + path}";'

    if target not in files:
        files[target] = ""  # Imports may form a cycle.
        notice = f"\n// Generated from contracts/{name} by `python -m tools.build_pinned_kit`. Do not edit.\n"
        files[target] = _IMPORT.sub(redirect, text).replace("pragma solidity ^0.8.24;\n", _PRAGMA + notice)
    return target


def main() -> None:
    """Replace the generated files."""
    files = generate()
    shutil.rmtree(COPY, ignore_errors=True)
    for path, text in files.items():
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)


if __name__ == "__main__":
    main()
