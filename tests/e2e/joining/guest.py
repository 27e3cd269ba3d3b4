"""A node that joins a live network with its genesis file and one peer address, and load for that network."""

from __future__ import annotations

import os
import subprocess
import sys
import threading
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shardnet.client.rpc import CallRefused, Client, Unreachable
from shardnet.cluster.processes import last_lines, stop_nodes
from tests.e2e.accounts import known_account, new_account, sign
from tests.e2e.harness import ROOT, SHARDS, NodeCluster
from tests.e2e.watching import Watched, require_running, unwatch, watch
from tests.ports import reserve_port, reserve_ports
from tests.waiting import HANG_TIMEOUT_SECONDS

SENDERS = range(2, 5)
PAUSE_SECONDS = 0.4


class Guest:
    """An observer's process, which can be restarted on the same folder after `kill`."""

    def __init__(self, cluster: NodeCluster, folder: Path, shards: str | None = None, **settings: object) -> None:
        self.folder, self._environment = folder, {f"SHARDNET_{name.upper()}": str(value) for name, value in settings.items()}
        self._cluster, self._shards = cluster, shards
        self.rpc_port = reserve_ports(range(cluster.options.shards))
        self.p2p_port = reserve_port()
        self.metrics_port = reserve_port()
        self.program = ["-m", "shardnet"]
        self.peer = cluster.layout.peer_address(cluster.options, 0)
        self.process: subprocess.Popen[bytes] | None = None

    def start(self) -> None:
        command = [
            sys.executable,
            "-P",
            *self.program,
            "node",
            "--genesis",
            str(self._cluster.layout.genesis),
            "--peer",
            self.peer,
            "--data-dir",
            str(self.folder),
            "--rpc-port",
            str(self.rpc_port),
            "--p2p-port",
            str(self.p2p_port),
            "--metrics-port",
            str(self.metrics_port),
        ]
        if self._shards is not None:
            command += ["--shards", self._shards]
        with self.log.open("ab") as output:
            self.process = subprocess.Popen(
                command,
                cwd=ROOT,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=subprocess.STDOUT,
                start_new_session=True,
                env=os.environ | self._environment,
            )
        watch(self._watched)

    def _watched(self) -> list[Watched]:
        return [] if self.process is None else [Watched(f"the guest in {self.folder}", self.process, (self.log,))]

    @property
    def log(self) -> Path:
        return self.folder.with_suffix(".log")

    def kill(self) -> None:
        """Kill the process with SIGKILL."""
        assert self.process is not None
        unwatch(self._watched)
        self.process.kill()
        self.process.wait()

    def stop(self) -> None:
        unwatch(self._watched)
        if self.process is not None:
            stop_nodes([self.process])

    def url(self, path: str = "") -> str:
        return f"http://127.0.0.1:{self.rpc_port}{path}"

    @contextmanager
    def client(self, path: str = "") -> Iterator[Client]:
        require_running(self._watched)
        with closing(Client(self.url(path), HANG_TIMEOUT_SECONDS)) as client:
            yield client

    def lines(self) -> str:
        return "\n".join(last_lines(self.log, 20))


@contextmanager
def joining(cluster: NodeCluster, folder: Path, shards: str | None = None, **settings: object) -> Iterator[Guest]:
    guest = Guest(cluster, folder, shards, **settings)
    try:
        guest.start()
        yield guest
    except BaseException:
        print(f"--- observer\n{guest.lines()}")
        raise
    finally:
        guest.stop()


class Load:
    """Transfers on every shard and across them, until `stop`."""

    def __init__(self, cluster: NodeCluster) -> None:
        self._cluster = cluster
        self._stopping = threading.Event()
        self._threads = [threading.Thread(target=self._send, args=(shard,), daemon=True) for shard in range(SHARDS)]
        self.sent = 0

    def _send(self, shard: int) -> None:
        with closing(Client(self._cluster.options.url(shard, shard), HANG_TIMEOUT_SECONDS)) as client:
            self._send_with(client, shard)

    def _send_with(self, client: Client, shard: int) -> None:
        receiver = new_account().address
        nonce = 0
        call = OUTBOX_CONTRACT.encode_call("transfer", (shard + 1) % SHARDS, bytes.fromhex(receiver[2:]))
        while not self._stopping.wait(PAUSE_SECONDS):  # expires: a pause
            raws = []
            for index in SENDERS:
                fields = (
                    {"to": receiver, "value": 1}
                    if (nonce + index) % 3
                    else {"to": "0x" + OUTBOX.hex(), "value": 2, "gas": 300_000, "data": "0x" + call.hex()}
                )
                raws.append(sign(known_account(index), 735_700 + shard, nonce, **fields))
            try:
                client.batch([("eth_sendRawTransaction", (raw,)) for raw in raws])
            except (CallRefused, Unreachable):
                continue
            nonce += 1
            self.sent += len(raws)

    def stop(self) -> None:
        self._stopping.set()
        for thread in self._threads:
            thread.join(HANG_TIMEOUT_SECONDS)

    @classmethod
    @contextmanager
    def on(cls, cluster: NodeCluster) -> Iterator[Load]:
        load = cls(cluster)
        for thread in load._threads:
            thread.start()
        try:
            yield load
        finally:
            load.stop()
