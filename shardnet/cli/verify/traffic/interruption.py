"""Lets Ctrl-C and SIGTERM stop the runs of a replay, but not the saving of those that have ended."""

from __future__ import annotations

import signal
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager


class Interruption:
    """A signal handler that raises `KeyboardInterrupt` only while `is_allowed` is true."""

    def __init__(self) -> None:
        self.is_terminated = False
        self.is_allowed = True

    def handle(self, number: int, _: object) -> None:
        self.is_terminated |= number == signal.SIGTERM
        if self.is_allowed:
            raise KeyboardInterrupt


@contextmanager
def catching_signals() -> Iterator[Interruption]:
    """Catch both signals, unless they are ignored. A SIGTERM takes its usual effect at the end, so the caller sees it in the status."""
    interruption = Interruption()
    try:
        with ExitStack() as handlers:
            for number in (signal.SIGINT, signal.SIGTERM):
                if signal.getsignal(number) is not signal.SIG_IGN:
                    handlers.callback(signal.signal, number, signal.signal(number, interruption.handle))
            yield interruption
    finally:
        if interruption.is_terminated:
            sys.stdout.flush()
            signal.raise_signal(signal.SIGTERM)
