"""`shardnet prune`: deletes the old history of a stopped network or node."""

from __future__ import annotations

import os
import sys
from contextlib import nullcontext
from dataclasses import asdict
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

import click
from click.core import ParameterSource

from primitives.errors import InvalidConfig, StartupRefused, UserError
from primitives.settings.retention import format_keep, is_unlimited, keep_seconds_min, resembles_months, retention_of, spell_keep
from primitives.support.texts import printable
from shardnet.cli.operate.confirming import confirm_deletion
from shardnet.cli.operate.stored_keep import without_months
from shardnet.cli.option_types import UserPath
from shardnet.cli.options import as_json, data_dir, print_json
from shardnet.cli.other_network import require_no_network_elsewhere
from shardnet.client.format import counted
from shardnet.client.hints import shell_word, start_command, stop_command
from shardnet.cluster.environment import shared_variables, variable_of
from shardnet.cluster.generation.configs import read_configured
from shardnet.cluster.layout import Layout, require_options
from shardnet.cluster.processes import find_nodes
from shardnet.cluster.supervisor import find_supervisor, lock_folder, require_no_prune

if TYPE_CHECKING:
    from node.config import NodeConfig
    from primitives.settings.retention import Retention
    from shardnet.cluster.pruning import PrunedChain, StoppedNode

_FILE = UserPath(dir_okay=False, path_type=Path)


class _Job(NamedTuple):
    name: str
    node: StoppedNode
    retention: Retention | None
    """None for a node that keeps all history."""


@click.command(epilog="Example: shardnet prune --keep 24h\nFor one node: shardnet prune --config network/node-0/node.toml")
@click.option("--keep", metavar="DURATION", help="History to keep, such as 24h. It is not saved.  [default: each node's setting]")
@data_dir
@click.option("--config", type=_FILE, help="In place of --data-dir: the TOML file of one node.")
@click.option("--genesis", type=_FILE, help="Genesis file, if --data-dir is the folder of an observer.")
@click.option("--yes", is_flag=True, help="Do not ask before pruning an archive node, which has no keep setting.")
@as_json
def prune(keep: str | None, data_dir: Path, config: Path | None, genesis: Path | None, yes: bool, as_json: bool) -> None:
    """Delete old blocks and states of a stopped network or node, and free their disk space.

    It is safe to interrupt the command and to run it again.
    """
    if config is not None and (genesis or click.get_current_context().get_parameter_source("data_dir") is not ParameterSource.DEFAULT):
        raise click.UsageError("--config conflicts with --data-dir and --genesis: leave those two out")
    layout = Layout(data_dir) if config is None and genesis is None else None
    configs, files = _load_configs(layout, config, genesis, data_dir, keep)
    if keep is None:
        configs = {name: without_months(each) for name, each in configs.items()}
    jobs = _plan(configs, keep)
    with nullcontext() if layout is None else lock_folder(layout, is_prune=True):
        archives = [job.name for job in jobs if job.retention is not None and _is_archive(configs[job.name], files.get(job.name))]
        if archives and not yes:
            cause = variable_of("keep") if keep is None else "--keep"
            confirm_deletion(cause, f"old blocks where all history is kept so far ({', '.join(archives)})")
        try:
            entries = [_run(job, as_json) for job in jobs]
        except KeyboardInterrupt:
            raise UserError("pruning was interrupted, but the nodes can start as they are: run the same command again to finish") from None
        finally:
            _show_progress("")
    total = {name: sum(entry[name] for entry in entries) for name in ("bytes_before", "bytes_after")}
    if as_json:
        print_json({"nodes": entries} | total)
    elif len(entries) > 1:
        click.echo(f"all nodes  {_change(total)}")


def _load_configs(
    layout: Layout | None, config: Path | None, genesis: Path | None, data_dir: Path, keep: str | None
) -> tuple[dict[str, NodeConfig], dict[str, Path]]:
    """Return the settings and the files of the nodes to prune, keyed by display name. Raise `StartupRefused` if their network runs."""
    from node.config import load_config
    from shardnet.cli.compose.nodes import usable_environment
    from shardnet.cluster.pruning import has_data

    if layout is None:
        observer = {"genesis": genesis, "data_dir": data_dir, "node_key": data_dir / "node.key"} if config is None else {}
        return {"node": load_config(config, usable_environment(), observer)}, {} if config is None else {"node": config}
    if has_data(data_dir) and not layout.network.exists():
        raise StartupRefused(f"{data_dir} is the folder of one node: name its node.toml with --config, or add --genesis")
    require_no_network_elsewhere(layout)
    options = require_options(layout)
    require_no_prune(layout)
    if find_supervisor(layout) is not None or find_nodes(layout, options):
        down = stop_command(layout.folder)
        up = start_command(layout.folder)
        up += f" --keep {shell_word(printable(keep or '24h'))}"
        raise StartupRefused(f"the network in {layout.folder} is running: stop it with {down}, then prune again or auto-prune with {up}")
    files = {f"node {node}": layout.config(node) for node in options.here if layout.node(node).exists()}
    environment = shared_variables(usable_environment())
    return {name: load_config(path, environment) for name, path in files.items()}, files


def _is_archive(config: NodeConfig, file: Path | None) -> bool:
    """Return whether a node keeps all history when it runs. Only under Compose does it get the same variables as this command."""
    saved = read_configured(file).get("keep") if file else None
    keep = str((config.keep if os.environ.get("COMPOSE_WORKSPACE") else saved) or "")
    return is_unlimited(keep) or resembles_months(keep)


def _plan(configs: dict[str, NodeConfig], keep: str | None) -> list[_Job]:
    """Return a pruning job for each node that has data, without running it. Raise `UserError` if there is nothing to prune."""
    from node.hosting.genesis import load_genesis
    from shardnet.cluster.pruning import StoppedNode, has_data

    geneses = {path: load_genesis(path) for path in {config.genesis.resolve() for config in configs.values()}}
    jobs = []
    for name, config in configs.items():
        genesis = geneses[config.genesis.resolve()]
        value, field = (config.keep or "", "keep") if keep is None else (keep, "--keep")
        retention = None if is_unlimited(value) else retention_of(value, genesis.parameters, field)
        if has_data(config.data_dir):
            jobs.append(_Job(name, StoppedNode(config.data_dir, genesis), retention))
            jobs[-1].node.require_stopped()
    if not jobs:
        raise StartupRefused("there are no databases to prune: name the --data-dir or --config of nodes that have run on this machine")
    if all(job.retention is None for job in jobs):
        least = format_keep(max(keep_seconds_min(genesis.parameters) for genesis in geneses.values()))
        raise InvalidConfig("", f"no history limit is set: say how much history to keep, such as --keep 24h (the minimum is {least})")
    return jobs


def _run(job: _Job, as_json: bool) -> dict[str, Any]:
    """Prune one node, and print the results unless `as_json`. Return its entry for the JSON output."""

    def say(text: str) -> None:
        _show_progress("")
        if not as_json:
            click.echo(printable(f"{job.name}  {text}"))

    def on_pruned(chain: PrunedChain) -> None:
        chains.append(asdict(chain))
        removed = f"removed {counted(chain.removed, 'blocks')}" if chain.removed else "nothing to remove"
        say(f"{chain.name}: {removed}, blocks {chain.begins:,} to {chain.head:,} stay")

    node = job.node
    retention = job.retention
    chains = list[dict[str, Any]]()
    before = node.size_bytes()
    keep = None if retention is None else format_keep(retention.seconds)
    if keep is None:
        say("keeps all history, because it has no keep")
    else:
        say(f"pruning {_size(before)} in {node.folder}, keeping {spell_keep(keep)}")
    if retention is not None:
        node.prune(retention, lambda text: _show_progress(f"{job.name}  {text}"), on_pruned)
    sizes = {"bytes_before": before, "bytes_after": node.size_bytes(), "snapshots_bytes": node.snapshots_bytes()}
    if retention is not None:
        say(_change(sizes))
    if sizes["snapshots_bytes"]:
        say(f"snapshots keep their history and take {_size(sizes['snapshots_bytes'])}: delete {node.snapshots.path} to give them up")
    return {"name": job.name, "data_dir": str(node.folder), "keep": keep, "chains": chains} | sizes


def _show_progress(text: str) -> None:
    """Replace the last line of a terminal with `text`."""
    if sys.stderr.isatty():
        click.echo(f"\r{text}\x1b[K", nl=False, err=True)


def _change(sizes: dict[str, int]) -> str:
    return f"{_size(sizes['bytes_before'])} before, {_size(sizes['bytes_after'])} now"


def _size(count: int) -> str:
    unit, size = ("GB", 10**9) if count >= 10**9 else ("MB", 10**6) if count >= 10**6 else ("kB", 10**3)
    return f"{count / size:,.1f} {unit}"
