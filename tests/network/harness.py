"""Networks of real node processes in separate namespaces, and the invariants that must hold after any fault."""

from __future__ import annotations

import signal
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Protocol

from shardnet.client.rpc import Client
from shardnet.cluster.layout import Options
from shardnet.cluster.status import NodeStatus
from tests.e2e.accounts import known_account, next_nonce, sign
from tests.e2e.harness import NodeCluster, options_of_up, run_command, try_call, wait_for
from tests.network.namespaces import Namespace, address_of
from tests.waiting import HANG_TIMEOUT_SECONDS

EVIDENCE_BLOCKS = 32
"""The number of beacon blocks searched per call."""
OPTIONS = options_of_up(listen_host="0.0.0.0", block_time_ms=500, idle_block_time_ms=2000)
"""Any ports will do, because each node is alone in its namespace."""
_REAPER = """
import os, signal, subprocess, sys
left = [line.split() for line in sys.stdin]
if left and left[-1] == ["end"]:
    sys.exit()
for what, which in left:
    if what == "kill":
        try:
            os.killpg(int(which), signal.SIGKILL)
        except ProcessLookupError:
            pass
    elif what == "terminate":
        try:
            os.kill(int(which), signal.SIGTERM)
        except ProcessLookupError:
            pass
    else:
        subprocess.run(["umount", "--lazy", which], check=False)
"""


class Reaper:
    """Cleans up after a test process that was killed."""

    def __init__(self) -> None:
        self._process = subprocess.Popen([sys.executable, "-c", _REAPER], stdin=subprocess.PIPE, text=True, start_new_session=True)

    def on_crash(self, *words: object) -> None:
        """Register a cleanup for a crash of this process: `kill` a process group, `terminate` a process or `umount` a folder."""
        assert self._process.stdin is not None
        self._process.stdin.write(" ".join(map(str, words)) + "\n")
        self._process.stdin.flush()

    def close(self) -> None:
        """Stop the reaper without running any cleanup."""
        self.on_crash("end")
        self._process.communicate()


class Fabric(Protocol):
    """The links between the nodes."""

    @property
    def nodes(self) -> Sequence[Namespace]:
        """Return one namespace per node."""


class _InsideClient(Client):
    """A client in a node's namespace."""

    def __init__(self, url: str, namespace: Namespace) -> None:
        super().__init__(url, HANG_TIMEOUT_SECONDS)
        self._namespace = namespace

    def batch(self, calls: Sequence[tuple[str, Sequence[object]]], path: str | None = None) -> list[Any]:
        with self._namespace.inside():
            return super().batch(calls, path)


class NetworkCluster(NodeCluster):
    """A cluster in which each node appears to have its own machine."""

    def __init__(self, folder: Path, options: Options, fabric: Fabric) -> None:
        super().__init__(folder, options, [address_of(node) for node in range(options.nodes)])
        self.fabric = fabric
        self._reaper = Reaper()
        self.on_crash = self._reaper.on_crash

    def start(self, *nodes: int) -> None:
        for node in nodes or range(self.options.nodes):
            with self.fabric.nodes[node].inside():
                super().start(node)
            self.on_crash("kill", self.processes[node].pid)

    def stop(self) -> list[int]:
        for process in self.processes.values():
            process.send_signal(signal.SIGCONT)
        forced = super().stop()
        self._reaper.close()
        return forced

    def status(self, node: int = 0) -> NodeStatus | None:
        with self.fabric.nodes[node].inside():
            return super().status(node)

    def connect(self, node: int, shard: int) -> Client:
        return _InsideClient(self.options.url(node, shard), self.fabric.nodes[node])

    def scrape_text(self, node: int = 0) -> str:
        with self.fabric.nodes[node].inside():
            return super().scrape_text(node)

    def heights(self, node: int) -> list[int]:
        """Return a node's final heights: the shards, then the beacon chain."""
        return [chain.finalized.number for chain in self.chains(node)]

    def wait_resumed(self, since: dict[int, list[int]], seconds: float = HANG_TIMEOUT_SECONDS) -> list[float]:
        """Return, per chain, the seconds until every node has finalized blocks above its heights in `since`."""
        began = time.monotonic()
        taken = [0.0] * (self.options.shards + 1)
        waiting = {(node, chain) for node in since for chain in range(self.options.shards + 1)}

        def has_grown() -> bool:
            for node in {node for node, _ in waiting}:
                for chain, height in enumerate(self.heights(node)):
                    if (node, chain) in waiting and height > since[node][chain]:
                        waiting.discard((node, chain))
                        taken[chain] = time.monotonic() - began
            return not waiting

        wait_for(f"final blocks on every chain after {since}", has_grown, seconds)
        return taken

    def require_agreement(self) -> list[int]:
        """Assert that all nodes advance and agree on every final block, and that the audit passes. Return the compared heights."""
        heights = [max(self.heights(node)[chain] for node in range(self.options.nodes)) for chain in range(self.options.shards + 1)]
        for node in range(self.options.nodes):
            self.wait_growth(node, 1, heights)
        answers = [self._hashes(node, heights) for node in range(self.options.nodes)]
        for node, answer in enumerate(answers):
            assert answer == answers[0], f"node {node} does not agree with node 0"
        with self.fabric.nodes[0].inside():
            audit = run_command("audit", "--json", "--rpc", self.options.url(0))
        assert audit.returncode == 0, audit.stdout + audit.stderr
        assert [self.evidence(node) for node in range(self.options.nodes)] == [[]] * self.options.nodes
        return heights

    def evidence(self, node: int) -> list[Any]:
        """Return all slashing evidence on the beacon chain."""
        client = self.client(node)
        head = int(client.call("beacon_getHead")["number"], 16)
        calls = [("beacon_getEvidence", (hex(first), hex(EVIDENCE_BLOCKS))) for first in range(0, head + 1, EVIDENCE_BLOCKS)]
        found = [one for answer in _in_parts(client, calls, "/beacon") for one in answer]
        client.close()
        return found

    def _hashes(self, node: int, heights: list[int]) -> list[list[str]]:
        client = self.client(node)
        found = []
        for shard, height in enumerate(heights[:-1]):
            wanted = [("eth_getBlockByNumber", (hex(number), False)) for number in range(1, height + 1)]
            found.append([block["hash"] for block in _in_parts(client, wanted, f"/shard/{shard}")])
        calls = [("beacon_getBlock", (hex(number),)) for number in range(1, heights[-1] + 1)]
        found.append([block["hash"] for block in _in_parts(client, calls, "/beacon")])
        client.close()
        return found


def _in_parts(client: Client, calls: Sequence[tuple[str, Sequence[object]]], path: str) -> list[Any]:
    return [answer for start in range(0, len(calls), 100) for answer in client.batch(calls[start : start + 100], path)]


class Load:
    """Sends a test account's transfers on each shard, through any node that responds."""

    def __init__(self, cluster: NetworkCluster) -> None:
        self._cluster = cluster
        self._accounts = [known_account(shard) for shard in range(cluster.options.shards)]
        self._nonces = [0] * cluster.options.shards
        self.sent = 0

    def send(self, node: int) -> None:
        """Send one transfer per shard through `node`."""
        for shard, account in enumerate(self._accounts):
            client = self._cluster.client(node, shard)
            if try_call(client, "eth_chainId") is not None:
                self._nonces[shard] = max(self._nonces[shard], next_nonce(client, account))
                raw = sign(account, 735_700 + shard, self._nonces[shard], to=account.address, value=1)
                if try_call(client, "eth_sendRawTransaction", raw) is not None:
                    self._nonces[shard] += 1
                    self.sent += 1
            client.close()


@contextmanager
def ready(cluster: NetworkCluster) -> Iterator[None]:
    """Start the cluster's nodes and wait until they are ready. Always stop them afterwards."""
    try:
        cluster.start()
        cluster.wait_ready()
        yield
    except BaseException:
        print(cluster.logs())
        raise
    finally:
        cluster.stop()


def say(line: str) -> None:
    """Print a progress line for `make test-network`."""
    print(f"\n  {line}", flush=True)
