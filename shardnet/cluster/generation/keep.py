"""Validates `keep`, the setting for how much history a node retains (docs/guide/configuration.md#pruning)."""

from __future__ import annotations

from dataclasses import replace

from primitives.errors import InvalidConfig
from primitives.settings.retention import describe_months, is_unlimited, resembles_months, retention_of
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
