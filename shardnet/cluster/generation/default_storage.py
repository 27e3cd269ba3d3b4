"""Gives new networks compact storage, and remembers that nobody asked for it (docs/decisions/storage.md)."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

from primitives.errors import StartupRefused
from shardnet.cluster.layout import Layout, Options, read_options, replace_file

_MARKER = "default-storage.txt"
_MARKER_TEXT = "This node has compact storage by default. While this file exists, `shardnet up --storage full` is not refused.\n"


def _marker(layout: Layout, node: int) -> Path:
    return layout.node(node) / _MARKER


def has_default_storage(layout: Layout) -> bool:
    """Return whether the network in a folder became compact only because that is the default."""
    return any(layout.folder.glob(f"node-*/{_MARKER}"))


def gets_default_storage(options: Options, given: Mapping[str, object], replaced: Layout | None = None) -> bool:
    """Return whether a new network gets compact storage by default. One that has `replaced` another keeps a format that it had for good."""
    if "storage" in given or options.nodes == 1:
        return False
    if replaced is None or has_default_storage(replaced):
        return True
    with suppress(StartupRefused):  # The options of a damaged network are not kept.
        earlier = read_options(replaced)
        return earlier is None or earlier.nodes == 1
    return True


def mark_default_storage(layout: Layout, options: Options) -> None:
    """Record that the nodes of a new network are compact by default."""
    for node in options.here:
        replace_file(_marker(layout, node), _MARKER_TEXT)


def unmark_default_storage(layout: Layout, options: Options) -> None:
    """Record that the user has chosen the format."""
    for node in options.here:
        _marker(layout, node).unlink(missing_ok=True)
