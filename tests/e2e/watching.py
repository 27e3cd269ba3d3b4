"""Waits that fail as soon as a process exits unexpectedly, and that show its exit code and the end of its logs.

Clusters, guests and background commands register here while they are meant to run. Every `wait_for` checks all of them.
"""

from __future__ import annotations

import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any, TypeVar

from shardnet.cluster.processes import last_lines
from tests.waiting import HANG_TIMEOUT_SECONDS

POLL_SECONDS = 0.1
LOG_LINES_SHOWN = 15
T = TypeVar("T")


class ProcessExited(AssertionError):
    """Raised when a process has exited although the test needs it."""


@dataclass(frozen=True)
class Watched:
    """A process that is meant to be running."""

    name: str
    process: subprocess.Popen[Any]
    logs: tuple[Path, ...]

    def log_tail(self) -> str:
        return "\n".join(line for log in self.logs for line in last_lines(log, LOG_LINES_SHOWN))


Source = Callable[[], list[Watched]]
"""A function that returns the processes of one owner that are meant to be running now."""
_sources: set[Source] = set()


def watch(source: Source) -> None:
    """Make every wait fail when one of the processes of `source` exits."""
    _sources.add(source)


def unwatch(source: Source) -> None:
    """Stop watching `source`. Call this before stopping its processes, because other threads may be waiting."""
    _sources.discard(source)


def require_running(source: Source) -> None:
    """Raise `ProcessExited` if a process of `source` has exited."""
    if reports := _exit_reports(source):
        raise ProcessExited("\n".join(reports))


def require_all_running() -> None:
    """Raise `ProcessExited` if any watched process has exited. This serves waits that cannot use `wait_for`."""
    if exits := _describe_exits():
        raise ProcessExited(exits)


def _exit_reports(source: Source) -> list[str]:
    exited = [watched for watched in source() if watched.process.poll() is not None]
    # Another thread may have stopped a process on purpose since it was listed.
    return [
        f"{watched.name} exited with code {watched.process.returncode}. Its log ends with:\n{watched.log_tail()}"
        for watched in exited
        if watched in source()
    ]


def _describe_exits() -> str:
    """Return a report on the watched processes that have exited, or an empty string if all are running."""
    return "\n".join(report for source in _sources.copy() for report in _exit_reports(source) if source in _sources)


def wait_for(what: str, ask: Callable[[], T | None], seconds: float = HANG_TIMEOUT_SECONDS) -> T:
    """Poll `ask` and return its first result that is neither None nor False. Raise `ProcessExited` if a watched process exits first."""
    deadline = time.monotonic() + seconds
    while True:
        # This check comes first, so that `ask` still sees everything that a process did before it exited.
        exits = _describe_exits()
        try:
            result = ask()
        except ProcessExited:
            raise
        except Exception as error:
            if exits := _describe_exits():
                raise ProcessExited(f"no {what}: {exits}") from error
            raise
        if result is not None and result is not False:
            return result
        if exits:
            raise ProcessExited(f"no {what}: {exits}")
        assert time.monotonic() < deadline, f"no {what} within {seconds:g} s"
        time.sleep(POLL_SECONDS)
