"""Asks the user before a command deletes data."""

from __future__ import annotations

import sys

import click

from primitives.errors import StartupRefused


def confirm_deletion(cause: str, loss: str, remedy: str = "add --yes to confirm") -> None:
    """Ask whether `cause` may delete `loss`, and abort if not. Raise `StartupRefused` if there is no terminal to ask on."""
    if not sys.stdin.isatty():
        raise StartupRefused(f"{cause} would delete {loss}: {remedy}")
    click.confirm(f"{cause} deletes {loss}. Continue?", abort=True, err=True)
