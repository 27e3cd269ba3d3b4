"""The error for a machine that cannot run native code, and the warning that users get."""

from __future__ import annotations

import logging
from collections.abc import Callable
from dataclasses import dataclass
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


@dataclass
class Fallback:
    """The record that native code has become unavailable in this process after it had loaded."""

    problem: str | None = None
    """The reason. It stays, even if later messages can run natively again."""
    report: Callable[[str], None] = warn_once
    """Receives the reason. An executor process replaces this function, to pass the reason to its node."""

    def note(self, problem: str) -> None:
        """Record and report a reason, unless it is the current one."""
        if problem != self.problem:
            self.problem = problem
            self.report(problem)


FALLBACK = Fallback()


@cache
def warn_of_cache(problem: str) -> None:
    """Log that compiled code cannot be cached, unless this process has already logged the same `problem`."""
    _LOG.warning(LogEvent("native_cache_unusable", "native_cache_unusable {problem}", problem=problem))
