"""Sampled committees on real processes: nodes host the shards where they have seats, without any effect on users."""

import itertools
import os
import re
import threading
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from datetime import datetime
from pathlib import Path
from statistics import median

import pytest
from eth_utils import keccak
from websockets.exceptions import ConnectionClosed

from consensus.beacon.seats import SEATS_MIN
from shardnet.client.rpc import Client
from tests.e2e.accounts import known_account, new_account, sign
from tests.e2e.harness import SHARDS, NodeCluster, make_options, running, try_call, wait_for
from tests.e2e.sockets import Socket, open_websocket
from tests.waiting import HANG_TIMEOUT_SECONDS

EPOCHS_MIN = int(os.environ.get("ROTATION_EPOCHS", "2"))
EPOCHS_MAX = EPOCHS_MIN + 20
EPOCH_LENGTH = 8
PAUSE_SECONDS = 0.2
UNSHARED_MAX = 3
"""Newest transfers of a sender that a node may have accepted and not gossiped yet."""


class Sender:
    """Sends transfers on one shard through each node in turn, and retries at another node if one refuses."""

    def __init__(self, cluster: NodeCluster, shard: int) -> None:
        self.shard, self.account, self.receiver = shard, known_account(1 + shard), new_account().address
        self.hashes: list[str] = []
        self._urls = [cluster.options.url(node, shard) for node in range(cluster.options.nodes)]
        self._stopping = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)

    def _run(self) -> None:
        with ExitStack() as stack:
            self._send(itertools.cycle([stack.enter_context(closing(Client(url))) for url in self._urls]))

    def _send(self, turns: Iterator[Client]) -> None:
        while not self._stopping.wait(PAUSE_SECONDS):  # expires: a pause
            raw = self._signed(len(self.hashes))
            name = "0x" + keccak(hexstr=raw).hex()
            # A node may have accepted the transaction and exited before it responded.
            while not any(try_call(next(turns), *call) for call in (("eth_sendRawTransaction", raw), ("eth_getTransactionByHash", name))):
                if self._stopping.wait(PAUSE_SECONDS):  # expires: a pause
                    return
            self.hashes.append(name)

    def _signed(self, nonce: int) -> str:
        return sign(self.account, 735_700 + self.shard, nonce, to=self.receiver, value=1)

    def repeat_newest(self, client: Client) -> None:
        """Resend the newest transactions after a `kill -9`. Nothing else is sent twice, so a handover must not lose any."""
        for nonce in range(len(self.hashes))[-UNSHARED_MAX:]:
            try_call(client, "eth_sendRawTransaction", self._signed(nonce))

    @contextmanager
    def sending(self) -> Iterator[None]:
        self._thread.start()
        try:
            yield
        finally:
            self._stopping.set()
            self._thread.join(HANG_TIMEOUT_SECONDS)


class Listener:
    """Subscribes to one shard's blocks at one node, until that node exits."""

    def __init__(self, cluster: NodeCluster, node: int, shard: int) -> None:
        self.node, self.heights = node, list[int]()
        self._url = cluster.options.url(node, shard)
        self._stopping = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()

    def _run(self) -> None:
        with open_websocket(self._url) as connection, suppress(ConnectionClosed):
            socket = Socket(connection)
            id = socket.call("eth_subscribe", "newHeads")
            while not self._stopping.is_set():
                with suppress(TimeoutError):  # shards of a busy machine may pause for longer than a client waits
                    self.heights.append(int(socket.wait(id, lambda head: True)["number"], 16))

    def stop(self) -> list[int]:
        """Stop after the next block, and return the heights received."""
        self._stopping.set()
        self._thread.join(HANG_TIMEOUT_SECONDS)
        return self.heights


def shards_of(cluster: NodeCluster, node: int) -> set[int]:
    """Return the shards for which a node has a database."""
    return {int(folder.name[6:]) for folder in cluster.layout.node(node).glob("shard-*")}


def moved(cluster: NodeCluster) -> int | None:
    """Return a node that has started hosting one shard and stopped hosting another, or None."""
    logs = {node: cluster.layout.log(node).read_text().split() for node in range(cluster.options.nodes)}
    return next((node for node, words in logs.items() if "shard_taken_up" in words and "shard_given_up" in words), None)


def pauses(cluster: NodeCluster, shard: int) -> list[float]:
    """Return the seconds between a shard's final blocks, as logged by node 0."""
    found = re.findall(rf"^(\S+)Z info +block_final chain={shard} ", cluster.layout.log(0).read_text(), re.MULTILINE)
    times = [datetime.fromisoformat(time) for time in found]
    return [(after - before).total_seconds() for before, after in itertools.pairwise(times)]


@pytest.mark.release
@pytest.mark.timeout(60 * EPOCHS_MAX)
def test_nodes_follow_their_committee_seats_to_other_shards_and_lose_no_transaction(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("SHARDNET_REPLAY_BLOCKS_MAX", str(EPOCH_LENGTH))
    options = make_options(
        nodes=SHARDS * SEATS_MIN, committees="sampled", epoch_length=EPOCH_LENGTH, block_time_ms=1000, idle_block_time_ms=1000
    )
    with running(tmp_path / "network", options) as cluster:
        senders = [Sender(cluster, shard) for shard in range(SHARDS)]
        beacon = cluster.client(0, 0)

        def mover() -> int | None:
            epoch = int(beacon.call("beacon_getHead")["epoch"], 16)
            assert epoch < EPOCHS_MAX, "no node has moved"
            return moved(cluster) if epoch >= EPOCHS_MIN else None

        listeners = [Listener(cluster, node, shard) for node in range(options.nodes) for shard in range(SHARDS)]
        with senders[0].sending(), senders[1].sending():
            node = wait_for("node that has moved", mover, 60.0 * EPOCHS_MAX)
            wait_for("epoch of blocks at every listener", lambda: all(len(one.heights) > EPOCH_LENGTH for one in listeners))
            wait_for("transfers of both senders", lambda: all(len(sender.hashes) > EPOCH_LENGTH for sender in senders))
            cluster.kill(node)
            for sender in senders:
                sender.repeat_newest(cluster.client(0, sender.shard))
            cluster.start(node)
            cluster.wait_ready(node)
        for listener in listeners:
            heights = listener.stop()
            assert heights == list(range(heights[0], heights[0] + len(heights))), f"node {listener.node} tells each block once, in order"
        for sender in senders:
            client = cluster.client(0, sender.shard)
            for name in sender.hashes:
                receipt = wait_for("receipt", lambda: try_call(client, "eth_getTransactionReceipt", name))  # noqa: B023
                assert receipt["status"] == "0x1"
            assert int(client.call("eth_getBalance", sender.receiver, "latest"), 16) == len(sender.hashes)
            between = pauses(cluster, sender.shard)
            print(f"shard {sender.shard}: {len(sender.hashes)} transfers; {median(between):.2f} s between blocks, up to {max(between):.2f}")
        assert shards_of(cluster, 0) == shards_of(cluster, 1) == set(range(SHARDS)), "the first two nodes keep every shard"
        assert sum(len(shards_of(cluster, node)) for node in range(2, options.nodes)) < SHARDS * (options.nodes - 2)
        assert not re.search(r" (error|critical) ", "".join(cluster.layout.log(node).read_text() for node in range(options.nodes)))
