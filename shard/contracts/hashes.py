"""Lists the hashes of a build's inputs and outputs. Comparing the list with that of the last build is much quicker than compiling."""

from __future__ import annotations

import hashlib
from collections.abc import Iterable
from pathlib import Path


def list_hashes(compiler: str, root: Path, files: Iterable[Path]) -> str:
    """Return a line with the compiler's name and version, and a line with the hash of each file that exists."""
    texts = {file.relative_to(root).as_posix(): file.read_text(encoding="utf-8") for file in files if file.exists()}
    lines = [f"{hashlib.sha256(texts[name].encode()).hexdigest()}  {name}\n" for name in sorted(texts)]
    return f"{compiler}\n" + "".join(lines)


def changed_since(record: Path, hashes: str) -> list[str]:
    """Return the files and compilers whose lines differ between the list in `record` and the current one."""
    lines = set(record.read_text(encoding="utf-8").splitlines()) ^ set(hashes.splitlines())
    return sorted({line.rpartition("  ")[2] for line in lines})
