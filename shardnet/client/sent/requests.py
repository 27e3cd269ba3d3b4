"""Recognizes the JSON-RPC requests that send something, and says how the user can check each of them."""

from __future__ import annotations

import hashlib
import re
from collections.abc import Sequence
from typing import NamedTuple

from shardnet.client.rpc import Client, Unreachable

RAW = "eth_sendRawTransaction"
OPERATION = "beacon_sendOperation"
FAUCET = "dev_faucet"
LOOKUPS = {RAW: "eth_getTransactionByHash", OPERATION: "beacon_getStakingOperation"}
"""The methods that send signed bytes, each with the method that finds them. Only these are safe to repeat: the bytes take effect once."""
SENDING = frozenset({*LOOKUPS, FAUCET, "eth_sendTransaction", "eth_sendUnsignedTransaction"})


class Sent(NamedTuple):
    """Something that a command has sent, in words for the user."""

    name: str
    """For example "transaction 0x12…"."""
    check: str
    """An instruction that lets the user see its outcome."""


def signed_hash(method: str, arguments: Sequence[object]) -> str | None:
    """Return the hash that a sending request will get, or None if the node signs the transaction."""
    from primitives.hashing import keccak256

    if method not in LOOKUPS:
        return None
    signed = bytes.fromhex(str(arguments[0])[2:])
    # An operation's id does not cover its first byte, which gives its kind.
    return "0x" + (keccak256(signed) if method == RAW else hashlib.sha256(signed[1:]).digest()).hex()


def reported_hash(client: Client, method: str, result: object) -> str:
    """Return the hash of a transaction that the node has signed. Raise Unreachable if it is malformed: users paste it into a shell."""
    hash = result.get("transactionHash") if method == FAUCET and isinstance(result, dict) else result
    if not isinstance(hash, str) or not re.fullmatch(r"0x[0-9a-fA-F]{64}", hash):
        raise Unreachable(f"{client.url} responded to {method} without a valid transaction hash", is_temporary=False)
    return hash


def describe(client: Client, method: str, arguments: Sequence[object], hash: str | None) -> Sent:
    """Describe a sending request. `hash` is None if the node signs the transaction and has not responded."""
    if hash is None and method == FAUCET:
        return Sent("the faucet's transfer", f"check the balance with {client.place.command(f'balance {arguments[0]}')}")
    if hash is None:
        return Sent("a transaction", f"check the sender's transactions at {client.url}")
    if method == OPERATION:
        return Sent(f"operation {hash}", f"check it with {LOOKUPS[OPERATION]} at {client.url}")
    if client.option != "--rpc":  # `trace` cannot read a rollup or a bridge's other chain.
        return Sent(f"transaction {hash}", f"check it with eth_getTransactionReceipt at {client.url}")
    return Sent(f"transaction {hash}", f"check it with {client.place.command(f'trace {hash}')}")
