"""Raises the process's limit of open files, and keeps the connection limits below it."""

from __future__ import annotations

import contextlib
import resource

OPEN_FILES_WANTED = 4096
"""Soft limit on open files that the node requests at startup. The macOS default is 256, and macOS refuses values above 10,240."""
_CONNECTIONS = 640
"""Number of file descriptors needed for sockets if the JSON-RPC and peer connection limits are both reached."""
_OTHER_FILES = 256
"""File descriptors set aside for databases, pipes, listeners and metrics. The reserve is capped at half of the process's limit."""


def raise_open_files_limit() -> None:
    """Raise the soft limit on open files to `OPEN_FILES_WANTED`, or to the hard limit if that is lower. Child processes inherit it."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    wanted = OPEN_FILES_WANTED if hard == resource.RLIM_INFINITY else min(OPEN_FILES_WANTED, hard)
    if soft != resource.RLIM_INFINITY and soft < wanted:
        # If the system refuses, `scale_connections` adapts to the old limit.
        with contextlib.suppress(OSError, ValueError):
            resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, hard))


def scale_connections(connections: int) -> int:
    """Return how many connections to allow: `connections`, or proportionally fewer if the process's open file limit is low."""
    soft, _ = resource.getrlimit(resource.RLIMIT_NOFILE)
    if soft == resource.RLIM_INFINITY:
        return connections
    available = min(_CONNECTIONS, max(soft // 2, soft - _OTHER_FILES))
    return -(-connections * available // _CONNECTIONS)
