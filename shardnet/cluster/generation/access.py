"""Writes the faucet's key into the nodes' folders."""

from __future__ import annotations

from primitives.settings.config_text import parse_config
from shardnet.cluster.accounts.stored import Accounts
from shardnet.cluster.generation.configs import edit_config
from shardnet.cluster.generation.toml_edits import add_setting
from shardnet.cluster.layout import Layout, Options, replace_file


def supply_faucet_keys(layout: Layout, options: Options, accounts: Accounts) -> None:
    """Give the faucet's key to each node that lacks it. Nodes get no key while the faucet is off, or if `accounts` has no secrets."""
    if not options.faucet or not accounts.faucet.key:
        return
    for node in options.here:
        path = layout.faucet_key(node)
        if not path.exists():
            replace_file(path, accounts.faucet.key + "\n", mode=0o600)
        edit_config(layout.config(node), _with_faucet_key)


def _with_faucet_key(text: str) -> str:
    return text if "faucet_key" in parse_config(text) else add_setting(text, "faucet_key", Layout.FAUCET_KEY)
