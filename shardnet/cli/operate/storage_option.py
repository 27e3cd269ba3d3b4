"""Decides the storage format of a network that `up` creates or resumes (docs/reference/data-folder.md#storage-formats)."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from typing import Any

from primitives.errors import StartupRefused
from shardnet.cli.warnings import with_usable_storage
from shardnet.cluster.generation.storage import COMPACT, FULL, configured_compact, is_development_chain
from shardnet.cluster.layout import Layout, Options, read_options


def new_storage(options: Options, given: Mapping[str, Any], replaced: Layout | None = None) -> Options:
    """Return the options of a new network with the format that it gets.

    The default is compact, except for a development chain. A network that has `replaced` one of several nodes keeps that network's format.
    """
    if "storage" in given:
        return with_usable_storage(options, options.nodes == 1)
    if options.nodes == 1:
        return replace(options, storage=FULL)
    with suppress(StartupRefused):  # The options of a damaged network are not kept.
        if replaced is not None and (earlier := read_options(replaced)) is not None and earlier.nodes > 1:
            return options
    return replace(options, storage=COMPACT)


def resumed_storage(layout: Layout, options: Options) -> Options:
    """Return the options of an existing network with the format that it can have. Warn if a development chain is set to another."""
    if not is_development_chain(layout):
        return options
    return with_usable_storage(replace(options, storage=COMPACT) if configured_compact(layout, options) else options, True)
