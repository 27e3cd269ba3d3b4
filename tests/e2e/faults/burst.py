"""Signs a burst of messages between two shards, and offers it to a network whose nodes may die."""

from __future__ import annotations

import json
import time
from collections import Counter
from dataclasses import dataclass
from typing import Any

import requests
from coincurve import PrivateKey
from eth_abi import encode

from benchmarks.load.workload import address_of
from primitives.dev_accounts import COIN
from primitives.hashing import keccak256
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shard.transactions.encoding import encode_signed
from tests.e2e.accounts import GWEI, KEEPER_INIT, known_account, next_nonce
from tests.e2e.harness import ROOT, SHARDS, NodeCluster, wait_for
from tests.waiting import HANG_TIMEOUT_SECONDS

RECEIVER = b"\x77" * 20
TRANSACTIONS_PER_SENDER = 500
"""Below the pool's limit per sender, so that the pools can hold the whole burst."""
BATCH_CALLS = 100
RETRY_SECONDS = 0.2
ORDER = keccak256(b"order(uint32,address,uint64,bytes)")[:4]
Call = tuple[bytes, int, bytes]
"""A transaction's receiver, value and data."""


@dataclass(frozen=True)
class Sender:
    """One account's signed transactions, in the order of their nonces."""

    shard: int
    transactions: list[bytes]


@dataclass(frozen=True)
class Burst:
    """Transfers of 1, 2, 3, ... wei from shard 0, and calls in both directions. Each contract has the same address on both shards."""

    senders: list[Sender]
    caller: str
    """The example `orders.vy`, which logs each callback."""
    callee: str
    """A contract that logs each call's number."""


def prepare(cluster: NodeCluster, transfers: int, calls: int) -> Burst:
    """Deploy the contracts and fund the senders. Return the signed burst."""
    codes = (json.loads((ROOT / "docs/examples/callback/orders.json").read_text())["bytecode"], KEEPER_INIT)
    deployments = [(b"", 0, bytes.fromhex(code[2:])) for code in codes]
    ((caller, callee),) = {tuple(each["contractAddress"] for each in _mine(cluster, shard, deployments)) for shard in range(SHARDS)}

    def order(shard: int, number: int) -> Call:
        arguments = encode(["uint32", "address", "uint64", "bytes"], [1 - shard, callee, 100_000, number.to_bytes(32)])
        return bytes.fromhex(caller[2:]), COIN // 100, ORDER + arguments

    transfer = OUTBOX_CONTRACT.encode_call("transfer", 1, RECEIVER)
    senders = _senders(cluster, 0, "transfers", [(OUTBOX, wei, transfer) for wei in range(1, transfers + 1)])
    for shard in range(SHARDS):
        senders += _senders(cluster, shard, "calls", [order(shard, number) for number in range(shard, calls, SHARDS)])
    cluster.wait_in_step()
    return Burst(senders, caller, callee)


def _senders(cluster: NodeCluster, shard: int, name: str, calls: list[Call]) -> list[Sender]:
    """Return the calls, signed by newly funded accounts."""
    count = -(-len(calls) // TRANSACTIONS_PER_SENDER)
    keys = [PrivateKey(keccak256(f"{name} {index}".encode())) for index in range(count)]
    _mine(cluster, shard, [(address_of(key), 20 * COIN, b"") for key in keys])
    return [Sender(shard, _signed(cluster, shard, key, 0, 300_000, calls[index::count])) for index, key in enumerate(keys)]


def _signed(cluster: NodeCluster, shard: int, key: PrivateKey, first_nonce: int, gas: int, calls: list[Call]) -> list[bytes]:
    chain_id = cluster.options.chain_id_base + shard
    return [
        encode_signed(key, chain_id=chain_id, nonce=nonce, fee=20 * GWEI, tip=GWEI, gas=gas, to=to, value=value, data=data)
        for nonce, (to, value, data) in enumerate(calls, first_nonce)
    ]


def _mine(cluster: NodeCluster, shard: int, calls: list[Call]) -> list[Any]:
    """Send the calls from test account 0, and return their receipts."""
    client = cluster.client(0, shard)
    key = PrivateKey(known_account(0).key)
    signed = _signed(cluster, shard, key, next_nonce(client, known_account(0)), 1_000_000, calls)
    hashes = [client.call("eth_sendRawTransaction", "0x" + raw.hex()) for raw in signed]
    receipts = [wait_for("receipt", lambda each=each: client.call("eth_getTransactionReceipt", each)) for each in hashes]
    assert all(receipt["status"] == "0x1" for receipt in receipts)
    return receipts


def offer(cluster: NodeCluster, sender: Sender, node: int) -> Counter[str]:
    """Offer each transaction until a node acknowledges it, and never after that. Return the number of refusals by reason."""
    refusals = Counter[str]()
    for start in range(0, len(sender.transactions), BATCH_CALLS):
        batch = sender.transactions[start : start + BATCH_CALLS]
        deadline = time.monotonic() + HANG_TIMEOUT_SECONDS
        while refused := _submit(cluster.options.url(node % cluster.options.nodes, sender.shard), batch):
            refusals.update(refused.values())
            assert time.monotonic() < deadline, f"no node accepts the transactions: {refusals}"
            batch = list(refused)
            node += 1
            time.sleep(RETRY_SECONDS)
    return refusals


def _submit(url: str, batch: list[bytes]) -> dict[bytes, str]:
    """Send one batch. Return the transactions that the node did not acknowledge, each with the reason."""
    calls = [{"jsonrpc": "2.0", "id": at, "method": "eth_sendRawTransaction", "params": ["0x" + raw.hex()]} for at, raw in enumerate(batch)]
    try:
        responses = requests.post(url, json=calls, timeout=HANG_TIMEOUT_SECONDS).json()
    except requests.RequestException as error:
        return dict.fromkeys(batch, type(error).__name__)
    if isinstance(responses, dict):
        return dict.fromkeys(batch, responses["error"]["message"])
    errors = {batch[each["id"]]: each["error"]["message"] for each in responses if "error" in each}
    # A node that died before it responded may have passed the transaction on.
    return {raw: reason for raw, reason in errors.items() if not reason.startswith(("already known", "nonce too low"))}
