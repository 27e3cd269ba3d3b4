"""Decides the storage format of a network that `up` creates or resumes (docs/guide/configuration.md#compact-storage)."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

import click

from shardnet.cli.warnings import with_usable_storage
from shardnet.client.hints import start_command
from shardnet.cluster.generation.default_storage import gets_default_storage, has_default_storage
from shardnet.cluster.generation.storage import COMPACT, FULL, configured_compact, is_development_chain, refuse_full
from shardnet.cluster.layout import Layout, Options


def new_storage(options: Options, given: Mapping[str, Any], replaced: Layout | None = None) -> tuple[Options, bool]:
    """Return the options of a new network with the format that it gets, and whether that is compact by default."""
    if gets_default_storage(options, given, replaced):
        return replace(options, storage=COMPACT), True
    if "storage" not in given and replaced is not None and has_default_storage(replaced):
        return replace(options, storage=FULL), False  # A development chain, whose user has not asked for anything else.
    return with_usable_storage(options, options.nodes == 1), False


def resumed_storage(layout: Layout, options: Options) -> Options:
    """Return the options of an existing network with the format that it can have. Warn if a development chain is set to another."""
    if not is_development_chain(layout):
        return options
    return with_usable_storage(replace(options, storage=COMPACT) if configured_compact(layout, options) else options, True)


def keeps_compact(layout: Layout, given: Mapping[str, Any], compact: Sequence[int]) -> bool:
    """Return whether --storage full is ignored, because the `compact` nodes have such records by default. Say so then.

    Raises:
        StartupRefused: the user has asked for those records earlier.
    """
    if given.get("storage") != FULL or not compact:
        return False
    if not has_default_storage(layout):
        refuse_full(layout, compact)
    remedy = f"for the full format, delete the chains with {start_command(layout.folder, f'--fresh --storage {FULL}')}"
    click.echo(f"note: this network stays compact, as it was created by default, and gives the same results: {remedy}", err=True)
    return True
