"""Recognizes the Outbox messages that carry a standard's message from an adapter to its twin."""

from __future__ import annotations

from primitives.hashing import keccak256
from shardnet.client.adapters.directory import adapter_interface

_ESCROW_CODE = bytes.fromhex("33ff")


def carried_id(sender: str, to: str, data: bytes) -> str | None:
    """Return the id of the standard's message if an Outbox call is an adapter's `arrive` or `proceed`. Otherwise return None."""
    selectors = [adapter_interface().methods[name][0] for name in ("arrive", "proceed")]
    is_carrier = sender.lower() == to.lower() and data[:4] in selectors and len(data) >= 36
    return "0x" + data[4:36].hex() if is_carrier else None


def is_part(data: bytes) -> bool:
    """Return whether a carrier's call data holds a part of the message. The other carriers only bring gas, so their loss is harmless."""
    return data[:4] == adapter_interface().methods["arrive"][0]


def part_number(data: bytes) -> int:
    """Return the number of the part in a carrier's call data. Each pair of shards numbers an adapter's parts from 0."""
    return int.from_bytes(data[36:68], "big")


def escrow_of(adapter: str, id: str) -> str:
    """Return the address, in lower case, to which an adapter transfers the coins of the message `id`."""
    return "0x" + keccak256(b"\xff" + bytes.fromhex(adapter[2:]) + bytes.fromhex(id[2:]) + keccak256(_ESCROW_CODE))[12:].hex()
