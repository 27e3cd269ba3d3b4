"""Switches pruning off for a node whose stored `keep` is ambiguous."""

from __future__ import annotations

from typing import TYPE_CHECKING

import click

from primitives.settings.retention import describe_months, resembles_months

if TYPE_CHECKING:
    from node.config import NodeConfig


def without_months(config: NodeConfig) -> NodeConfig:
    """Return a node's settings. If their `keep` has a capital M, warn and leave it out, so that the node starts and deletes nothing."""
    if config.keep is None or not resembles_months(config.keep):
        return config
    click.echo(f"warning: {describe_months(config.keep)}", err=True)
    return config.model_copy(update={"keep": None})
