"""Networks of real node processes on free ports, which tests can kill and restart. Their logs are printed on failure."""

from __future__ import annotations

import functools
import http.client
import json
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any, TypeVar

from prometheus_client.parser import text_string_to_metric_families

from shardnet.client.rpc import CallRefused, Client, Unreachable
from shardnet.cluster.generation.files import write_network
from shardnet.cluster.layout import Layout, Options
from shardnet.cluster.processes import last_lines, start_node, stop_nodes
from shardnet.cluster.status import ChainStatus, NodeStatus, StatusPoller
from tests.ports import is_free as is_free
from tests.ports import reserve_ports

ROOT = Path(__file__).parents[2]
NODES, SHARDS = 4, 2
READY_SECONDS_MAX = 280.0
EVENT_SECONDS_MAX = 150.0
POLL_SECONDS = 0.1
LOG_LINES_SHOWN = 15
T = TypeVar("T")


def make_options(nodes: int = NODES, **changes: Any) -> Options:
    """Return options with reserved ports. Larger networks build idle blocks less often, because every node pays for each block."""
    defaults = {"shards": SHARDS, "block_time_ms": 500, "idle_block_time_ms": 1000 if nodes <= 2 else 2000}
    return with_reserved_ports(Options(nodes=nodes, **(defaults | changes)))


def with_reserved_ports(options: Options) -> Options:
    """Return `options` with newly reserved ports for all its nodes."""

    def placed_at(base: int) -> Options:
        return replace(options, rpc_port=base, p2p_port=base + 900, metrics_port=base + 950)

    return placed_at(reserve_ports(ports_of(placed_at(0))))


def ports_of(options: Options) -> list[int]:
    """Return the ports of all nodes of a network."""
    return [port for node in range(options.nodes) for port, _ in options.ports_of(node)]


def wait_for(what: str, ask: Callable[[], T | None], seconds: float = EVENT_SECONDS_MAX) -> T:
    """Poll `ask` and return its first result that is neither None nor False."""
    deadline = time.monotonic() + seconds
    while True:
        answer = ask()
        if answer is not None and answer is not False:
            return answer
        assert time.monotonic() < deadline, f"no {what} within {seconds:g} s"
        time.sleep(POLL_SECONDS)


class NodeCluster:
    """Nodes in one folder; each has a process of its own."""

    def __init__(self, folder: Path, options: Options, hosts: Sequence[str] | None = None) -> None:
        self.options = options
        self.layout = Layout(folder)
        self.genesis = write_network(folder, options, hosts)
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        self.everything: list[subprocess.Popen[bytes]] = []
        self._watcher = StatusPoller(options)
        self._clients: dict[tuple[int, int, int], Client] = {}

    def start(self, *nodes: int) -> None:
        for node in nodes or range(self.options.nodes):
            self.processes[node] = start_node(self.layout, node)
            self.everything.append(self.processes[node])

    def kill(self, *nodes: int) -> None:
        """Send SIGKILL to the nodes' main processes only."""
        for node in nodes:
            self.processes[node].kill()
        for node in nodes:
            self.processes.pop(node).wait()

    def stop(self) -> list[int]:
        """Stop all nodes. Return the ids of the processes that had to be killed."""
        forced = stop_nodes(self.everything)
        self._watcher.close()
        for client in self._clients.values():
            client.close()
        return forced

    def require_alive(self) -> None:
        gone = {node: process.returncode for node, process in self.processes.items() if process.poll() is not None}
        assert not gone, f"nodes ended by themselves: {gone}"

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
            wait_for(f"readiness of node {node}", functools.partial(ready, node), READY_SECONDS_MAX)

    def wait_growth(self, node: int, count: int, since: list[int] | None = None, seconds: float = EVENT_SECONDS_MAX) -> list[int]:
        """Wait until every chain has `count` more final blocks at `node`. Return the heights."""
        before = since or [chain.finalized.number for chain in self.chains(node)]

        def heights() -> list[int] | None:
            now = [chain.finalized.number for chain in self.chains(node)]
            return now if all(new >= old + count for new, old in zip(now, before, strict=True)) else None

        return wait_for(f"{count} more final blocks on every chain at node {node} than {before}", heights, seconds)

    def wait_in_step(self) -> None:
        """Wait until every node has finalized what node 0 has finalized by now. Commands talk to node 0 only."""
        heights = [chain.finalized.number for chain in self.chains()]
        for node in range(1, self.options.nodes):
            self.wait_growth(node, 0, heights)

    def client(self, node: int = 0, shard: int = 0) -> Client:
        """Return this thread's client for a node and shard, so that polling reuses one connection. It is closed with the cluster."""
        key = node, shard, threading.get_ident()
        if key not in self._clients:
            self._clients[key] = self.connect(node, shard)
        return self._clients[key]

    def connect(self, node: int, shard: int) -> Client:
        """Return a new client."""
        return Client(self.options.url(node, shard))

    def command(self, *arguments: str, seconds: float = 90.0) -> subprocess.CompletedProcess[str]:
        """Run a `shardnet` command on this network's folder and wait for it to exit."""
        return run_command(*arguments, "--data-dir", str(self.layout.folder), seconds=seconds)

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
        connection = http.client.HTTPConnection("127.0.0.1", self.options.metrics_port + node, timeout=60)
        try:
            connection.request("GET", "/metrics")
            response = connection.getresponse()
            assert response.status == 200
            return response.read().decode()
        finally:
            connection.close()


@contextmanager
def running(folder: Path, options: Options) -> Iterator[NodeCluster]:
    """Start a network, yield it once it is ready, and always stop it afterwards."""
    cluster = NodeCluster(folder, options)
    try:
        cluster.start()
        cluster.wait_ready()
        yield cluster
    except BaseException:
        print(cluster.logs())
        raise
    finally:
        cluster.stop()


def command_line(*arguments: str) -> list[str]:
    return [sys.executable, "-P", "-m", "shardnet", *arguments]


def run_command(*arguments: str, seconds: float = 90.0) -> subprocess.CompletedProcess[str]:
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
