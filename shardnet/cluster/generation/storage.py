"""Keeps the nodes' setting `storage` in line with the format that they really write (docs/reference/data-folder.md#storage-formats).

A node ignores the setting in two cases: a development chain is never compact, and a database with compact records stays compact.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress

from primitives.errors import StartupRefused
from primitives.support.json_files import UNUSABLE, read_json
from shardnet.client.hints import start_command
from shardnet.cluster.generation.configs import edit_config, read_configured
from shardnet.cluster.generation.toml_edits import set_values
from shardnet.cluster.layout import Layout, Options

STORAGE_VARIABLE = "SHARDNET_STORAGE"
FULL = "full"
COMPACT = "compact"
NOT_FOR_DEVELOPMENT = "compact storage is not used, because a network of one node is a development chain: use --nodes 2 or more"


def is_development_chain(layout: Layout) -> bool:
    """Return whether the existing network in a folder has development controls."""
    with suppress(*UNUSABLE):  # the node reports a bad genesis
        return read_json(layout.genesis)["parameters"]["developer_controls"] is True
    return False


def configured_compact(layout: Layout, options: Options) -> list[int]:
    """Return the nodes whose configuration file selects compact storage."""
    return [node for node in options.here if read_configured(layout.config(node)).get("storage") == COMPACT]


def refuse_full(layout: Layout, compact: Sequence[int]) -> None:
    """Raise `StartupRefused` if there are any `compact` nodes, which are those whose databases have compact records."""
    if compact:
        raise StartupRefused(
            f"the databases of node {', '.join(map(str, compact))} are compact, which is permanent: omit --storage {FULL} and "
            f"{STORAGE_VARIABLE} to resume, or delete the chains with {start_command(layout.folder, f'--fresh --storage {FULL}')}"
        )


def restore_compact(layout: Layout, options: Options, compact: Sequence[int]) -> list[str]:
    """Select compact storage in the configuration of each `compact` node, whose databases have such records. Return warnings."""
    configured = configured_compact(layout, options)
    changed = [node for node in compact if node not in configured]
    for node in changed:
        edit_config(layout.config(node), lambda text: set_values(text, {("storage",): COMPACT}))
    return [f"the databases of node {node} are compact, which is permanent, so {layout.config(node)} now says so" for node in changed]
