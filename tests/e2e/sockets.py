"""A WebSocket client for real nodes, and checks of the subscriptions and filters that every node offers for every shard."""

import json
from collections.abc import Callable
from typing import Any

from eth_account.signers.local import LocalAccount
from websockets.sync.client import ClientConnection, connect

from shardnet.client.rpc import Client
from tests.e2e.accounts import KEEPER_INIT, LOG_TOPIC, known_account, next_nonce, sign
from tests.e2e.harness import wait_for
from tests.waiting import HANG_TIMEOUT_SECONDS

CHAIN_ID = 735_700
SENDER = 7
WORD = "0x" + (0xFACADE).to_bytes(32, "big").hex()


def open_websocket(url: str) -> ClientConnection:
    """Connect to a node's HTTP address. The queue is unbounded, so that pings are answered while the test reads nothing."""
    return connect(url.replace("http://", "ws://"), max_queue=None, ping_interval=None, open_timeout=HANG_TIMEOUT_SECONDS)


class Socket:
    """A connection that stores its notifications by subscription id."""

    def __init__(self, connection: ClientConnection) -> None:
        self.connection = connection
        self.notified: dict[str, list[Any]] = {}

    def call(self, method: str, *params: Any) -> Any:
        self.connection.send(json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": params}))
        while True:
            message = self._receive()
            if message is not None:
                assert "error" not in message, message
                return message["result"]

    def wait(self, id: str, accept: Callable[[Any], bool]) -> Any:
        """Return the subscription's first notification that `accept` matches, and discard earlier ones."""
        while True:
            for i, result in enumerate(self.notified.get(id, [])):
                if accept(result):
                    del self.notified[id][: i + 1]
                    return result
            assert self._receive() is None

    def _receive(self) -> Any:
        """Receive one message. Return it if it is a response, or store it and return None if it is a notification."""
        message = json.loads(self.connection.recv(timeout=HANG_TIMEOUT_SECONDS))
        if "id" in message:
            return message
        self.notified.setdefault(message["params"]["subscription"], []).append(message["params"]["result"])
        return None


def submit(client: Client, account: LocalAccount, shard: int = 0, **fields: Any) -> str:
    raw = sign(account, CHAIN_ID + shard, next_nonce(client, account), **fields)
    return str(client.call("eth_sendRawTransaction", raw))


def receipt_of(client: Client, hash: str) -> dict[str, Any]:
    receipt: dict[str, Any] = wait_for("receipt", lambda: client.call("eth_getTransactionReceipt", hash))
    return receipt


def check_notifications(url: str, client: Client, other: Client, shard: int = 0) -> None:
    """Check a shard's head, log and pool notifications at the node of `url` and `client`. `other` is a client of another node."""
    sender = known_account(SENDER)
    creation = submit(client, sender, shard, data=KEEPER_INIT, gas=200_000)
    keeper = receipt_of(client, creation)["contractAddress"]
    receipt_of(other, creation)
    with open_websocket(url) as connection:
        it = Socket(connection)
        heads = it.call("eth_subscribe", "newHeads")
        logs = it.call("eth_subscribe", "logs", {"address": keeper, "topics": ["0x" + LOG_TOPIC.to_bytes(32, "big").hex()]})
        hashes = it.call("eth_subscribe", "newPendingTransactions")
        whole = it.call("eth_subscribe", "newPendingTransactions", True)
        # Sent to another node, so it reaches this pool by gossip. The nonce gap keeps it from being mined before it arrives.
        raw = sign(sender, CHAIN_ID + shard, next_nonce(other, sender) + 1, to=keeper, data=WORD, gas=100_000)
        hash = other.call("eth_sendRawTransaction", raw)
        assert it.wait(hashes, lambda pooled: pooled == hash)
        assert it.wait(whole, lambda pooled: pooled["hash"] == hash)["input"] == WORD
        submit(other, sender, shard, to=sender.address)
        log = it.wait(logs, lambda found: True)
        assert log["transactionHash"] == hash
        head = it.wait(heads, lambda found: found["hash"] == log["blockHash"])
        block = client.call("eth_getBlockByHash", head["hash"], False)
        assert head.items() <= block.items()
        assert client.call("eth_getLogs", {"blockHash": head["hash"]}) == [log]
        following = it.wait(heads, lambda found: True)
        assert int(following["number"], 16) == int(head["number"], 16) + 1, "each head once, in order"
        assert it.call("eth_unsubscribe", heads) is True
        assert it.call("eth_chainId") == hex(CHAIN_ID + shard)


def check_filters(client: Client, shard: int = 0) -> None:
    """Check block, log and pending transaction filters."""
    sender = known_account(SENDER)
    keeper = receipt_of(client, submit(client, sender, shard, data=KEEPER_INIT, gas=200_000))["contractAddress"]
    logs = client.call("eth_newFilter", {"address": keeper})
    blocks, pooled = client.call("eth_newBlockFilter"), client.call("eth_newPendingTransactionFilter")
    hash = submit(client, sender, shard, to=keeper, data=WORD, gas=100_000)
    receipt = receipt_of(client, hash)
    wait_for("pooled transaction", lambda: hash in client.call("eth_getFilterChanges", pooled))  # A peer's pool is seen with a short delay.
    assert receipt["blockHash"] in client.call("eth_getFilterChanges", blocks)
    assert client.call("eth_getFilterChanges", logs) == receipt["logs"]
    assert client.call("eth_getFilterChanges", logs) == []
    assert client.call("eth_uninstallFilter", logs) is True
