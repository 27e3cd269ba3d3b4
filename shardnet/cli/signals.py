"""Lets a command clean up when it is terminated, and a service end quietly on Ctrl-C."""

from __future__ import annotations

import signal
import sys
from collections.abc import Iterator
from contextlib import contextmanager

import click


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

    The exit code is 1, as for any interrupted command. With `is_service=False`, Ctrl-C remains an error.
    """
    try:
        yield
    except KeyboardInterrupt:
        if not is_service:
            raise
        if sys.stderr is not None and sys.stderr.isatty():
            click.echo(err=True)  # The shell's prompt starts on a new line, after the terminal's ^C.
        raise click.exceptions.Exit(1) from None
