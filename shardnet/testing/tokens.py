"""Builds the constructor's arguments of the standard tokens for a test."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from eth_abi import is_encodable

from shardnet.client.abis.lookup import NotDeployable
from shardnet.client.abis.values import shortened
from shardnet.client.sender import load_account
from shardnet.testing.parameters import address_in, check_integers
from shardnet.testing.shards import Session, Shard

_ADDRESS_CHARACTERS = 42


def text_arguments(name: str, symbol: str) -> tuple[str, str]:
    """Return the first two arguments of both tokens. Raise TypeError if one is not text."""
    __tracebackhide__ = True
    for parameter, given in (("name", name), ("symbol", symbol)):
        if not is_encodable("string", given):
            raise TypeError(f"{parameter} must be text, not {shortened(repr(given))}: write it in quotes, and pass others by keyword")
    return name, symbol


def supply_argument(supply: int) -> int:
    """Return `supply`. Raise TypeError if it is no uint256."""
    __tracebackhide__ = True
    if not is_encodable("uint256", supply):
        remedy = "for a million tokens, write 10**24"
        raise TypeError(f"supply must be an integer from 1 to 2**256 - 1, not {shortened(repr(supply))}: {remedy}")
    return supply


def owner_address(session: Session, name: str, given: Any, sender: str | None) -> str:
    """Return the address of the parameter `name`, which is an account or a contract. The default is the address of `sender`."""
    __tracebackhide__ = True
    if given is not None:
        address = str(address_in(name, given))
        if not is_encodable("address", address):
            raise TypeError(f"{name} is not an address: pass a contract or an address, such as shardnet.accounts[1]")
        return address
    signer = session.signer(sender)
    return signer if len(signer) <= _ADDRESS_CHARACTERS else str(load_account(signer).address)


def place_arguments(shards: Sequence[Shard], home: int) -> tuple[int, int]:
    """Return the last two arguments of both tokens: the home shard, and the chain id of shard 0."""
    __tracebackhide__ = True
    check_integers(home=home)
    if home not in range(len(shards)):
        raise NotDeployable(f"there is no shard {home}: choose a home from 0 to {len(shards) - 1}")
    return home, shards[0].chain_id
