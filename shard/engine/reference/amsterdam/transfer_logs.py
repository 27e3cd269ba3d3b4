"""The logs of transfers of coins (EIP-7708). They look like an ERC-20 token's, and come from the system address."""

from __future__ import annotations

from typing import Any

from primitives.hashing import keccak256
from primitives.prices import Prices
from shard.contracts import SYSTEM_ADDRESS
from shard.views import Log

TRANSFER_TOPIC = keccak256(b"Transfer(address,address,uint256)")
_PADDING = bytes(12)


def transfer_logs(prices: Prices, sender: bytes, to: bytes, value: int) -> tuple[Log, ...]:
    """Return the log of a transfer of `value` wei, or nothing if it needs none."""
    if not prices.logs_transfers or not value or sender == to:
        return ()
    return (Log(SYSTEM_ADDRESS, (TRANSFER_TOPIC, _PADDING + sender, _PADDING + to), value.to_bytes(32)),)


def log_transfer(frame: Any, sender: bytes, to: bytes, value: int) -> None:
    """Add the log of a transfer to a frame, if it needs one."""
    for log in transfer_logs(frame.state.prices, sender, to, value):
        frame.add_log_entry(log.address, tuple(map(int.from_bytes, log.topics)), log.data)
