"""Shows the progress of `Network.explore` on the terminal, and never in a log or pipe."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress

Show = Callable[[str], None]
_ERASE = "\x1b[K"
_AT_CURSOR = "\x1b7\x1b[?7l {}\x1b[?7h\x1b8"
"""Writes without wrapping, and puts the cursor back. So the unfinished line of a test runner stays intact."""


@contextmanager
def progress_line() -> Iterator[Show]:
    """Yield a function that shows a text in place of the previous one. The text is erased at the end."""
    terminal = _open_terminal()

    def write(text: str) -> None:
        if terminal is not None:
            with suppress(OSError):
                # A background job must not write over the shell's prompt.
                if os.tcgetpgrp(terminal) == os.getpgrp():
                    os.write(terminal, text.encode())

    try:
        yield lambda text: write(_ERASE + _AT_CURSOR.format(text))
    finally:
        write(_ERASE)
        if terminal is not None:
            os.close(terminal)


def _open_terminal() -> int | None:
    """Return a file descriptor of the user's terminal, or None. pytest captures standard error, so there it need not be a terminal."""
    if os.environ.get("CI") or os.environ.get("TERM") == "dumb" or not (os.isatty(2) or "PYTEST_CURRENT_TEST" in os.environ):
        return None
    try:
        return os.open("/dev/tty", os.O_WRONLY | os.O_NOCTTY)
    except OSError:
        return None
