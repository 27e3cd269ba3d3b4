"""Gives orders to a running node, one after the other; node/faults/chaos.py carries them out."""

from __future__ import annotations

import fcntl
import json
import os
import signal
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress

import psutil

from node.faults.chaos import ORDER_FILE
from primitives.errors import UserError
from shardnet.client.hints import node_command
from shardnet.cluster.health import fetch_health
from shardnet.cluster.layout import Layout, Options, replace_file
from shardnet.cluster.processes import explain_unresponsive, is_paused

LOCK_FILE = "chaos.lock"
"""Held by the command that gives the node an order, and names its process."""
ORDER_TIMEOUT_SECONDS = 5.0
"""For a node to answer, and then to take an order."""
LOCK_TIMEOUT_SECONDS = 30.0
"""For the commands that were there before: each has its turn for twice `ORDER_TIMEOUT_SECONDS` at most."""
POLL_SECONDS = 0.05


class OrderNotAccepted(UserError):
    """A node takes no order."""


@contextmanager
def order_lock(layout: Layout, node: int) -> Iterator[None]:
    """Keeps other commands from a node meanwhile, in this process and in others.

    Raises:
        OrderNotAccepted: another command has its turn for too long; it is named.
    """
    with (layout.node(node) / LOCK_FILE).open("a+") as lock:
        deadline = time.monotonic() + LOCK_TIMEOUT_SECONDS
        while True:
            try:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
                break
            except BlockingIOError:
                if time.monotonic() > deadline:
                    lock.seek(0)
                    holder = lock.read() or "unknown"
                    raise OrderNotAccepted(
                        f"node {node} is given orders by another command (process {holder}) for more than {LOCK_TIMEOUT_SECONDS:g} s: "
                        "try again when that has ended"
                    ) from None
            time.sleep(POLL_SECONDS)
        lock.truncate(0)
        lock.write(str(os.getpid()))
        lock.flush()
        yield


def send_order(
    layout: Layout, options: Options, node: int, process: int, order: dict[str, object], check: Callable[[], None] | None = None
) -> None:
    """Has a node carry an order out; returns when it has taken it, and `check` has found nothing wrong, before anybody else's turn.

    Raises:
        OrderNotAccepted: it does not take it: then nothing of it is left.
        UserError: as `check` raises it.
    """
    path = layout.node(node) / ORDER_FILE
    with order_lock(layout, node):
        # before it answers nobody there waits for the signal, which would end it
        _await(layout, node, process, lambda: fetch_health(options, node) is not None)
        replace_file(path, json.dumps(order), mode=0o600)
        try:
            with suppress(ProcessLookupError):
                os.kill(process, signal.SIGUSR1)
            _await(layout, node, process, lambda: not path.exists())
        except OrderNotAccepted:
            try:
                path.unlink()
            except FileNotFoundError:
                return  # taken at the last moment
            raise
        finally:
            path.unlink(missing_ok=True)
        if check is not None:
            check()


def _await(layout: Layout, node: int, process: int, is_done: Callable[[], bool]) -> None:
    deadline = time.monotonic() + ORDER_TIMEOUT_SECONDS
    while is_paused(process) or not is_done():
        if not psutil.pid_exists(process):
            raise OrderNotAccepted(f"node {node} (process {process}) has ended; {node_command(layout.config(node))} starts it again")
        if time.monotonic() > deadline or is_paused(process):
            raise OrderNotAccepted(f"no order is taken: {explain_unresponsive(layout, {node: process}, node)}")
        time.sleep(POLL_SECONDS)
