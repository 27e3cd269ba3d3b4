"""Enforces PRIVATE_NETWORK: no container runs a network whose genesis gives coins to a publicly known key."""

from __future__ import annotations

import os
from pathlib import Path

import click

from primitives.errors import InvalidConfig, StartupRefused
from primitives.settings.public_phrases import known_addresses
from shardnet.cluster.accounts.choosing import genesis_balances
from shardnet.cluster.layout import Layout

VARIABLE = "PRIVATE_NETWORK"
MARKER = Path(".private")
"""Exists if the service `genesis` last ran with the variable. A node's container may be older, and never gets new variables."""
RESET = "delete its chains with `docker compose down --volumes`"


def is_privacy_requested() -> bool:
    """Return the variable's value. Raise `InvalidConfig` unless it is empty or a boolean, so that a typo opens no network."""
    try:
        return click.BOOL.convert(os.environ.get(VARIABLE) or "false", None, None)
    except click.BadParameter:
        raise InvalidConfig("", f"{VARIABLE} is neither true nor false: write {VARIABLE}=true, or remove it") from None


def is_public(layout: Layout) -> bool:
    """Return whether the genesis funds an account of a public phrase. Raise `StartupRefused` if it cannot be read."""
    return any(map(genesis_balances(layout).get, known_addresses()))


def public_network_error() -> StartupRefused:
    """Return the error that refuses an existing public network."""
    problem = f"{VARIABLE} is set, but publicly known keys have coins on the volume's network"
    return StartupRefused(f"{problem}: {RESET}, or remove the variable and run `docker compose up`")
