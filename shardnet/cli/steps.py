"""Prints the progress of a transaction or other operation, step by step."""

from __future__ import annotations

import time
from collections.abc import Iterable

import click

from primitives.support.texts import printable
from shardnet.cli.options import print_json
from shardnet.client.tracker import ADVICE, Step


def print_steps(steps: Iterable[Step], as_json: bool) -> list[Step]:
    """Print each step of an operation as it completes, and return the steps. Hints go to stderr and are not returned."""
    started = time.monotonic()
    printed = []
    for step in steps:
        if step.name == ADVICE:
            click.echo(printable(step.sentence), err=True)
            continue
        seconds = time.monotonic() - started
        if as_json:
            print_json({"step": step.name, "seconds": round(seconds, 3), **step.details})
        else:
            click.echo(f"{seconds:6.2f} s  {printable(step.sentence)}")
        printed.append(step)
    return printed
