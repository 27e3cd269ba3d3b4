"""Readers for the methods that describe accounts."""

from __future__ import annotations

from primitives.api.accounts import AccountPage, Balances, Supply
from shardnet.client.api.reading import Caller, read


def get_balances(rpc: Caller, address: str, tag: str) -> Balances:
    """Return an account's balance and nonce on every shard, at the blocks that have the given tag."""
    return read(rpc, "shard_getBalances", Balances, address, tag)


def get_supply(rpc: Caller) -> Supply:
    """Return the coin supply at the latest finalized beacon block."""
    return read(rpc, "shard_getSupply", Supply)


def get_accounts_page(rpc: Caller, block: int, after: str | None, count: int) -> AccountPage:
    """Return the total balance of up to `count` accounts of the endpoint's shard. `after` is the previous page's cursor."""
    return read(rpc, "shard_getAccountsPage", AccountPage, hex(block), after, hex(count))
