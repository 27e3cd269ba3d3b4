"""Tracks the node processes of a supervised network: which have exited, and which were restarted."""

from __future__ import annotations

import fcntl
import os
import signal
import subprocess
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass

import psutil

from node.executors.process_table import PROCESS_ERRORS
from primitives.errors import StartupRefused, UserError
from shard.database.locks import take_lock
from shardnet.client.hints import node_command, start_command
from shardnet.cluster.layout import Layout, Options, how_to_rebuild
from shardnet.cluster.processes import find_nodes, is_outdated, last_lines, start_node, stop_nodes, terminate

LOG_LINES_SHOWN = 5
LOCK_FILE = "kill.lock"


class NetworkFailed(UserError):
    """Raised when the local network fails to start, or when all its nodes have exited."""

    has_lines = True


@dataclass(slots=True)
class _Node:
    index: int
    child: subprocess.Popen[bytes]
    successor: psutil.Process | None = None
    """The node's current process, if the node was restarted outside the supervisor. None while `child` is its latest process."""
    is_down: bool = False

    def has_ended(self) -> bool:
        """Return whether the node's most recent process has exited."""
        if self.successor is None:
            return self.child.poll() is not None
        try:
            # Its parent may not have reaped it yet.
            return not self.successor.is_running() or self.successor.status() == psutil.STATUS_ZOMBIE
        except psutil.NoSuchProcess:
            return True
        except PROCESS_ERRORS:
            return False  # The next check tries again.

    def cause(self) -> str:
        """Describe how the node's process exited. The exit code is known only if the supervisor itself started that process."""
        if self.successor is not None:
            return "ended"
        code = self.child.returncode
        if code == -signal.SIGBUS:  # LevelDB maps its tables into memory.
            return "was ended by SIGBUS, which usually means an I/O error of its disk"
        if code < 0:
            return f"was ended by {_signal_name(-code)}"
        return f"ended with exit code {code}" if code else "was stopped"


class Fleet:
    """The node processes of one network. When one exits, the others keep running."""

    def __init__(self, layout: Layout, options: Options, note: Callable[[str], None]) -> None:
        self._layout = layout
        self._options = options
        self._note = note
        self._nodes: list[_Node] = []

    @property
    def children(self) -> list[int]:
        """The process ids of the nodes that this fleet started."""
        return [node.child.pid for node in self._nodes]

    def start(self) -> None:
        """Start a process for every node in the folder."""
        for index in self._options.here:
            self._nodes.append(_Node(index, start_node(self._layout, index)))

    def stop(self) -> int:
        """Stop every node, whoever started it. Return the number of nodes that had to be killed."""
        forced = stop_nodes(node.child for node in self._nodes)
        return len(forced + terminate(find_nodes(self._layout, self._options).values()))

    def check_nodes(self, is_starting: bool) -> None:
        """Report nodes that have exited or restarted. Raise `NetworkFailed` if none is left, or if one fails during startup."""
        ended = [node for node in self._nodes if not node.is_down and node.has_ended()]
        for node in ended:
            node.is_down = True
            if is_starting and node.successor is None and node.child.returncode > 0:
                raise NetworkFailed(f"node {node.index} {node.cause()}{self._last_output(node)}")
        down = [node for node in self._nodes if node.is_down]
        if not down:
            return
        # Check this before listing processes: the restart lock is released only after the node has been restarted.
        is_awaited = any(is_restart_pending(self._layout, node.index) for node in down)
        running = find_nodes(self._layout, self._options)
        if not running and not is_awaited and len(down) == len(self._nodes):
            exit_reasons = "".join(f"node {node.index} {self._exit_reason(node)}; " for node in ended)
            restart = start_command(self._layout.folder)
            raise NetworkFailed(f"{exit_reasons}all nodes have exited: run {restart} to resume the chains")
        self._report_ended(ended, sum(node.index not in running for node in down))
        for node in down:
            if node.index in running:
                self._adopt(node, running[node.index])

    def _adopt(self, node: _Node, process: int) -> None:
        try:
            node.successor = psutil.Process(process)
        except PROCESS_ERRORS:
            return
        node.is_down = False
        self._note(f"node {node.index} runs again (process {process})")

    def _exit_reason(self, node: _Node) -> str:
        """Describe how a node exited, adding its last line of output if it failed."""
        output = self._layout.output(node.index)
        log = self._layout.log(node.index)
        has_failed = node.successor is None and node.child.returncode > 0
        words = (last_lines(output, 1) or last_lines(log, 1)) if has_failed else []
        return f"{node.cause()} ({words[0]})" if words else node.cause()

    def _last_output(self, node: _Node) -> str:
        output = self._layout.output(node.index)
        log = self._layout.log(node.index)
        lines = last_lines(output, LOG_LINES_SHOWN) or last_lines(log, LOG_LINES_SHOWN)
        return "; its last output:\n  " + "\n  ".join(lines) if lines else " without any output"

    def _report_ended(self, ended: Sequence[_Node], down: int) -> None:
        # All nodes of a local network have the same stake.
        is_enough = 3 * down < self._options.nodes
        outlook = (
            "the others keep running" if is_enough else f"with {down} of {self._options.nodes} nodes down, a third or more, the chains wait"
        )
        for node in ended:
            sentence = f"node {node.index} {self._exit_reason(node)}; {outlook}. {self._how_to_restart(node.index)}"
            with suppress(OSError), self._layout.output(node.index).open("a", encoding="utf-8") as output:
                output.write(sentence + "\n")
            self._note(sentence)

    def _how_to_restart(self, node: int) -> str:
        if is_restart_pending(self._layout, node):
            return "It will be started again"
        config = self._layout.config(node)
        if not config.exists():
            return f"Its files were deleted; {how_to_rebuild(self._layout)}"
        if is_outdated(self._layout, node):
            return f"Once that is installed, start it with: {node_command(config)}"
        return f"Start it again with: {node_command(config)}"


def _signal_name(number: int) -> str:
    try:
        return signal.Signals(number).name
    except ValueError:
        return f"signal {number}"


@contextmanager
def restart_lock(layout: Layout, node: int) -> Iterator[None]:
    """Hold a file lock while a node is down on purpose. The lock tells the supervisor that the caller will restart the node."""
    with (layout.node(node) / LOCK_FILE).open("a+", encoding="utf-8") as lock:  # NFS grants a shared lock only to a reader
        take_lock(lock, fcntl.LOCK_SH, layout.node(node))
        yield


def is_restart_pending(layout: Layout, node: int) -> bool:
    """Return whether a running `shardnet chaos kill` command is going to restart the node."""
    path = layout.node(node) / LOCK_FILE
    try:
        with path.open(
            "r+" if os.access(path, os.W_OK) else "r", encoding="utf-8"
        ) as lock:  # NFS grants an exclusive lock only to a writer
            return not take_lock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB, layout.node(node))
    except (OSError, StartupRefused):  # A node's failing disk must not end the supervisor of the others.
        return False
