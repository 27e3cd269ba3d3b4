"""Names of contracts across shards: the same address on two shards is two contracts."""

from __future__ import annotations

NAME_BYTES = 21
_EVERYWHERE = bytes(18)
"""Precompiled and system contracts have addresses that begin so, and are on every shard."""


def name_of(shard: int, address: bytes) -> bytes:
    """The shard's number, then the address."""
    return bytes((shard,)) + address


def users_of(shard: int) -> bytes:
    """Stands for the people who send their transactions on a shard."""
    return bytes((shard,)) + bytes(20)


def shard_of(name: bytes) -> int:
    """Where a contract lives, or people send their transactions."""
    return name[0]


def address_of(name: bytes) -> bytes:
    """Address of a contract."""
    return name[1:]


def is_users_name(name: bytes) -> bool:
    """Whether a name stands for people."""
    return not any(name[1:])


def is_system_address(address: bytes) -> bool:
    """Whether a contract belongs to the protocol, so that every shard has it."""
    return address.startswith(_EVERYWHERE)
