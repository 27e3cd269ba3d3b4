"""Validates and describes `keep`, the setting for how much history a node retains (docs/guide/running.md#pruning)."""

from __future__ import annotations

from dataclasses import replace

from primitives.errors import InvalidConfig
from primitives.settings.retention import describe_months, is_unlimited, resembles_months, retention_of, spell_keep
from shardnet.cluster.generation.configs import read_configured
from shardnet.cluster.layout import Layout, Options


def check_keep(options: Options, source: str = "--keep") -> None:
    """Raise `InvalidConfig` if the network's `keep` setting is malformed or too short. `source` is an option, or describes a place."""
    # An empty option is probably an unset shell variable, and would switch a saved `keep` off.
    if options.keep and is_unlimited(options.keep):
        return
    try:
        retention_of(options.keep, options, source if source.startswith("--") else "")
    except InvalidConfig as error:
        if error.field:
            raise
        raise InvalidConfig("", f"{source}: {error}") from error


def check_configured_keeps(layout: Layout, options: Options) -> list[str]:
    """Raise `InvalidConfig` if `keep` in a node's file is malformed or too short. Return warnings of values that the nodes ignore."""
    warnings = []
    for config in map(layout.config, options.here):
        keep = str(read_configured(config).get("keep", ""))
        if resembles_months(keep):
            warnings.append(describe_months(keep))
        elif keep:
            check_keep(replace(options, keep=keep), f"keep in {config}")
    return list(dict.fromkeys(warnings))


def running_keep(layout: Layout, node: int) -> str | None:
    """Return how much history a node keeps in this run, or None if it does not prune."""
    keep = str(read_configured(layout.config(node), with_temporary=True).get("keep", ""))
    return None if is_unlimited(keep) or resembles_months(keep) else keep


def describe_pruning(layout: Layout, options: Options) -> list[str]:
    """Return a line for each `keep` with which some nodes prune in this run."""
    keeps = {node: running_keep(layout, node) for node in options.here}
    lines = []
    for keep in dict.fromkeys(filter(None, keeps.values())):
        nodes = [str(node) for node in keeps if keeps[node] == keep]
        where = "every node" if len(nodes) == len(keeps) else f"node {', '.join(nodes)}"
        lines.append(f"pruning is on at {where}: history older than {spell_keep(keep)} is deleted (--keep all turns it off)")
    return lines
