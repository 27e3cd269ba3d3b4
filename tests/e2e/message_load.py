"""Steady loads of messages between two shards, and the checks that each message arrived once."""

import itertools
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from typing import Any

from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shardnet.client.rpc import CallRefused, Unreachable
from tests.e2e.accounts import known_account, sign
from tests.e2e.harness import SHARDS, NodeCluster, balance, final_blocks, wait_for

RECEIVER = "0x" + "77" * 20
SEND_PAUSE_SECONDS = 0.2
GAS = 1_000_000
"""Enough for a message under every hard fork."""
RELAY = "365f5f37" + "34600c57" + "365fa000" + f"5b5f5f365f3473{OUTBOX.hex()}5af1" + "602f575f5ffd5b00"
"""Code that passes a call with value on to Outbox, and logs the data of any other call, such as a delivery or a callback."""
CALL_FEE = 10**16
CALL_GAS = 100_000


def _submit(cluster: NodeCluster, shard: int, raw: str, first_node: int) -> bool:
    """Offer a transaction to each node in turn. Return whether one has it."""
    nodes = cluster.options.nodes
    for node in range(first_node, first_node + nodes):
        try:
            cluster.client(node % nodes, shard).call("eth_sendRawTransaction", raw)
        except Unreachable:
            continue
        except CallRefused as error:
            # A node that stopped before it responded may have passed the transaction on.
            if "already known" not in error.message and "nonce too low" not in error.message:
                continue
        return True
    return False


def _repeat(cluster: NodeCluster, shard: int, is_over: threading.Event, signed: Callable[[int], str]) -> int:
    """Submit `signed(0)`, `signed(1)` and so on through all nodes, until `is_over` is set. Return the number of transactions."""
    for count in itertools.count():
        if is_over.wait(SEND_PAUSE_SECONDS):  # expires: it sets the rate of the load
            break
        raw = signed(count)
        wait_for("node that accepts a transaction", lambda: _submit(cluster, shard, raw, count))  # noqa: B023
    return count


def _send(cluster: NodeCluster, shard: int, is_over: threading.Event) -> int:
    """Send 1, 2, 3, ... wei to the other shard until `is_over` is set. Return the number of messages."""
    data = OUTBOX_CONTRACT.encode_call("transfer", 1 - shard, bytes.fromhex(RECEIVER[2:]))

    def signed(nonce: int) -> str:
        return sign(known_account(shard), 735_700 + shard, nonce, to=OUTBOX, value=nonce + 1, gas=GAS, data=data)

    return _repeat(cluster, shard, is_over, signed)


def wait_for_new_messages(cluster: NodeCluster, node: int, since_node: int) -> None:
    """Wait until `node` has more messages on each shard than `since_node` has by now."""
    for shard in range(SHARDS):
        before = balance(cluster.client(since_node, shard), RECEIVER)
        wait_for(f"messages at node {node}", lambda: balance(cluster.client(node, shard), RECEIVER) > before)  # noqa: B023


@contextmanager
def message_load(cluster: NodeCluster) -> Iterator[None]:
    """Send messages from accounts 0 and 1 during a `with` block. Then assert that each arrived once, and that all nodes agree."""
    is_over = threading.Event()
    with ThreadPoolExecutor(SHARDS) as pool:
        senders = [pool.submit(_send, cluster, shard, is_over) for shard in range(SHARDS)]
        try:
            yield
        finally:
            is_over.set()
    for shard in range(SHARDS):
        count, client = senders[1 - shard].result(), cluster.client(0, shard)
        wait_for("all messages", lambda: balance(client, RECEIVER, "finalized") >= count * (count + 1) // 2)  # noqa: B023
        height = int(client.call("eth_blockNumber"), 16)
        blocks = [client.call("eth_getBlockByNumber", hex(number), True) for number in range(height + 1)]
        delivered = [int(each["value"], 16) for block in blocks for each in block["transactions"] if each["to"] == RECEIVER]
        assert delivered == list(range(1, count + 1))
        final = cluster.chains()[shard].finalized.number
        cluster.wait_in_step()
        assert len({tuple(final_blocks(cluster.client(node), 1, final, shard)) for node in range(cluster.options.nodes)}) == 1


def _deploy_relay(cluster: NodeCluster, shard: int) -> str:
    """Deploy `RELAY` with the first transaction of account 2, and return its address."""
    client = cluster.client(0, shard)
    raw = sign(known_account(2), 735_700 + shard, 0, gas=GAS, data=f"0x60{len(RELAY) // 2:02x}8060095f395ff3{RELAY}")
    sent = client.call("eth_sendRawTransaction", raw)
    return str(wait_for("a deployment", lambda: client.call("eth_getTransactionReceipt", sent))["contractAddress"])


@contextmanager
def call_load(cluster: NodeCluster) -> Iterator[None]:
    """Send calls with callbacks from shard 0 to shard 1 during a `with` block. Then assert that each call and callback ran once."""
    caller, callee = (_deploy_relay(cluster, shard) for shard in range(SHARDS))
    account = known_account(2)

    def signed(count: int) -> str:
        data = OUTBOX_CONTRACT.encode_call("callWithCallback", 1, callee, 0, CALL_GAS, CALL_GAS, account.address, count.to_bytes(4))
        return sign(account, 735_700, 1 + count, to=caller, value=CALL_FEE, gas=GAS, data=data)

    def logs(shard: int, address: str) -> list[dict[str, Any]]:
        return list(cluster.client(0, shard).call("eth_getLogs", {"address": address, "fromBlock": "0x0", "toBlock": "finalized"}))

    is_over = threading.Event()
    with ThreadPoolExecutor(1) as pool:
        sender = pool.submit(_repeat, cluster, 0, is_over, signed)
        try:
            yield
        finally:
            is_over.set()
    count = sender.result()
    wait_for("all callbacks", lambda: len(logs(0, caller)) >= count)
    calls = logs(1, callee)
    assert [int(log["data"], 16) for log in calls] == list(range(count))
    # A delivery's hash is the id of its message. The id is also the callback's first argument.
    assert [log["data"][10:74] for log in logs(0, caller)] == [log["transactionHash"][2:] for log in calls]


def require_no_protocol_penalty(cluster: NodeCluster) -> None:
    """Fail if a node has penalized a peer for a message that it rejects or does not know."""
    for node in cluster.processes:
        samples = cluster.scrape(node).items()
        penalties = [dict(labels) for (name, labels), count in samples if name == "shardnet_peer_penalties_total" and count]
        assert [each for each in penalties if each["fault"] == "peer"] == [], f"node {node}"
