"""The contracts of the kit as a scenario uses them: found by name, at one address of every shard."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

from primitives.hashing import keccak256

COINS = "0x" + "00" * 20
"""What the contracts call coins, where they ask for a token."""
PAID = keccak256(b"Paid(bytes32,address,address,address,uint256)")
"""First topic of an income."""
MOVED = keccak256(b"Moved(bytes32,address,address,address,uint256)")
"""First topic of money that changes its place and is nobody's income: deposits, refunds, trades."""


@dataclass(frozen=True, slots=True)
class Payment:
    """One event of either kind."""

    is_income: bool
    stream: str
    payer: str
    payee: str
    token: str
    amount: int


def payments(logs: Iterable[dict[str, Any]]) -> list[Payment]:
    """The payments among logs, as JSON-RPC has them."""
    found = []
    for log in logs:
        topics, data = [bytes.fromhex(topic[2:]) for topic in log["topics"]], log["data"]
        if topics and topics[0] in (PAID, MOVED):
            stream = topics[1].rstrip(b"\0").decode(errors="replace")
            payer, payee = ("0x" + topic[12:].hex() for topic in topics[2:4])
            found.append(Payment(topics[0] == PAID, stream, payer, payee, "0x" + data[26:66], int(data[66:], 16)))
    return found
