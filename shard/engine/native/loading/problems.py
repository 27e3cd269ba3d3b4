"""The error for a machine that cannot run native code, and the warning that users get."""

from __future__ import annotations

import logging
from functools import cache

from primitives.support.log_events import LogEvent

REINSTALL = "install shardnet again, and report a bug if this stays"
NO_ADDRESS_SPACE = "this process cannot reserve 1 GiB of address space: raise `ulimit -v` and `ulimit -d`, or allow overcommit"
_LOG = logging.getLogger("shard.engine.native")


class NativeUnavailable(Exception):
    """Native code cannot run in this process. The text continues a sentence after "because", and ends with the remedy."""


@cache
def warn_once(problem: str) -> None:
    """Log that contracts run on py-evm, unless this process has already logged the same `problem`."""
    _LOG.warning(
        LogEvent(
            "native_code_unavailable",
            "native_code_unavailable contracts run on the slower reference engine, because {reason}",
            reason=problem,
        )
    )


@cache
def warn_of_cache(problem: str) -> None:
    """Log that compiled code cannot be cached, unless this process has already logged the same `problem`."""
    _LOG.warning(LogEvent("native_cache_unusable", "native_cache_unusable {problem}", problem=problem))
