"""Network-wide names for contracts, made of shard number and address. An address alone is ambiguous across shards."""

from __future__ import annotations

ADDRESS_BYTES = 20
NAME_BYTES = 21
_EVERYWHERE = bytes(18)
"""Address prefix of the precompiles and system contracts, which exist on every shard."""


def name_of(shard: int, address: bytes) -> bytes:
    """Return a contract's network-wide name: one byte of shard number, then the address."""
    return bytes((shard,)) + address


def users_of(shard: int) -> bytes:
    """Return the name that stands for all of a shard's users in the call graph: the shard byte, then the zero address."""
    return bytes((shard,)) + bytes(20)


def shard_of(name: bytes) -> int:
    """Return the shard number from a contract's name, which is one byte for the shard followed by the address."""
    return name[0]


def address_of(name: bytes) -> bytes:
    """Return the address from a contract's key in the load statistics. The key is one shard byte followed by the address."""
    return name[1:]


def split_addresses(joined: bytes) -> list[bytes]:
    """Return the addresses that `joined` concatenates."""
    return [joined[at : at + ADDRESS_BYTES] for at in range(0, len(joined), ADDRESS_BYTES)]


def is_users_name(name: bytes) -> bool:
    """Return whether `name` is the placeholder that groups all of a shard's users in the load statistics."""
    return not any(name[1:])


def is_system_address(address: bytes) -> bool:
    """Return whether an address is a precompile or system contract, which every shard has."""
    return address.startswith(_EVERYWHERE)
