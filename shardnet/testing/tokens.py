"""Builds the constructor's arguments of the standard tokens for a test."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from shardnet.client.abis.lookup import NotDeployable
from shardnet.client.sender import load_account
from shardnet.testing.parameters import address_in, check_integers
from shardnet.testing.shards import Session, Shard

_ADDRESS_CHARACTERS = 42


def owner_address(session: Session, name: str, given: Any, sender: str | None) -> str:
    """Return the address of the parameter `name`, which is an account or a contract. The default is the address of `sender`."""
    __tracebackhide__ = True
    if given is not None:
        return str(address_in(name, given))
    signer = session.signer(sender)
    return signer if len(signer) <= _ADDRESS_CHARACTERS else str(load_account(signer).address)


def place_arguments(shards: Sequence[Shard], home: int) -> tuple[int, int]:
    """Return the last two arguments of both tokens: the home shard, and the chain id of shard 0."""
    __tracebackhide__ = True
    check_integers(home=home)
    if home not in range(len(shards)):
        raise NotDeployable(f"there is no shard {home}: choose a home from 0 to {len(shards) - 1}")
    return home, shards[0].chain_id
