"""Lets the tests compile each Solidity input once. The key of a result is the hash of the compiler and of its whole input."""

import json
import os
from contextlib import suppress
from pathlib import Path

from shard.engine.native.loading.cache import user_folder

FOLDER = user_folder().path.with_name("solc")
"""All clones of a user share this folder."""
BYTES_MAX = 500_000_000


def cache_variables(folder: Path) -> dict[str, str]:
    """Return the environment variables with which child processes cache in `folder`. Return none unless it is the user's own."""
    script = json.dumps(str(Path(__file__).with_suffix(".cjs")), ensure_ascii=False)
    with suppress(OSError):
        if folder.is_absolute():
            folder.mkdir(0o700, parents=True, exist_ok=True)
            if folder.stat().st_uid == os.geteuid():
                return {"TEST_SOLC_CACHE": str(folder), "NODE_OPTIONS": f"{os.environ.get('NODE_OPTIONS', '')} --require {script}".strip()}
    return {}


def evict_oldest(folder: Path, bytes_max: int = BYTES_MAX) -> None:
    """Delete the least recently used files, until the others fit in `bytes_max`. Partial files of killed runs count too."""
    with suppress(OSError):  # Another run may rename or delete a file meanwhile.
        total = 0
        for file in sorted(folder.iterdir(), key=os.path.getmtime, reverse=True):
            total += file.stat().st_size
            if total > bytes_max:
                file.unlink()
