"""Runs the commands that need a network's folder or a service, and describes their `--json` output."""

from __future__ import annotations

import json
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from tests.e2e.harness import command_line
from tests.released.devnet import Told, running
from tests.released.outputs import describe_one
from tests.released.results.session import Session
from tests.released.services import serving

FAST = ("--block-time", "0.25", "--idle-block-time", "0.25")
"""The flags for a network on which the commands wait only briefly."""


def describe(folder: Path) -> dict[str, Any]:
    """Start networks of one and of two nodes, and run the commands. Return the description of each output."""
    with running(folder / "applications", 1, *FAST) as network:
        users = Session(network)
        _pay(users)
        _use_rollup(users)
        _bridge(users, folder / "other")
        users.show("scenario run", "art", "--yes")
    with running(folder / "operated", 2) as network:
        operator = Session(network)
        _disturb(operator)
        _maintain(operator, folder / "backup")
    return {name: describe_one(_without_sentences(output)) for name, output in (users.outputs | operator.outputs).items()}


def _without_sentences(output: Told) -> Told:
    """Replace each `event` that is a sentence, because only its presence is part of the interface."""
    return Told(output.code, [line | {"event": "sentence"} if " " in line.get("event", "") else line for line in output.lines])


@contextmanager
def _serve(session: Session, name: str, *arguments: str) -> Iterator[dict[str, Any]]:
    """Run a service, and log the line that has its URL. Yield that line."""
    with serving(session.network.folder, *name.split(), *arguments) as announced:
        session.outputs[name] = Told(0, [announced])
        yield announced


@contextmanager
def _watch(session: Session, name: str, *arguments: str, lines: int) -> Iterator[None]:
    """Run a command that has no port until the `with` block ends, and log its first lines."""
    words = command_line(*name.split(), *arguments, "--json", "--data-dir", str(session.network.folder))
    with subprocess.Popen(words, stdout=subprocess.PIPE, text=True) as process:
        try:
            session.outputs[name] = Told(0, [json.loads(process.stdout.readline()) for _ in range(lines)])
            yield
        finally:
            process.terminate()
            process.stdout.read()


def _pay(session: Session) -> None:
    with _serve(session, "pay watch", "--from", "6"), _serve(session, "pay hub", "--from", "5"):
        pass
    with _serve(session, "pay serve", "--from", "4") as payee:
        channel = session.show("pay open", payee["url"], "--from", "3", "--deposit", "10")["channel"]
        session.show("pay send", channel, "--from", "3", "--amount", "1")
        session.show("pay list", "--from", "3")
        session.show("pay close", channel, "--from", "3")


def _use_rollup(session: Session) -> None:
    with _serve(session, "rollup start", "--from", "1", "--window", "1", "--window-blocks", "1") as sequencer:
        contract = sequencer["contract"]
        with _watch(session, "rollup watch", contract, "--from", "2", lines=1):
            session.show("rollup deposit", contract, "--from", "3", "--amount", "5")
        session.show("rollup withdraw", contract, "--from", "3", "--amount", "2")
        session.show("rollup status", contract)


def _bridge(session: Session, folder: Path) -> None:
    with running(folder, 1, *FAST, "--shards", "1", "--chain-id-base", "90000") as other:
        with _watch(session, "bridge up", "--to", f"http://127.0.0.1:{other.rpc_port}", lines=3):
            session.show("bridge send", "--from", "3", "--to", "1", "--amount", "2")
            session.show("bridge status")


def _disturb(session: Session) -> None:
    session.show("chaos slow", "1", "--delay", "100ms", "--for", "1s")
    for name in ("chaos pause", "chaos partition", "chaos kill"):
        session.show(name, "1", "--for", "1s")


def _maintain(session: Session, backup: Path) -> None:
    session.show("down")
    session.show("backup", str(backup))
    session.show("restore", str(backup))
    session.show("prune", "--keep", "1h", "--yes")
    session.show("start")
    session.show("stop")
