"""The promise of `shardnet chaos kill` to start a node again: a lock, so that it ends with the command, however that ends."""

from __future__ import annotations

import fcntl
from collections.abc import Iterator
from contextlib import contextmanager

from shardnet.cluster.layout import Layout

LOCK_FILE = "kill.lock"


@contextmanager
def restart_lock(layout: Layout, node: int) -> Iterator[None]:
    """Tells the supervisor that a node which ends now is started again."""
    with (layout.node(node) / LOCK_FILE).open("a") as lock:
        fcntl.flock(lock, fcntl.LOCK_SH)
        yield


def is_restart_pending(layout: Layout, node: int) -> bool:
    """Whether a running command will start a node again."""
    try:
        with (layout.node(node) / LOCK_FILE).open() as lock:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except FileNotFoundError:
        return False
    except BlockingIOError:
        return True
    return False
