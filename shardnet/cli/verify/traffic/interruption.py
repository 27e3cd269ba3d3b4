"""Lets Ctrl-C, SIGTERM and a closed terminal stop the runs of a replay, but not the saving of those that have ended."""

from __future__ import annotations

import signal
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress


class Interruption:
    """A signal handler that raises `KeyboardInterrupt` only while `is_allowed` is true."""

    def __init__(self) -> None:
        self.terminated_by: int | None = None
        self.is_allowed = True

    def handle(self, number: int, _: object) -> None:
        if number != signal.SIGINT:
            self.terminated_by = number
        if self.is_allowed:
            raise KeyboardInterrupt


@contextmanager
def catching_signals() -> Iterator[Interruption]:
    """Catch the signals that are not ignored. SIGTERM and SIGHUP take their usual effect at the end, so the caller sees them."""
    interruption = Interruption()
    try:
        with ExitStack() as handlers:
            for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
                if signal.getsignal(number) is not signal.SIG_IGN:
                    handlers.callback(signal.signal, number, signal.signal(number, interruption.handle))
            yield interruption
    finally:
        if interruption.terminated_by is not None:
            with suppress(OSError):  # The terminal may be gone.
                sys.stdout.flush()
            signal.raise_signal(interruption.terminated_by)
