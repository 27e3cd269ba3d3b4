"""Runs short jobs directly on the event loop, with a time limit. Using a thread would cost as much as the job itself."""

from __future__ import annotations

import math
import threading
import time
from collections.abc import Callable
from typing import TypeVar

ATTEMPT_SECONDS = 0.01
"""Time limit of a job on the event loop. A slower job is aborted and restarted in a thread."""

Result = TypeVar("Result")


class GivenUp(BaseException):
    """Raised to abort a job that blocks the event loop for too long. By design, `except Exception` does not catch it."""


class Attempts:
    """Limits the running time of jobs on the event loop. Create an instance only in the event loop's thread."""

    def __init__(self, seconds: float | None = None) -> None:
        """`seconds` replaces `ATTEMPT_SECONDS`."""
        self._seconds = seconds
        self._loop = threading.get_ident()
        self._end = math.inf

    def run(self, job: Callable[[], Result]) -> Result:
        """Return `job()`, or raise `GivenUp` on timeout. The job must call `clock` often, at points where it is safe to abort."""
        self._end = time.monotonic() + (self._seconds or ATTEMPT_SECONDS)
        try:
            return job()
        finally:
            self._end = math.inf

    def clock(self) -> float:
        """Return the monotonic time in seconds. If called on the event loop after the deadline, raise `GivenUp` to abort the job."""
        now = time.monotonic()
        if now >= self._end and threading.get_ident() == self._loop:
            raise GivenUp
        return now
