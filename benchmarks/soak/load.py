"""The soak's steady load: transfers, cross-shard messages, contract storage, reads and subscriptions.

The accounts and storage slots are fixed sets, so the state has a constant size and only the history grows.
"""

from __future__ import annotations

import threading
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from random import Random

import coincurve
import trio
from trio_websocket import ConnectionClosed, HandshakeError

from benchmarks.cluster import CHAIN_ID_BASE, BenchmarkNetwork
from benchmarks.connection import ConnectionFailed, subscription
from benchmarks.load.signing import sign
from primitives.dev_accounts import TEST_ACCOUNTS
from primitives.errors import UserError
from primitives.hashing import keccak256
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shard.transactions.rlp import creation_address
from shardnet.client.rpc import Client, ShardClient

RECEIVERS = 256
SLOTS = 256
GAS = 200_000
STORE_CODE = bytes.fromhex("600e80600b6000396000f3602035600035553360206000a100")
"""Creation code of a contract that stores the second word of its call data under the first, and emits a log."""
NOTIFICATIONS_PER_CONNECTION = 500
"""A subscriber reconnects after this many notifications, as clients come and go."""
RECONNECT_SECONDS = 1.0
_DEPLOYER, *_SENDERS = TEST_ACCOUNTS
STORE = creation_address(bytes.fromhex(_DEPLOYER.address[2:]), 0)


class Load:
    """Sends transactions and reads. A failed request is counted and not repeated, because a busy or rotating node may refuse it."""

    def __init__(self, shards: int) -> None:
        self._shards = shards
        self._random = Random(0)
        self._keys = {account.address: coincurve.PrivateKey(bytes.fromhex(account.key[2:])) for account in TEST_ACCOUNTS}
        self._steps = 0
        self.failures = 0
        self._last: dict[int, str] = {}
        """Hash of the newest transaction of each shard."""

    def step(self, client: Client, transactions: int) -> None:
        """Send `transactions` transactions to every shard, each followed by reads. Senders take turns."""
        sender = _SENDERS[self._steps % len(_SENDERS)].address
        self._steps += 1
        for shard in range(self._shards):
            try:
                self._send(ShardClient(client, shard), shard, sender, transactions)
            except UserError:
                self.failures += 1

    def _send(self, rpc: ShardClient, shard: int, sender: str, count: int) -> None:
        nonce, code, number = rpc.batch(
            [("eth_getTransactionCount", [sender, "pending"]), ("eth_getCode", ["0x" + STORE.hex(), "latest"]), ("eth_blockNumber", [])]
        )
        if code == "0x":
            rpc.call("eth_sendRawTransaction", self._sign(_DEPLOYER.address, shard, 0, b"", 0, STORE_CODE))
            return
        raws = [self._sign(sender, shard, int(nonce, 16) + place, *self._next_call(shard)) for place in range(count)]
        hashes = rpc.batch([("eth_sendRawTransaction", [raw]) for raw in raws])
        before = self._last.get(shard)
        self._last[shard] = hashes[-1]
        if before is not None:
            rpc.batch(_reads(sender, before, int(number, 16)))

    def _next_call(self, shard: int) -> tuple[bytes, int, bytes]:
        """Return the receiver, value and call data of a transfer, a transfer to the next shard, or a storage write."""
        receiver = keccak256(bytes([self._random.randrange(RECEIVERS)]))[:20]
        match self._random.randrange(3):
            case 0:
                return receiver, 1, b""
            case 1:
                return OUTBOX, 1, OUTBOX_CONTRACT.encode_call("transfer", (shard + 1) % self._shards, receiver)
            case _:
                return STORE, 0, self._random.randrange(SLOTS).to_bytes(32) + self._random.randbytes(32)

    def _sign(self, sender: str, shard: int, nonce: int, to: bytes, value: int, data: bytes) -> str:
        return (
            "0x" + sign(key=self._keys[sender], chain_id=CHAIN_ID_BASE + shard, nonce=nonce, gas=GAS, to=to, value=value, data=data).hex()
        )

    def count_mined(self, client: Client) -> int:
        """Return the number of this load's transactions in the blocks of all shards."""
        calls = [("eth_getTransactionCount", [account.address, "latest"]) for account in _SENDERS]
        return sum(int(nonce, 16) for shard in range(self._shards) for nonce in ShardClient(client, shard).batch(calls))


def _reads(sender: str, transaction: str, number: int) -> Sequence[tuple[str, list[object]]]:
    store = "0x" + STORE.hex()
    return [
        ("eth_getBalance", [sender, "latest"]),
        ("eth_getBlockByNumber", ["latest", True]),
        ("eth_call", [{"to": store, "data": transaction + transaction[2:]}, "latest"]),
        ("eth_getLogs", [{"address": store, "fromBlock": hex(max(0, number - 4))}]),
        ("eth_getTransactionReceipt", [transaction]),
    ]


class Subscriptions:
    """Follows the heads of shard 0 and the logs of shard 1 on node 0, over WebSocket, in a thread."""

    def __init__(self, cluster: BenchmarkNetwork) -> None:
        self._cluster = cluster
        self._stop = threading.Event()
        self.notifications = 0

    @contextmanager
    def running(self) -> Iterator[None]:
        """Subscribe for the duration of the block."""
        thread = threading.Thread(target=trio.run, args=(self._run,), daemon=True)
        thread.start()
        try:
            yield
        finally:
            self._stop.set()
            thread.join()

    async def _run(self) -> None:
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._follow, self._cluster.url(0, 0), "newHeads")
            nursery.start_soon(self._follow, self._cluster.url(0, 1), "logs", {})
            await trio.to_thread.run_sync(self._stop.wait)
            nursery.cancel_scope.cancel()

    async def _follow(self, url: str, *topic: object) -> None:
        while True:
            # A busy node may refuse the handshake or the subscription.
            with suppress(HandshakeError, ConnectionClosed, ConnectionFailed):
                async with subscription(url, *topic) as connection:
                    for _ in range(NOTIFICATIONS_PER_CONNECTION):
                        await connection.get_message()
                        self.notifications += 1
            await trio.sleep(RECONNECT_SECONDS)
