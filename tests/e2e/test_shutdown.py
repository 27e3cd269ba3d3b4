"""A network stopped under load exits cleanly within ten seconds, and keeps all final blocks."""

import json
import signal
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, closing, contextmanager, suppress
from pathlib import Path

import psutil
import pytest
from websockets.exceptions import ConnectionClosed
from websockets.sync.client import connect

from node.executors.process import COMMAND
from node.monitoring.logs import rotated
from shard.contracts import OUTBOX as OUTBOX_ADDRESS
from shard.contracts import OUTBOX_CONTRACT
from shardnet.client.rpc import CallRefused, Client, Unreachable
from shardnet.cluster.generation.files import write_network
from shardnet.cluster.layout import Layout, Options
from shardnet.cluster.status import StatusPoller
from tests.e2e.accounts import SLOW_LOOP_INIT, known_account, new_account, next_nonce, sign
from tests.e2e.background import Background, background
from tests.e2e.harness import ROOT, command_line, make_options, wait_for
from tests.waiting import HANG_TIMEOUT_SECONDS

STOP_SECONDS_MAX = 10.0
CALLS = 8
OUTBOX = "0x" + OUTBOX_ADDRESS.hex()
Final = dict[int, tuple[int, str]]
"""Height and hash by shard."""


def up_arguments(folder: Path, options: Options) -> list[str]:
    words = {
        "nodes": options.nodes,
        "shards": options.shards,
        "rpc-port": options.rpc_port,
        "p2p-port": options.p2p_port,
        "metrics-port": options.metrics_port,
        "block-time": options.block_time_ms / 1000,
        "idle-block-time": 1,
        "data-dir": folder,
    }
    options_given = [f"--{name}={value}" for name, value in words.items()]
    return [sys.executable, "-P", "-m", "shardnet", "up", "--json", "--log-format=json", *options_given]


class Load:
    """Transfers, cross-shard messages, endless calls and a subscription, which run until the node stops responding."""

    def __init__(self, options: Options) -> None:
        self._options = options
        self._stop = threading.Event()
        self.sent, self.called, self.heard = [0, 0], 0, 0
        works: list[Callable[[], None]] = [
            lambda: self._send(0, self._transfer),
            lambda: self._send(1, self._crossing),
            self._deploy,
            self._subscribe,
        ]
        self._threads = [threading.Thread(target=self._guarded, args=(work,)) for work in works]

    def __enter__(self) -> "Load":
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, *error: object) -> None:
        self._stop.set()
        for thread in self._threads:
            thread.join()

    def _guarded(self, work: Callable[[], None]) -> None:
        try:
            work()
        except (Unreachable, CallRefused):
            self._stop.wait()

    def _send(self, shard: int, make: Callable[[int, int], str]) -> None:
        with closing(Client(self._options.url(0, shard))) as client:
            first = next_nonce(client, known_account(shard))
            while not self._stop.is_set():
                client.call("eth_sendRawTransaction", make(shard, first + self.sent[shard]))
                self.sent[shard] += 1

    @staticmethod
    def _transfer(shard: int, nonce: int) -> str:
        return sign(known_account(shard), 735_700 + shard, nonce, to=new_account().address, value=1)

    @staticmethod
    def _crossing(shard: int, nonce: int) -> str:
        data = "0x" + OUTBOX_CONTRACT.encode_call("transfer", 1 - shard, known_account(shard).address).hex()
        return sign(known_account(shard), 735_700 + shard, nonce, to=OUTBOX, value=10**9, data=data, gas=300_000)

    def _deploy(self) -> None:
        """Deploy a looping contract, then keep calling it until each call's deadline."""
        account = known_account(2)
        with closing(Client(self._options.url(0, 0))) as client:
            sent = client.call(
                "eth_sendRawTransaction", sign(account, 735_700, next_nonce(client, account), data=SLOW_LOOP_INIT, gas=200_000)
            )
            receipt = wait_for("contract", lambda: client.call("eth_getTransactionReceipt", sent))
        threads = [threading.Thread(target=self._guarded, args=(lambda: self._call(receipt["contractAddress"]),)) for _ in range(CALLS)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()

    def _subscribe(self) -> None:
        url = self._options.url(0, 0).replace("http", "ws")
        try:
            with connect(url) as socket:
                socket.send(json.dumps({"jsonrpc": "2.0", "id": 1, "method": "eth_subscribe", "params": ["newHeads"]}))
                for _ in socket:
                    self.heard += 1
        except (ConnectionClosed, OSError):
            self._stop.wait()

    def is_full(self) -> bool:
        """Return whether every kind of load is running."""
        return min(self.sent) >= 20 and self.called >= CALLS and self.heard >= 2

    def _call(self, contract: str) -> None:
        with closing(Client(self._options.url(0, 0))) as client:
            while not self._stop.is_set():
                self.called += 1
                with suppress(CallRefused):
                    client.call("eth_call", {"to": contract, "gas": hex(30_000_000)}, "latest")


@contextmanager
def started(name: str, command: list[str]) -> Iterator[Background]:
    """Run a command during a `with` block. Kill it and its children afterwards, if it is still running."""
    with background(name, command, cwd=ROOT) as running:
        try:
            yield running
        finally:
            if running.process.poll() is None:
                for child in psutil.Process(running.process.pid).children(recursive=True):
                    with suppress(psutil.NoSuchProcess):
                        child.kill()
                running.stop(signal.SIGKILL)


@contextmanager
def network_up(folder: Path, options: Options) -> Iterator[Background]:
    """Run `shardnet up`, and yield it once the network is ready."""
    with started("shardnet up", up_arguments(folder, options)) as up:
        assert up.next_event()["event"] == "ready"
        yield up


def single_node(layout: Layout) -> AbstractContextManager[Background]:
    return started("the node", command_line("node", "--config", str(layout.config(0)), "--log-format", "json"))


def final_blocks(options: Options) -> Final:
    found = {}
    for shard in range(options.shards):
        with closing(Client(options.url(0, shard))) as client:
            block = client.call("eth_getBlockByNumber", "finalized", False)
        found[shard] = (int(block["number"], 16), block["hash"])
    return found


def stop_and_time(command: Background, number: signal.Signals) -> None:
    """Send a signal, and assert that the whole process tree exits in time with code 0."""
    command.expect_exit()
    process = command.process
    everybody = psutil.Process(process.pid).children(recursive=True)
    assert len(everybody) >= 2
    began = time.monotonic()
    process.send_signal(number)
    code = process.wait(HANG_TIMEOUT_SECONDS)
    _, alive = psutil.wait_procs(everybody, timeout=max(0.0, STOP_SECONDS_MAX - (time.monotonic() - began)))
    assert (code, alive) == (0, [])
    assert time.monotonic() - began <= STOP_SECONDS_MAX


def require_quiet_logs(layout: Layout, nodes: int) -> None:
    for node in range(nodes):
        assert layout.output(node).read_text() == ""
        require_quiet("".join(path.read_text() for path in (*reversed(rotated(layout.log(node))), layout.log(node))))


def require_quiet(log: str) -> None:
    events = [json.loads(line) for line in log.splitlines()]
    assert [event for event in events if event["level"] not in ("info", "warning") or "exception" in event] == []
    assert events[-1]["event"] == "stopped"


@pytest.mark.real_time
def test_up_command_stops_cleanly_under_load_and_loses_no_finalized_blocks(tmp_path: Path) -> None:
    options, folder = make_options(nodes=2), tmp_path / "network"
    with network_up(folder, options) as up:
        with Load(options) as load:
            wait_for("load", load.is_full)
            before = final_blocks(options)
            stop_and_time(up, signal.SIGINT)
        told = up.unread_events()
    assert not [event for event in told if "force" in event.get("message", "")], told
    require_quiet_logs(Layout(folder), options.nodes)
    with network_up(folder, options) as again:
        for shard, (height, block_hash) in before.items():
            with closing(Client(options.url(1, shard))) as client:
                assert client.call("eth_getBlockByNumber", hex(height), False)["hash"] == block_hash
            wait_for("growth", lambda shard=shard, height=height: final_blocks(options)[shard][0] > height)
        stop_and_time(again, signal.SIGTERM)


def is_ready(watcher: StatusPoller) -> bool:
    status = watcher.poll(0)
    return status is not None and status.is_ready


@pytest.mark.real_time
def test_single_node_stops_cleanly_under_load(tmp_path: Path) -> None:
    options, layout = make_options(nodes=1), Layout(tmp_path / "network")
    write_network(layout.folder, options)
    with single_node(layout) as node:
        with closing(StatusPoller(options)) as watcher:
            wait_for("readiness", lambda: is_ready(watcher))
        with Load(options) as load:
            wait_for("load", load.is_full)
            stop_and_time(node, signal.SIGTERM)
        require_quiet(node.stderr.read_text())


def count_executors(pid: int) -> int:
    """Count a node's executors. While it imports, a node has other children too, such as `ldconfig`."""
    count = 0
    for child in psutil.Process(pid).children():
        with suppress(psutil.Error):
            count += COMMAND[-1] in child.cmdline()
    return count


def test_node_stopped_during_startup_exits_cleanly(tmp_path: Path) -> None:
    layout = Layout(tmp_path / "network")
    write_network(layout.folder, make_options(nodes=1))
    with single_node(layout) as node:
        wait_for("executors", lambda: count_executors(node.process.pid) >= 2)
        assert node.stop() == 0
        require_quiet(node.stderr.read_text())
