"""Lets a command clean up when it is terminated, and a service end quietly on Ctrl-C."""

from __future__ import annotations

import signal
from collections.abc import Iterator
from contextlib import contextmanager


class ServiceStopped(Exception):
    """Raised when Ctrl-C stops a service. The command then exits with 1, like any interrupted command, but prints no error message."""


@contextmanager
def sigterm_as_interrupt() -> Iterator[None]:
    """Turn SIGTERM into `KeyboardInterrupt`, so that the command cleans up as it does on Ctrl-C."""
    before = signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        yield
    finally:
        signal.signal(signal.SIGTERM, before)


@contextmanager
def until_ctrl_c(is_service: bool = True) -> Iterator[None]:
    """Exit without an error message on Ctrl-C, which is the normal way to stop a service. Use it as a decorator or in `with`.

    With `is_service=False`, Ctrl-C remains an error.
    """
    try:
        yield
    except KeyboardInterrupt:
        if not is_service:
            raise
        raise ServiceStopped from None
