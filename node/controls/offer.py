"""Decides whether a node serves the development controls that its genesis allows (docs/contributing/decisions/development-controls.md)."""

from __future__ import annotations

import logging

from primitives.dev_accounts import TEST_ACCOUNTS
from primitives.genesis import Genesis
from primitives.settings.controls import NO_CONTROLS
from primitives.support.log_events import LogEvent

_LOG = logging.getLogger(__name__)


def offers_controls(genesis: Genesis, setting: bool | None) -> bool:
    """Return the setting `dev_controls`. If it is not set, return whether the network has the public test accounts.

    A genesis lists its test account 0 first. Only that place counts, because --alloc and --funded-accounts can add public accounts to a
    network that has its own.
    """
    if setting is not None:
        return setting
    return bool(genesis.accounts) and genesis.accounts[0].address == bytes.fromhex(TEST_ACCOUNTS[0].address[2:])


def warn_if_unavailable(genesis: Genesis, setting: bool | None) -> None:
    """Log a warning if the setting `dev_controls` requests controls that the genesis does not allow."""
    if setting and not genesis.parameters.developer_controls:
        _LOG.warning(LogEvent("dev_controls_ignored", "{reason}", reason=NO_CONTROLS))
