"""Lets a user's other commands find the `dev` network that runs on the default port. This module is cheap to import.

The network locks a file that holds its URL. A lock ends with its process, so commands never call a port that another program has taken.
"""

from __future__ import annotations

import fcntl
import os
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path


def _path() -> Path:
    return Path(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "shardnet", "dev-url")


@contextmanager
def announced(url: str) -> Iterator[None]:
    """Announce a network for the duration of the context. Do nothing if another one is announced, or the file is not writable."""
    with ExitStack() as stack:
        with suppress(OSError):
            _path().parent.mkdir(parents=True, exist_ok=True)
            file = stack.enter_context(_path().open("a"))
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
            file.truncate(0)
            print(url, file=file, flush=True)
        yield


def find_dev() -> str | None:
    """Return the URL of the announced network, or None if there is none."""
    with suppress(OSError, ValueError), _path().open() as file:
        try:
            fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
        except BlockingIOError:
            return file.readline().strip() or None
    return None
