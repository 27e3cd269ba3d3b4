"""The soak's network: node processes without a supervisor, so that a crash ends the run instead of resetting a node's memory."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, replace
from pathlib import Path

import psutil

from benchmarks.cluster import BenchmarkNetwork
from node.executors.process_table import family_of
from primitives.api.network import Network as NetworkResult
from primitives.errors import UserError
from primitives.settings.retention import KEEP_ALL
from shardnet.client.api.reading import parse
from shardnet.client.rpc import Client
from shardnet.cluster.environment import node_environment
from shardnet.cluster.generation.files import write_network
from shardnet.cluster.layout import Layout, Options
from shardnet.cluster.processes import start_node, stop_nodes

REQUEST_TIMEOUT_SECONDS = 60.0
FREEZE_POLL_SECONDS = 0.005


@dataclass(frozen=True, slots=True)
class Status:
    """One node's view of the network. Heights are those of the shards, then that of the beacon chain."""

    is_ready: bool
    heights: tuple[int, ...]
    committees: tuple[tuple[int, ...], ...]


def create(folder: Path, options: Options) -> BenchmarkNetwork:
    """Write a network with sampled committees into `folder`. Every chain produces a block per block time, even without work."""
    cluster = BenchmarkNetwork.make(folder, replace(options, committees="sampled"))
    # `up` allows no block time below 0.1 s. Timeouts stay those of 1 s blocks, so that views succeed on a busy machine.
    write_network(cluster.folder, replace(cluster.options, block_time_ms=1000, keep=KEEP_ALL))
    path = Layout(cluster.folder).genesis
    genesis = json.loads(path.read_text())
    genesis["parameters"] |= {
        "block_time_ms": options.block_time_ms,
        "idle_block_time_ms": options.block_time_ms,
        "developer_controls": False,
    }
    path.write_text(json.dumps(genesis))
    return cluster


class Network:
    """The running nodes of a folder that `create` has written, or of a copy of it."""

    def __init__(self, cluster: BenchmarkNetwork, nodes: list[subprocess.Popen[bytes]]) -> None:
        self.cluster = cluster
        self._nodes = nodes
        self.clients = [Client(cluster.url(node, 0), REQUEST_TIMEOUT_SECONDS) for node in range(cluster.nodes)]

    def status(self, node: int) -> Status | None:
        """Return a node's status, or None if it does not respond. Raise `UserError` if any node has exited."""
        for number, process in enumerate(self._nodes):
            if process.poll() is not None:
                output = Layout(self.cluster.folder).output(number)
                last_line = output.read_text(errors="replace").strip().rpartition("\n")[2]
                raise UserError(f"node {number} exited with code {process.returncode} ({last_line}): see {output} and the node's log")
        try:
            result = self.clients[node].call("shard_getNetwork")
        except UserError:
            return None
        network = parse("shard_getNetwork", result, NetworkResult)
        heads = [*(shard.latest or shard.finalized for shard in network.shards), network.beacon.head]
        committees = tuple(tuple(map(int, shard.committee)) for shard in network.shards)
        return Status(network.ready, tuple(int(head.number) for head in heads), committees)

    def processes(self, node: int) -> list[psutil.Process]:
        """Return a node's process, followed by its children."""
        own = psutil.Process(self._nodes[node].pid)
        return [own, *family_of(own.pid)[1:]]

    def cpu_seconds(self) -> float:
        """Return the processor time that all nodes have used, including their running and their exited children."""
        total = 0.0
        for node in range(self.cluster.nodes):
            for process in self.processes(node):
                with suppress(psutil.NoSuchProcess):
                    total += sum(process.cpu_times()[:4])
        return total

    def copy_to(self, folder: Path) -> None:
        """Copy the network's folder to `folder`, as a crash would leave it. The nodes are paused for the copy, not restarted."""
        with ExitStack() as stack:
            for node in range(self.cluster.nodes):
                stack.enter_context(_suspended(self.processes(node)[0]))
                for child in self.processes(node)[1:]:
                    stack.enter_context(_suspended(child))
            copy_folder(self.cluster.folder, folder)


def copy_folder(source: Path, target: Path) -> None:
    """Copy the folder of a network or node without its logs. The databases' tables are linked, so both must be on one file system."""
    shutil.copytree(source, target, copy_function=_link_or_copy, ignore=_logs_and_special_files)


@contextmanager
def running(cluster: BenchmarkNetwork) -> Iterator[Network]:
    """Start the nodes without waiting for them, and stop them when the context exits."""
    environment = {**node_environment(os.environ), "SHARDNET_KEEP": cluster.options.keep}
    nodes: list[subprocess.Popen[bytes]] = []
    network = Network(cluster, nodes)
    try:
        for node in range(cluster.nodes):
            nodes.append(start_node(Layout(cluster.folder), node, environment))
        yield network
    finally:
        for client in network.clients:
            client.close()
        stop_nodes(nodes)


@contextmanager
def _suspended(process: psutil.Process) -> Iterator[None]:
    try:
        with suppress(psutil.NoSuchProcess):
            process.suspend()
            while any(_is_running(process, thread.id) for thread in process.threads()):
                time.sleep(FREEZE_POLL_SECONDS)
        yield
    finally:
        with suppress(psutil.NoSuchProcess):
            process.resume()


def _is_running(process: psutil.Process, thread: int) -> bool:
    """Return whether a thread still runs after its process was suspended. It may be finishing a system call that changes files."""
    try:
        return (psutil.Process(thread) if psutil.LINUX else process).status() not in (psutil.STATUS_STOPPED, psutil.STATUS_ZOMBIE)
    except psutil.NoSuchProcess:
        return False


def _link_or_copy(source: str, target: str) -> None:
    # LevelDB never changes a finished table, and deletes an unfinished one when it opens.
    (os.link if source.endswith(".ldb") else shutil.copy2)(source, target)


def _logs_and_special_files(folder: str, names: list[str]) -> list[str]:
    return [name for name in names if name.startswith("node.log") or not ((path := Path(folder, name)).is_file() or path.is_dir())]
