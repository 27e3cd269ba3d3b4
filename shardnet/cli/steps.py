"""Prints the progress of a transaction or other operation, step by step."""

from __future__ import annotations

import time
from collections.abc import Iterable

import click

from primitives.support.texts import printable
from shardnet.cli.options import print_json
from shardnet.client.hints import CommandTarget
from shardnet.client.sender import NotCompleted
from shardnet.client.tracker import ADVICE, Step


def print_steps(steps: Iterable[Step], place: CommandTarget, as_json: bool) -> list[Step]:
    """Print each step of an operation as it completes, and return the steps. Hints go to stderr and are not returned.

    If the user presses Ctrl-C after a transaction was sent, raise `NotCompleted` to say that the transaction may still be mined.
    """
    started = time.monotonic()
    sent = None
    printed = []
    try:
        for step in steps:
            if step.name == ADVICE:
                click.echo(printable(step.sentence), err=True)
                continue
            seconds = time.monotonic() - started
            if as_json:
                print_json({"step": step.name, "seconds": round(seconds, 3), **step.details})
            else:
                click.echo(f"{seconds:6.2f} s  {printable(step.sentence)}")
            sent = step.details["hash"] if step.name == "sent" else sent
            printed.append(step)
    except KeyboardInterrupt:
        if sent is None:
            raise
        raise NotCompleted(f"stopped watching: transaction {sent} continues without this command; see {place.status}") from None
    return printed
