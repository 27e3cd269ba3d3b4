"""A file lock that tells the supervisor that `shardnet chaos kill` will restart a node. The OS releases it if that command crashes."""

from __future__ import annotations

import fcntl
from collections.abc import Iterator
from contextlib import contextmanager

from shardnet.cluster.layout import Layout

LOCK_FILE = "kill.lock"


@contextmanager
def restart_lock(layout: Layout, node: int) -> Iterator[None]:
    """Hold a file lock while a node is down on purpose. The lock tells the supervisor that the caller will restart the node."""
    with (layout.node(node) / LOCK_FILE).open("a") as lock:
        fcntl.flock(lock, fcntl.LOCK_SH)
        yield


def is_restart_pending(layout: Layout, node: int) -> bool:
    """Return whether `shardnet chaos kill` is going to restart the node, which it signals by holding the node's restart lock."""
    try:
        with (layout.node(node) / LOCK_FILE).open() as lock:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except FileNotFoundError:
        return False
    except BlockingIOError:
        return True
    return False
