"""Applies --alloc to a new or an existing network (docs/contributing/decisions/settings.md). This module is slow to import."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from node.hosting.genesis import load_genesis
from node.hosting.predeployed import cap_balances, genesis_accounts, has_accounts
from primitives.genesis import GenesisAccount
from primitives.settings.public_phrases import known_addresses
from shardnet.cluster.accounts.alloc_file import read_alloc_file
from shardnet.cluster.accounts.stored import PUBLIC, Accounts, own_accounts
from shardnet.cluster.layout import Layout


def without_public_keys(alloc: Sequence[GenesisAccount], accounts: Accounts | None) -> tuple[GenesisAccount, ...]:
    """Return `alloc` for a network. If that has its own `accounts`, omit the publicly known ones, which every dump of anvil funds."""
    known = frozenset() if accounts is None else known_addresses().difference(accounts.balances)
    return tuple(account for account in alloc if "0x" + account.address.hex() not in known)


def is_created_with(layout: Layout, path: Path, cap_coins: int | None) -> bool:
    """Return whether the file at `path` yields the accounts of the folder's genesis. Raise `UserError` if either is invalid."""
    own = own_accounts(layout)
    accounts = own or PUBLIC
    alloc = cap_balances(without_public_keys(read_alloc_file(path).accounts, own), cap_coins)
    return has_accounts(load_genesis(layout.genesis), genesis_accounts(accounts.balances, accounts.faucet.address, alloc))
