"""Networks of real node processes on reserved ports, which tests can kill and restart. Their logs are printed on failure."""

from __future__ import annotations

import functools
import http.client
import json
import os
import shutil
import subprocess
import sys
import threading
from collections.abc import Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any

from prometheus_client.parser import text_string_to_metric_families

from shardnet.cli.operate.storage_option import new_storage
from shardnet.client.rpc import CallRefused, Client, Unreachable
from shardnet.cluster.environment import node_environment, shared_variables
from shardnet.cluster.generation.files import write_network
from shardnet.cluster.layout import Layout, Options
from shardnet.cluster.processes import last_lines, start_node, stop_nodes
from shardnet.cluster.status import ChainStatus, NodeStatus, StatusPoller
from tests.e2e.background import Background, background
from tests.e2e.watching import LOG_LINES_SHOWN, ProcessExited, Watched, require_running, unwatch, watch
from tests.e2e.watching import wait_for as wait_for
from tests.ports import is_free as is_free
from tests.ports import reserve_ports
from tests.waiting import HANG_TIMEOUT_SECONDS

ROOT = Path(__file__).parents[2]
NODES = 4
SHARDS = 2
EVENT_SECONDS_MAX = HANG_TIMEOUT_SECONDS


def options_of_up(**given: Any) -> Options:
    """Return the options that `shardnet up` gives a new network. `Options` alone has the storage format of folders without the setting."""
    options = Options(**given)
    return options if "storage" in given else new_storage(options, given)


def make_options(nodes: int = NODES, **changes: Any) -> Options:
    """Return options with reserved ports. Larger networks build idle blocks less often, because every node pays for each block."""
    defaults = {"shards": SHARDS, "block_time_ms": 500, "idle_block_time_ms": 1000 if nodes <= 2 else 2000}
    return with_reserved_ports(options_of_up(nodes=nodes, **(defaults | changes)))


def with_reserved_ports(options: Options) -> Options:
    """Return `options` with newly reserved ports for all its nodes."""

    def placed_at(base: int) -> Options:
        return replace(options, rpc_port=base, p2p_port=base + 900, metrics_port=base + 950)

    return placed_at(reserve_ports(ports_of(placed_at(0))))


def ports_of(options: Options) -> list[int]:
    """Return the ports of all nodes of a network."""
    return [port for node in range(options.nodes) for port, _ in options.ports_of(node)]


class NodeCluster:
    """Nodes in one folder, each with its own process. Remove a node from `processes` before a wait if it is meant to exit."""

    def __init__(self, folder: Path, options: Options, hosts: Sequence[str] | None = None) -> None:
        self.options = options
        self.layout = Layout(folder)
        self.genesis = write_network(folder, options, hosts)
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        self.everything: list[subprocess.Popen[bytes]] = []
        self._watcher = StatusPoller(options)
        self._clients: dict[tuple[int, int, int], Client] = {}

    def _watched(self) -> list[Watched]:
        processes = self.processes.copy()
        return [Watched(f"node {node}", processes[node], (self.layout.log(node), self.layout.output(node))) for node in processes]

    def start(self, *nodes: int) -> None:
        watch(self._watched)
        for node in nodes or range(self.options.nodes):
            self.processes[node] = start_node(self.layout, node, node_environment(os.environ) | shared_variables(os.environ))
            self.everything.append(self.processes[node])

    def kill(self, *nodes: int) -> None:
        """Send SIGKILL to the nodes' main processes only."""
        killed = [self.processes.pop(node) for node in nodes]
        for process in killed:
            process.kill()
        for process in killed:
            process.wait()

    def stop(self) -> list[int]:
        """Stop all nodes. Return the ids of the processes that had to be killed."""
        unwatch(self._watched)
        forced = stop_nodes(self.everything)
        self._watcher.close()
        for client in self._clients.values():
            client.close()
        return forced

    def require_alive(self) -> None:
        """Raise `ProcessExited` if a node has exited."""
        require_running(self._watched)

    def status(self, node: int = 0) -> NodeStatus | None:
        self.require_alive()
        return self._watcher.poll(node)

    def chains(self, node: int = 0) -> tuple[ChainStatus, ...]:
        """Return a node's chain statuses: the shards, then the beacon chain."""
        return wait_for(f"answer of node {node}", lambda: self.status(node)).chains

    def wait_ready(self, *nodes: int) -> None:
        def ready(node: int) -> bool:
            status = self.status(node)
            return status is not None and status.is_ready

        for node in nodes or range(self.options.nodes):
            wait_for(f"readiness of node {node}", functools.partial(ready, node))

    def wait_growth(self, node: int, count: int, since: list[int] | None = None, seconds: float = HANG_TIMEOUT_SECONDS) -> list[int]:
        """Wait until every chain has `count` more final blocks at `node`. Return the heights."""
        before = since or [chain.finalized.number for chain in self.chains(node)]

        def heights() -> list[int] | None:
            now = [chain.finalized.number for chain in self.chains(node)]
            return now if all(new >= old + count for new, old in zip(now, before, strict=True)) else None

        return wait_for(f"{count} more final blocks on every chain at node {node} than {before}", heights, seconds)

    def wait_in_step(self) -> None:
        """Wait until every node has the latest and the finalized blocks that any node has by now."""

        def heights(node: int) -> list[int]:
            return [block.number for chain in self.chains(node) for block in (chain.head, chain.finalized)]

        def has_reached(node: int) -> bool:
            return all(map(int.__ge__, heights(node), wanted))

        seen = [heights(node) for node in range(self.options.nodes)]
        wanted = [max(column) for column in zip(*seen, strict=True)]
        for node, reached in enumerate(seen):
            if reached != wanted:
                wait_for(f"heights {wanted} at node {node}", functools.partial(has_reached, node))

    def client(self, node: int = 0, shard: int = 0) -> Client:
        """Return this thread's client for a node and shard, so that polling reuses one connection. It is closed with the cluster."""
        key = node, shard, threading.get_ident()
        if key not in self._clients:
            self._clients[key] = self.connect(node, shard)
        return self._clients[key]

    def connect(self, node: int, shard: int) -> Client:
        """Return a new client."""
        return Client(self.options.url(node, shard), HANG_TIMEOUT_SECONDS)

    def command(self, *arguments: str, seconds: float = HANG_TIMEOUT_SECONDS) -> subprocess.CompletedProcess[str]:
        """Run a `shardnet` command on this network's folder and wait for it to exit."""
        return run_command(*arguments, "--data-dir", str(self.layout.folder), seconds=seconds)

    def send(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        """Run `shardnet send` with a timeout that only a hang reaches. The process gets longer, so that it can report where it hung."""
        return self.command("send", *arguments, "--timeout", str(HANG_TIMEOUT_SECONDS), seconds=2 * HANG_TIMEOUT_SECONDS)

    def background(self, *arguments: str) -> AbstractContextManager[Background]:
        """Run a `shardnet` command on this network's folder during a `with` block."""
        command = command_line(*arguments, "--data-dir", str(self.layout.folder))
        return background(f"shardnet {' '.join(arguments[:2])}", command, cwd=ROOT)

    def audit(self) -> None:
        """Assert that `shardnet audit` passes."""
        done = self.command("audit")
        assert done.returncode == 0, done.stdout + done.stderr

    def logs(self) -> str:
        parts = []
        for node in range(self.options.nodes):
            lines = "\n".join(last_lines(self.layout.log(node), LOG_LINES_SHOWN) + last_lines(self.layout.output(node), LOG_LINES_SHOWN))
            parts.append(f"--- node {node}\n{lines}")
        return "\n".join(parts)

    def scrape(self, node: int = 0) -> dict[tuple[str, tuple[tuple[str, str], ...]], float]:
        """Return a node's metric samples, keyed by name and labels."""
        samples = {}
        for family in text_string_to_metric_families(self.scrape_text(node)):
            for sample in family.samples:
                samples[sample.name, tuple(sorted(sample.labels.items()))] = sample.value
        return samples

    def scrape_text(self, node: int = 0) -> str:
        connection = http.client.HTTPConnection("127.0.0.1", self.options.metrics_port + node, timeout=HANG_TIMEOUT_SECONDS)
        try:
            connection.request("GET", "/metrics")
            response = connection.getresponse()
            assert response.status == 200
            return response.read().decode()
        finally:
            connection.close()


@contextmanager
def running(folder: Path, options: Options) -> Iterator[NodeCluster]:
    """Start a network, yield it once it is ready, and always stop it afterwards.

    If another program has taken one of its ports, the network is created again on other ports. So read ports from `cluster.options`.
    """
    cluster = NodeCluster(folder, options)
    try:
        if not _start_unless_port_is_taken(cluster):
            shutil.rmtree(folder)
            cluster = NodeCluster(folder, with_reserved_ports(options))
            cluster.start()
            cluster.wait_ready()
        yield cluster
    except BaseException:
        print(cluster.logs())
        raise
    finally:
        cluster.stop()


def _start_unless_port_is_taken(cluster: NodeCluster) -> bool:
    """Start a network and wait until it is ready. Stop it and return False if a node exits because another program has its port."""
    try:
        cluster.start()
        cluster.wait_ready()
    except ProcessExited as error:
        cluster.stop()
        if "in use" not in str(error) or all(map(is_free, ports_of(cluster.options))):
            raise
        return False
    return True


def command_line(*arguments: str) -> list[str]:
    return [sys.executable, "-P", "-m", "shardnet", *arguments]


def run_command(*arguments: str, seconds: float = HANG_TIMEOUT_SECONDS) -> subprocess.CompletedProcess[str]:
    # Linux shares processors among sessions. In pytest's session, a command would get only a fraction of one node's share.
    return subprocess.run(
        command_line(*arguments), cwd=ROOT, capture_output=True, text=True, timeout=seconds, check=False, start_new_session=True
    )


def balance(client: Client, address: str, tag: str = "latest") -> int:
    """Return an account's balance in wei."""
    return int(client.call("eth_getBalance", address, tag), 16)


def final_blocks(client: Client, first: int, last: int, shard: int) -> list[tuple[str, str]]:
    """Return the hash and state root of a shard's blocks from `first` to `last`."""
    calls = [("eth_getBlockByNumber", (hex(number), False)) for number in range(first, last + 1)]
    return [(block["hash"], block["stateRoot"]) for block in client.batch(calls, f"/shard/{shard}")]


def try_call(client: Client, method: str, *arguments: object) -> Any:
    """Return a call's result, or None if the node refused it or was unreachable."""
    try:
        return client.call(method, *arguments)
    except (CallRefused, Unreachable):
        return None


def lines_of(result: subprocess.CompletedProcess[str]) -> list[dict[str, Any]]:
    """Parse a command's output as JSON lines."""
    return [json.loads(line) for line in result.stdout.splitlines()]
