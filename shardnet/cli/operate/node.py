"""`shardnet node`: runs one node in the foreground."""

from __future__ import annotations

import os
import sys
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

import click

from primitives.support.collector import long_lived
from shardnet.cli.abi_loading import check_abis
from shardnet.cli.operate.project_abis import project_of
from shardnet.cli.operate.stored_keep import without_months
from shardnet.cli.option_types import UserPath
from shardnet.cli.options import as_json, compilers
from shardnet.cli.signals import until_ctrl_c
from shardnet.cluster.backups.guard import refuse_saved_copy
from shardnet.cluster.ignoring import hide_from_git

if TYPE_CHECKING:
    from node.config import NodeConfig


@click.command(
    epilog="Example: shardnet node --config .shardnet/node-2/node.toml\n"
    "To follow a network: shardnet node --genesis genesis.json --peer 127.0.0.1:9000:16Uiu2HA... --data-dir observer"
)
@click.option("--config", type=UserPath(dir_okay=False, path_type=Path), help="TOML file; `shardnet genesis` writes one.")
@click.option("--genesis", type=UserPath(dir_okay=False, path_type=Path), help="Genesis file of the network; without --config.")
@click.option(
    "--peer", "peers", multiple=True, metavar="HOST:PORT:PEERID", help="Peer address of a node, from `shardnet status`. May be repeated."
)
@click.option("--data-dir", type=UserPath(file_okay=False, path_type=Path), help="Folder of the databases and the node's key.")
@click.option("--shards", metavar="0,1,...", help="Shards that an observer runs.  [default: all]")
@click.option("--listen-host", help="Address that all ports listen on.")
@click.option("--rpc-port", type=int, help="JSON-RPC port; shard s uses this + s.")
@click.option("--p2p-port", type=int, help="Port for other nodes.")
@click.option("--metrics-port", type=int, help="Port for the explorer, metrics and health.")
@click.option("--keep", metavar="DURATION", help="History to keep in this run, such as 24h or all.")
@click.option("--storage", help="full or compact. Compact databases stay compact.")
@click.option("--trusted-root", metavar="HEIGHT:0xROOT", help="Beacon block that the chain must contain, from `shardnet status`.")
@click.option(
    "--checkpoint-start",
    is_flag=True,
    default=None,
    help="Skip the old blocks instead of replaying them. Write it as --checkpoint-start --trusted-root HEIGHT:0xROOT.",
)
@click.option("--executor", help="process or inline.")
@click.option("--engine", help="fast or reference.")
@compilers
@click.option("--log-level", help="debug, info, warning or error.")
@click.option("--log-format", help="text or json.")
@as_json
@until_ctrl_c()
def node(config: Path | None, peers: tuple[str, ...], shards: str | None, as_json: bool, **flags: object) -> None:
    """Run one node in the foreground until SIGTERM or SIGINT. Options override the file. --json logs in JSON.

    Without --config, the node is an observer: it connects to the given peers, follows the network and serves JSON-RPC.
    """
    with long_lived():
        from node.config import PeerConfig, load_config
        from node.executors.launcher import Launcher

    if config is None:
        if flags["genesis"] is None or flags["data_dir"] is None or not peers:
            raise click.UsageError("required options are missing: give --config, or join a network with --genesis, --peer and --data-dir")
        assert isinstance(flags["data_dir"], Path)
        flags["node_key"] = flags["data_dir"] / "node.key"
    if peers:
        flags["peers"] = tuple(map(PeerConfig.parse, peers))
    flags["compilers"] = flags["compilers"] or None
    if shards is not None:
        flags["shards"] = tuple(part.strip() for part in shards.split(",") if part.strip())
    if as_json:
        flags["log_format"] = "json"
    if workspace := os.environ.get("COMPOSE_WORKSPACE"):
        from shardnet.cli.compose.nodes import load_compose_config

        settings = load_compose_config(config, flags, Path(workspace))
    else:
        settings = load_config(config, os.environ, flags)
        check_abis(settings.abi)
    if flags["keep"] is None:
        settings = without_months(settings)
    refuse_saved_copy(settings.data_dir, settings.data_dir.resolve().parent)
    _hide_keys(settings, is_observer=config is None)
    if settings.log_file is not None and sys.stderr.isatty():
        click.echo(f"the log is in {settings.log_file}; Ctrl-C stops the node", err=True)
    # The launcher imports the EVM while this process imports the rest.
    launcher = Launcher.start(settings.engine) if settings.executor == "process" else None
    try:
        with long_lived():
            from node.daemon import run
            from shardnet.client.abis import Abis
            from shardnet.client.abis.examples import with_example
            from shardnet.client.abis.publishing import publisher
            from shardnet.client.abis.watching import WatchedAbis
        abis = Abis()  # A node never publishes the working folder's ABIs by default.
        project = project_of(settings)
        current = WatchedAbis(settings.abi, project or Path()).current if settings.abi or project else lambda: abis
        run(settings, publisher(lambda: with_example(current())), launcher)
    finally:
        if launcher is not None:
            launcher.close()


def _hide_keys(settings: NodeConfig, *, is_observer: bool) -> None:
    """Keep the node's keys out of Git, with those of its network if the node is part of a network's folder."""
    folder = settings.node_key.parent
    if not is_observer and settings.genesis.resolve().parent == folder.resolve().parent:
        folder = settings.genesis.parent
    with suppress(OSError):  # The node reports a folder that it cannot create.
        if settings.genesis.exists():
            folder.mkdir(parents=True, exist_ok=True)
            hide_from_git(folder)
