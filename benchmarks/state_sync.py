"""Measures how long an observer takes to sync the state of a busy shard with many accounts."""

from __future__ import annotations

import os
import subprocess
import sys
import time
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import click

from benchmarks.cluster import AccountSigner, BenchmarkNetwork, find_ports, running_cluster
from benchmarks.statistics import Figure
from primitives.errors import UserError
from shardnet.client.rpc import ShardClient
from shardnet.cluster.layout import Layout, Options

ACCOUNTS = 1_000_000
ACCOUNTS_PER_TRANSACTION = 25
"""Accounts created per transaction. Few enough to stay far below a transaction's time limit, even at a million accounts."""
ACCOUNTS_PER_REPORT = 10_000
"""Number of accounts created between progress messages."""
GAS_PER_ACCOUNT = 37_500
PENDING_MAX = 512
"""Maximum number of sent but unmined transactions."""
JOIN_TIMEOUT_SECONDS = 1200.0
POLL_SECONDS = 0.5
SPAWNER = bytes.fromhex("5f356020358101905b805f525f5f5f5f600160205f205ff15060010180821160085700")
"""Contract code that sends 1 wei to each of n new accounts. Its arguments are a start number and n."""


def measure_state_sync(accounts: int = ACCOUNTS) -> list[Figure]:
    """Time an observer's state sync of a busy shard with `accounts` accounts. The network has two nodes, as a lone node serves no sync."""
    with running_cluster(Options(nodes=2, shards=1, gas_limit=1_000_000_000, block_time_ms=300)) as cluster:
        rpc = cluster.rpc(0)
        spawner = _Spawner(rpc)
        while spawner.made < accounts:
            spawner.spawn()
            if spawner.made % ACCOUNTS_PER_REPORT == 0:
                click.echo(f"\r  {spawner.made:,} accounts", nl=False, err=True)
        spawner.settle()
        click.echo(err=True)
        size = sum(file.stat().st_size for file in (cluster.folder / "node-0" / "shard-0").iterdir())
        with _observer(cluster, cluster.folder.with_name("observer")) as port:
            started = time.monotonic()
            before = int(rpc.call("eth_blockNumber"), 16)
            while not _is_ready(port):
                if time.monotonic() - started > JOIN_TIMEOUT_SECONDS:
                    raise UserError(f"the observer has not caught up in {JOIN_TIMEOUT_SECONDS:g} s: check that the machine is not busy")
                spawner.spawn()
                time.sleep(POLL_SECONDS)
            seconds = time.monotonic() - started
        blocks = int(rpc.call("eth_blockNumber"), 16) - before
    return [
        Figure("state-sync", f"observer of {spawner.made:,} accounts, until ready", seconds, "s", 300.0),
        Figure("state-sync", "blocks meanwhile", blocks, "blocks"),
        Figure("state-sync", "the shard's database at a node", size / 2**20, "MiB"),
    ]


class _Spawner:
    """Deploys and calls the contract that creates accounts."""

    def __init__(self, rpc: ShardClient) -> None:
        self._sender = AccountSigner(rpc, 0, 0)
        self.made = 0
        creation = self._sender.sign(b"", 0, bytes.fromhex(f"60{len(SPAWNER):02x}8060095f395ff3") + SPAWNER, 300_000)
        self._address = bytes.fromhex(self._sender.mine(creation)["contractAddress"][2:])
        self._sender.send(self._sender.sign(self._address, 10**12, bytes(64), 100_000))
        self._open: list[str] = []

    def spawn(self) -> None:
        """Send one transaction that creates accounts, and wait if too many are pending."""
        data = self.made.to_bytes(32, "big") + ACCOUNTS_PER_TRANSACTION.to_bytes(32, "big")
        raw = self._sender.sign(self._address, ACCOUNTS_PER_TRANSACTION, data, GAS_PER_ACCOUNT * ACCOUNTS_PER_TRANSACTION)
        self._open.append(self._sender.send(raw))
        self.made += ACCOUNTS_PER_TRANSACTION
        self.settle(PENDING_MAX)

    def settle(self, pending_max: int = 0) -> None:
        """Wait until at most `pending_max` transactions are unmined."""
        while len(self._open) > pending_max:
            receipt = self._sender.receipt(self._open.pop(0))
            assert receipt["status"] == "0x1", "the accounts are made"


@contextmanager
def _observer(cluster: BenchmarkNetwork, folder: Path) -> Iterator[int]:
    """Run an observer node and yield its metrics port."""
    port = find_ports(10, range(3))
    layout = Layout(cluster.folder)
    peer = f"127.0.0.1:{cluster.options.p2p_port}:{layout.peer_id(0).read_text().strip()}"
    command = [
        sys.executable,
        "-m",
        "shardnet",
        "node",
        "--genesis",
        str(layout.genesis),
        "--peer",
        peer,
        "--data-dir",
        str(folder),
        "--rpc-port",
        str(port),
        "--p2p-port",
        str(port + 1),
        "--metrics-port",
        str(port + 2),
    ]
    environment = os.environ | {"SHARDNET_KEEP": "1w", "SHARDNET_REPLAY_BLOCKS_MAX": "1"}  # A node that keeps everything replays.
    process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, env=environment)
    try:
        yield port + 2
    finally:
        process.terminate()
        process.wait()


def _is_ready(port: int) -> bool:
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://127.0.0.1:{port}/ready", timeout=5) as response:
            return bool(response.status == 200)
    except OSError:
        return False
