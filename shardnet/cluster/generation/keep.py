"""Validates and stores `keep`, the setting for how much history a node retains (docs/guide/configuration.md#pruning).

Each node reads it from its own `node.toml`, so an operator may give one node a longer history. `network.json` holds the value for new
nodes.
"""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress

from primitives.errors import InvalidConfig
from primitives.settings.config_text import parse_config
from primitives.settings.retention import is_unlimited, retention_of
from primitives.support.texts import read_text
from shardnet.cluster.generation.configs import edit_config
from shardnet.cluster.generation.toml_edits import remove_setting, set_values
from shardnet.cluster.layout import Layout, Options, is_copied, write_options

KEEP_VARIABLE = "SHARDNET_KEEP"


def check_keep(options: Options) -> None:
    """Raise `InvalidConfig` if the network's `keep` setting (how much history to retain) is malformed or too short."""
    # An empty option is probably an unset shell variable, and would switch a saved `keep` off.
    if not options.keep or not is_unlimited(options.keep):
        retention_of(options.keep, options, "--keep")


def other_keeps(layout: Layout | None, options: Options, environment: Mapping[str, str]) -> dict[str, str]:
    """Return the values of `keep` in the environment, or else in the nodes' config files, by a description of their source."""
    found = {}
    if KEEP_VARIABLE in environment:
        found[f"the environment variable {KEEP_VARIABLE}"] = environment[KEEP_VARIABLE]
    elif layout is not None:
        for node in options.here:
            with suppress(OSError, ValueError, KeyError):  # a missing file is written again, and a damaged one is reported later
                found[f"keep in {layout.config(node)}"] = str(parse_config(read_text(layout.config(node)))["keep"])
    return found


def check_other_keeps(keeps: Mapping[str, str], options: Options) -> None:
    """Raise `InvalidConfig` if a value that `other_keeps` has returned is malformed or too short."""
    for source, keep in keeps.items():
        try:
            if not is_unlimited(keep):
                retention_of(keep, options, "")
        except InvalidConfig as error:
            raise InvalidConfig("", f"{source}: {error}") from error


def store_keep(layout: Layout, options: Options) -> None:
    """Write the history retention setting (`keep`) to every node's config file. Raise `InvalidConfig` if a file is unreadable."""

    def edit(text: str) -> str:
        return remove_setting(text, "keep") if is_unlimited(options.keep) else set_values(text, {("keep",): options.keep})

    for node in options.here:
        edit_config(layout.config(node), edit)
    if not is_copied(layout):
        write_options(layout, options)
