"""Lets the tests compile each Solidity input once. The key of a result is the hash of the compiler and of its whole input."""

import json
import os
from contextlib import suppress
from pathlib import Path

FOLDER = Path(__file__).parents[1] / ".pytest_cache" / "solc"
BYTES_MAX = 500_000_000


def cache_variables(folder: Path) -> dict[str, str]:
    """Return the environment variables with which child processes cache in `folder`. Return none if it is not writable."""
    with suppress(OSError):
        folder.mkdir(parents=True, exist_ok=True)
    if not os.access(folder, os.W_OK):
        return {}
    script = json.dumps(str(Path(__file__).with_suffix(".cjs")), ensure_ascii=False)
    return {"TEST_SOLC_CACHE": str(folder), "NODE_OPTIONS": f"{os.environ.get('NODE_OPTIONS', '')} --require {script}".strip()}


def evict_oldest(folder: Path, bytes_max: int = BYTES_MAX) -> None:
    """Delete the oldest results, until the others fit in `bytes_max`."""
    with suppress(OSError):  # Another run may rename or delete a file meanwhile.
        total = 0
        for file in sorted(folder.iterdir(), key=os.path.getmtime, reverse=True):
            total += file.stat().st_size
            if total > bytes_max:
                file.unlink()
