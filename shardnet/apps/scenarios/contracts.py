"""Decodes the payment events that the bundled contracts in shard/contracts/kit log, and that a project's contracts can log too."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

from primitives.hashing import keccak256

COINS = "0x" + "00" * 20
"""The token address that stands for native coins in the bundled contracts (shard/contracts/kit)."""
BURN_ADDRESS = "0x000000000000000000000000000000000000dead"
"""The address that burned tokens are sent to. Nobody has its key."""
PAID = keccak256(b"Paid(bytes32,address,address,address,uint256)")
"""Topic of the `Paid` event, which records income."""
MOVED = keccak256(b"Moved(bytes32,address,address,address,uint256)")
"""Topic of the `Moved` event, which records transfers that are not income: deposits, refunds and trades."""


@dataclass(frozen=True, slots=True)
class Payment:
    """A decoded `Paid` or `Moved` event."""

    is_income: bool
    stream: str
    payer: str
    payee: str
    token: str
    amount: int


def payments(logs: Iterable[dict[str, Any]]) -> list[Payment]:
    """Return the `Paid` and `Moved` events among JSON-RPC logs."""
    found = []
    for log in logs:
        topics = [bytes.fromhex(topic[2:]) for topic in log["topics"]]
        data = log["data"]
        # A project's contract may have an event with the same signature, but other indexed arguments.
        if len(topics) == 4 and topics[0] in (PAID, MOVED):
            stream = topics[1].rstrip(b"\0").decode(errors="replace")
            payer, payee = ("0x" + topic[12:].hex() for topic in topics[2:4])
            found.append(Payment(topics[0] == PAID, stream, payer, payee, "0x" + data[26:66], int(data[66:], 16)))
    return found
