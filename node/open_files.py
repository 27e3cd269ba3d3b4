"""Raises the process's limit of open files, and keeps the connection limits below it."""

from __future__ import annotations

import contextlib
import resource

OPEN_FILES_WANTED = 4096
"""Soft limit to request. macOS starts with 256, and refuses values above 10,240."""
_CONNECTIONS = 640
"""Total of the JSON-RPC and peer connection limits, before they are reduced to fit the process's limit of open files."""
_OTHER_FILES = 256
"""Descriptors reserved for databases, executors' pipes, listeners and metrics connections. At most half of the limit is reserved."""


def raise_open_files_limit() -> None:
    """Raise the soft limit as far as the hard limit allows. Child processes inherit it."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    wanted = OPEN_FILES_WANTED if hard == resource.RLIM_INFINITY else min(OPEN_FILES_WANTED, hard)
    if soft != resource.RLIM_INFINITY and soft < wanted:
        # If the system refuses, `scale_connections` adapts to the old limit.
        with contextlib.suppress(OSError, ValueError):
            resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, hard))


def scale_connections(connections: int) -> int:
    """Return a connection limit, reduced in proportion if the process may not open enough files for all connections."""
    soft, _ = resource.getrlimit(resource.RLIMIT_NOFILE)
    if soft == resource.RLIM_INFINITY:
        return connections
    available = min(_CONNECTIONS, max(soft // 2, soft - _OTHER_FILES))
    return -(-connections * available // _CONNECTIONS)
