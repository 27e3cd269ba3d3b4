"""Sends "orders" to a running node: requests to inject or remove a fault, each written to a file and announced by a signal.

A node gets one order at a time, and applies it in `node.faults.chaos`.
"""

from __future__ import annotations

import fcntl
import json
import os
import signal
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import psutil

from node.faults.order_file import ORDER_FILE
from primitives.errors import UserError
from shard.database.locks import take_lock
from shardnet.client.hints import node_command
from shardnet.cluster.health import fetch_health
from shardnet.cluster.layout import Layout, Options, replace_file
from shardnet.cluster.processes import explain_unresponsive, is_paused

LOCK_FILE = "chaos.lock"
"""Lock file that a command holds while it tells a node to inject or remove a fault. Contains the command's process id."""
ORDER_TIMEOUT_SECONDS = 5.0
"""Timeout for a node to accept a request that injects or removes a fault. The health check before the request has the same timeout."""
LOCK_TIMEOUT_SECONDS = 30.0
"""Time to wait for another command to release a node's fault injection lock. Commands normally hold the lock for much less."""
POLL_SECONDS = 0.05


class OrderNotAccepted(UserError):
    """Raised when a request to inject or remove a fault cannot be delivered to a node."""


@contextmanager
def order_lock(layout: Layout, node: int) -> Iterator[None]:
    """Hold the lock that lets only one thread or process at a time inject a fault into a node. Raise `OrderNotAccepted` on timeout."""
    with (layout.node(node) / LOCK_FILE).open("a+", encoding="utf-8") as lock:
        deadline = time.monotonic() + LOCK_TIMEOUT_SECONDS
        while not take_lock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB, layout.node(node)):
            if time.monotonic() > deadline:
                lock.seek(0)
                holder = lock.read() or "unknown"
                raise OrderNotAccepted(
                    f"node {node} has been locked by another command (process {holder}) for more than {LOCK_TIMEOUT_SECONDS:g} s: "
                    "try again when that command has ended"
                )
            time.sleep(POLL_SECONDS)
        lock.truncate(0)
        lock.write(str(os.getpid()))
        lock.flush()
        yield


def send_order(layout: Layout, options: Options, node: int, process: int, order: dict[str, object]) -> None:
    """Ask a node to inject or remove the fault described by `order`, and wait until the node accepts.

    The caller must hold `order_lock`. On a timeout, cancel the request and raise `OrderNotAccepted`.
    """
    path = layout.node(node) / ORDER_FILE
    # Until the node responds, it has no handler for the signal, which would kill it.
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
            return  # Accepted at the last moment.
        raise
    finally:
        path.unlink(missing_ok=True)


def read_owner(layout: Layout, node: int, key: str) -> str | None:
    """Return the id of the command that injected the fault named `key` into a node, or None. The caller must hold `order_lock`."""
    try:
        return _owner_file(layout, node, key).read_text(errors="replace", encoding="utf-8")
    except FileNotFoundError:
        return None


def write_owner(layout: Layout, node: int, key: str, owner: str | None) -> None:
    """Record which command injected a fault on a node, or delete the record if `owner` is None. Requires `order_lock`."""
    if owner is None:
        _owner_file(layout, node, key).unlink(missing_ok=True)
    else:
        replace_file(_owner_file(layout, node, key), owner)


def _owner_file(layout: Layout, node: int, key: str) -> Path:
    return layout.node(node) / f"chaos.{key}.owner"


def _await(layout: Layout, node: int, process: int, is_done: Callable[[], bool]) -> None:
    deadline = time.monotonic() + ORDER_TIMEOUT_SECONDS
    while is_paused(process) or not is_done():
        if not psutil.pid_exists(process):
            raise OrderNotAccepted(f"node {node} (process {process}) has exited: restart it with {node_command(layout.config(node))}")
        if time.monotonic() > deadline or is_paused(process):
            raise OrderNotAccepted(f"the node did not accept the fault command: {explain_unresponsive(layout, {node: process}, node)}")
        time.sleep(POLL_SECONDS)
