"""Lets other commands find a `shardnet dev` that was started without `--port`. This module is cheap to import.

The network writes its URL to a file, and locks the file until it exits. Commands ignore an unlocked file, because its URL is stale.
"""

from __future__ import annotations

import fcntl
import os
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path


def _path() -> Path:
    return Path(os.path.expanduser(os.environ.get("XDG_STATE_HOME") or "~/.local/state"), "shardnet", "dev-url")


@contextmanager
def announced(url: str, path: Path | None = None) -> Iterator[None]:
    """Publish `url` in the discovery file during the `with` block. Do nothing if the file is locked or not writable."""
    path = path or _path()
    with ExitStack() as stack:
        with suppress(OSError):
            path.parent.mkdir(parents=True, exist_ok=True)
            file = stack.enter_context(path.open("a", encoding="utf-8"))
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
            file.truncate(0)
            print(url, file=file, flush=True)
        yield


def find_dev() -> str | None:
    """Return the URL that a running `shardnet dev` has published, or None if there is none."""
    return find_announced(_path())


def find_announced(path: Path) -> str | None:
    """Return the URL that another process wrote to the file `path`, or None if that process is not running."""
    with suppress(OSError, ValueError), path.open(encoding="utf-8") as file:
        try:
            fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
        except BlockingIOError:
            return file.readline().strip() or None
    return None
