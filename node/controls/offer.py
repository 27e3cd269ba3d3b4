"""Decides whether a node serves the development controls that its genesis allows (docs/decisions/development-controls.md)."""

from __future__ import annotations

from primitives.dev_accounts import TEST_ACCOUNTS
from primitives.genesis import Genesis


def offers_controls(genesis: Genesis, setting: bool | None) -> bool:
    """Return the setting `dev_controls`. If it is not set, return whether the network has the public test accounts.

    A genesis lists its test account 0 first. Only that place counts, because --alloc and --funded-accounts can add public accounts to a
    network that has its own.
    """
    if setting is not None:
        return setting
    return bool(genesis.accounts) and genesis.accounts[0].address == bytes.fromhex(TEST_ACCOUNTS[0].address[2:])
