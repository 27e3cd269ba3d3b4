"""Collects the notifications of a WebSocket connection throughout the story."""

from __future__ import annotations

import contextlib
import json
from collections import defaultdict
from collections.abc import Iterator
from typing import Any

from websockets.sync.client import connect

from tests.released.devnet import Network
from tests.waiting import HANG_TIMEOUT_SECONDS

SUBSCRIPTIONS: dict[str, tuple[str, tuple[Any, ...]]] = {
    "newHeads": ("eth_subscribe", ("newHeads",)),
    "logs": ("eth_subscribe", ("logs", {"topics": []})),
    "newPendingTransactions": ("eth_subscribe", ("newPendingTransactions",)),
    "newPendingTransactions with transactions": ("eth_subscribe", ("newPendingTransactions", True)),
    "finalized": ("shard_subscribe", ("finalized", {"shard": "0x1"})),
    "receipts": ("shard_subscribe", ("receipts", {"source": "0x0"})),
}
EVENTS = ("sent", "crosslinked", "received", "delivered")
"""The events of a message. Each has its own fields."""


class Listener:
    """The notifications that each subscription received."""

    def __init__(self, connection: Any) -> None:
        self._connection = connection
        self._names: dict[str, str] = {}
        self.told: dict[str, list[Any]] = defaultdict(list)
        for name, (method, params) in SUBSCRIPTIONS.items():
            connection.send(json.dumps({"jsonrpc": "2.0", "id": name, "method": method, "params": params}))

    def collect(self) -> dict[str, list[Any]]:
        """Return examples of every kind of notification."""
        wanted = {*SUBSCRIPTIONS, *(f"receipts {event}" for event in EVENTS)} - {"receipts"}
        while wanted - self.told.keys():
            message = json.loads(self._connection.recv(timeout=HANG_TIMEOUT_SECONDS))
            if "id" in message:
                self._names[message["result"]] = message["id"]
                continue
            name, result = self._names[message["params"]["subscription"]], message["params"]["result"]
            example = {"method": message["method"], "notified": result}
            self.told[f"{name} {result['event']}" if name == "receipts" else name].append(example)
        return self.told


@contextlib.contextmanager
def listening(network: Network) -> Iterator[Listener]:
    """Yield a connection that is subscribed to everything."""
    url = f"ws://127.0.0.1:{network.rpc_port}/shard/0"
    with connect(url, max_queue=None, ping_interval=None, open_timeout=HANG_TIMEOUT_SECONDS) as connection:
        yield Listener(connection)
