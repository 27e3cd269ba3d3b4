"""Writes optional settings into the nodes' folders, such as the storage format, the allowed origin and the faucet's key."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from contextlib import suppress

from primitives.settings.config_text import parse_config
from primitives.settings.origins import ANY_ORIGIN
from primitives.support.texts import read_text
from shardnet.cluster.accounts.stored import Accounts
from shardnet.cluster.environment import PREFIX
from shardnet.cluster.generation.configs import edit_config
from shardnet.cluster.generation.toml_edits import add_setting, remove_setting, set_values
from shardnet.cluster.layout import Layout, Options, changed_settings, is_copied, replace_file, write_options


def store_settings(layout: Layout, options: Options, names: Collection[str]) -> None:
    """Write the `NODE_OPTIONS` in `names` to every node's config file. A setting with its default value is removed."""
    changed = changed_settings(options)

    def edit(text: str) -> str:
        for name in names:
            text = set_values(text, {(name,): changed[name]}) if name in changed else remove_setting(text, name)
        return text

    for node in options.here:
        edit_config(layout.config(node), edit)
    if not is_copied(layout):
        write_options(layout, options)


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


def allows_any_origin(layout: Layout, node: int, environment: Mapping[str, str]) -> bool:
    """Return whether a node that starts with `environment` lets every web page call it."""
    configured = ANY_ORIGIN
    with suppress(OSError, ValueError):  # the node reports a bad configuration
        configured = parse_config(read_text(layout.config(node))).get("allow_origin", ANY_ORIGIN)
    return environment.get(f"{PREFIX}ALLOW_ORIGIN", configured) == ANY_ORIGIN
