"""The network that benchmarks measure: `shardnet up --detach` with its own ports and folder."""

from __future__ import annotations

import http.client
import os
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import closing, contextmanager
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import Any

import psutil
from prometheus_client.parser import text_string_to_metric_families
from prometheus_client.samples import Sample

from node.executors.process_table import family_of, scan_processes
from primitives.dev_accounts import TEST_ACCOUNTS
from primitives.errors import UserError
from shardnet.client.rpc import Client, ShardClient
from shardnet.client.sender import TIP_WEI, Fees, TransactionSender, load_account, poll
from shardnet.cluster.layout import RPC_PORTS_PER_NODE, Layout, Options, flag

COMMAND = (sys.executable, "-P", "-m", "shardnet")
POLL_SECONDS = 0.02
WAIT_TIMEOUT_SECONDS = 60.0
CHAIN_ID_BASE = 735_700
PORTS = 10_000, 32_000
"""Range of ports for benchmark networks. It lies below the system's ephemeral ports."""
METRICS_OFFSET = 50
"""Distance from the first P2P port to the first metrics port."""


def _is_free(port: int) -> bool:
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind(("127.0.0.1", port))
        except OSError:
            return False
    return True


def find_ports(count: int, offsets: Iterable[int] = (0,)) -> int:
    """Return the first port of a range of `count` ports in which the ports at `offsets` are free."""
    wanted = tuple(offsets)
    bases = list(range(*PORTS, count))
    first = os.getpid() % len(bases)  # benchmarks that start at the same time try different ports
    for base in bases[first:] + bases[:first]:
        if all(_is_free(base + offset) for offset in wanted):
            return base
    raise UserError(f"no free ports between {PORTS[0]} and {PORTS[1]}: stop a network that you no longer need")


@dataclass(frozen=True, slots=True)
class BenchmarkNetwork:
    """A local network for benchmarks."""

    folder: Path
    options: Options
    command: tuple[str, ...] = COMMAND
    """The command line that runs `shardnet`."""

    @classmethod
    def make(cls, folder: Path, options: Options, command: tuple[str, ...] = COMMAND) -> BenchmarkNetwork:
        """Choose free ports for a network in `folder`, without starting it."""

        def placed(base: int) -> Options:
            p2p_port = base + RPC_PORTS_PER_NODE * options.nodes
            return replace(options, rpc_port=base, p2p_port=p2p_port, metrics_port=p2p_port + METRICS_OFFSET)

        offsets = [port for node in options.here for port, _ in placed(0).ports_of(node)]
        return cls(folder / "network", placed(find_ports(RPC_PORTS_PER_NODE * (options.nodes + 1), offsets)), command)

    @property
    def nodes(self) -> int:
        return self.options.nodes

    @property
    def shards(self) -> int:
        return self.options.shards

    def url(self, node: int, shard: int) -> str:
        """Return the JSON-RPC URL of a shard on a node."""
        return self.options.url(node, shard)

    def run(self, *arguments: str) -> float:
        """Run a command on the network's folder and return the seconds that it took. Raise `UserError` if it fails."""
        command = [*self.command, *arguments, "--data-dir", str(self.folder)]
        # Benchmarks sign with the public test accounts.
        environment = {name: value for name, value in os.environ.items() if name != "SHARDNET_MNEMONIC"}
        began = time.monotonic()
        ended = subprocess.run(command, capture_output=True, text=True, check=False, timeout=240, env=environment)
        if ended.returncode:
            lines = ended.stderr.strip().splitlines() or [f"shardnet {arguments[0]} ended with code {ended.returncode}"]
            raise UserError(lines[-1].removeprefix("error: "))
        return time.monotonic() - began

    def up(self, *flags: str) -> float:
        """Start the network with any further `flags`, and return the seconds it took to become ready."""
        options = replace(self.options, was_committees_auto=False)  # No flag sets this field of a stored network.
        changed = {name: value for name, value in asdict(options).items() if value != getattr(Options(), name)}
        return self.run(
            "up",
            "--detach",
            *flags,
            *(f"{flag(name)}={value / 1000 if name.endswith('_ms') else value}" for name, value in changed.items()),
        )

    def down(self) -> None:
        """Stop the network, if it was ever created."""
        if Layout(self.folder).network.exists():
            self.run("down")

    def process_ids(self) -> list[int]:
        """Return the ids of the network's supervisor, node and executor processes."""
        roots = [process for process, words in scan_processes(psutil.Process.cmdline) if str(self.folder) in " ".join(words)]
        return sorted({process.pid for root in roots for process in family_of(root.pid)})

    def samples(self, node: int, prefix: str = "") -> list[Sample]:
        """Return the samples of a node's metrics whose names start with `prefix`."""
        with closing(http.client.HTTPConnection("127.0.0.1", self.options.metrics_port + node, timeout=30)) as connection:
            connection.request("GET", "/metrics")
            lines = connection.getresponse().read().decode().splitlines()
        families = text_string_to_metric_families("\n".join(line for line in lines if line.startswith(prefix)))
        return [sample for family in families for sample in family.samples]

    def metrics(self, node: int) -> dict[tuple[str, str], float]:
        """Return a node's metrics, keyed by (name, label). The label is the shard, outcome or limit, else "". Equal keys are summed."""
        found: dict[tuple[str, str], float] = {}
        for sample in self.samples(node):
            key = sample.name, next((sample.labels[name] for name in ("shard", "outcome", "limit") if name in sample.labels), "")
            found[key] = found.get(key, 0.0) + sample.value
        return found

    def ran_natively(self) -> bool | None:
        """Return whether all nodes have run all contracts as native code so far. Return None for a release without native code."""
        samples = [sample for node in range(self.nodes) for sample in self.metrics(node).items()]
        unavailable = [value for (name, _), value in samples if name == "shardnet_native_code_unavailable"]
        reruns = [value for key, value in samples if key == ("shardnet_limit_hits_total", "native_arena_bytes_max")]
        is_fast = os.environ.get("SHARDNET_ENGINE", "fast") == "fast"
        return is_fast and not any(unavailable + reruns) if unavailable else None

    def rpc(self, shard: int, node: int = 0) -> ShardClient:
        """Return a JSON-RPC client for one shard on one node."""
        return ShardClient(Client(self.url(node, shard), 30))


@contextmanager
def temporary_cluster(options: Options, command: tuple[str, ...] = COMMAND) -> Iterator[BenchmarkNetwork]:
    """Yield a network in a temporary folder, not yet started. Stop it afterwards, because its processes are not our children."""
    with tempfile.TemporaryDirectory(prefix="shardnet-bench-") as folder:
        cluster = BenchmarkNetwork.make(Path(folder), options, command)
        try:
            yield cluster
        finally:
            cluster.down()


@contextmanager
def running_cluster(options: Options, command: tuple[str, ...] = COMMAND, flags: Iterable[str] = ()) -> Iterator[BenchmarkNetwork]:
    """Run a fresh network for the duration of the block. Raise `UserError` if it does not start."""
    with temporary_cluster(options, command) as cluster:
        cluster.up(*flags)
        yield cluster


def wait_until(condition: Callable[[], Any], timeout: float = WAIT_TIMEOUT_SECONDS) -> float:
    """Poll until `condition` returns a true value, and return the `time.monotonic()` at which it did."""
    poll(lambda: condition() or None, time.monotonic() + timeout, lambda: AssertionError(f"timed out after {timeout} s"), POLL_SECONDS)
    return time.monotonic()


class AccountSigner:
    """Signs and sends transactions of a test account on one shard, and counts its nonce locally."""

    def __init__(self, rpc: ShardClient, shard: int, account: int) -> None:
        self.rpc = rpc
        self.shard = shard
        self._account = load_account(TEST_ACCOUNTS[account].key)
        self._sender = TransactionSender(rpc, CHAIN_ID_BASE + shard)
        self._nonce = int(rpc.call("eth_getTransactionCount", TEST_ACCOUNTS[account].address, "pending"), 16)

    def sign(self, to: bytes, value: int, data: bytes = b"", gas: int = 21_000) -> str:
        """Return the account's next transaction, signed and hex-encoded."""
        self._nonce += 1
        return self._sender.sign(
            account=self._account, nonce=self._nonce - 1, to=to, value=value, data=data, gas=gas, fees=Fees(10**11, TIP_WEI)
        )

    def send(self, raw: str) -> str:
        """Send a signed transaction and return its hash."""
        return str(self.rpc.call("eth_sendRawTransaction", raw))

    def receipt(self, name: str, timeout: float = WAIT_TIMEOUT_SECONDS) -> Any:
        """Wait until the transaction with this hash is mined, and return its receipt."""
        late = AssertionError(f"{name} is in no block after {timeout} s")
        return poll(lambda: self.rpc.call("eth_getTransactionReceipt", name), time.monotonic() + timeout, lambda: late, POLL_SECONDS)

    def mine(self, raw: str, timeout: float = WAIT_TIMEOUT_SECONDS) -> Any:
        """Send a signed transaction, and return its receipt. It must succeed."""
        receipt = self.receipt(self.send(raw), timeout)
        assert receipt["status"] == "0x1", receipt
        return receipt

    def time_transfer(self, to: bytes) -> tuple[float, float]:
        """Send a transfer. Return the seconds until it is mined, and the seconds from then until it is finalized."""
        started = time.monotonic()
        number = int(self.mine(self.sign(to, 1))["blockNumber"], 16)
        mined = time.monotonic()
        finalized = wait_until(lambda: int(self.rpc.call("eth_getBlockByNumber", "finalized", False)["number"], 16) >= number)
        return mined - started, finalized - mined
