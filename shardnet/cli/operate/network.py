"""`shardnet stop`, `shardnet down` and `shardnet logs`: stop a local network and show its logs."""

from __future__ import annotations

import os
import signal
import time
from contextlib import closing
from pathlib import Path

import click

from primitives.errors import StartupRefused, UserError
from primitives.support.texts import printable
from shardnet.cli.options import as_json, data_dir, print_json, require_node, running_dev
from shardnet.cli.other_network import require_no_network_elsewhere
from shardnet.cli.signals import until_ctrl_c
from shardnet.client.hints import start_command, stop_command
from shardnet.cluster.layout import Layout, how_to_start, require_options
from shardnet.cluster.logfiles import LogFollower, has_log, parse_line, read_lines
from shardnet.cluster.processes import find_nodes, network_on_port, terminate
from shardnet.cluster.supervisor import find_supervisor

STOP_TIMEOUT_SECONDS = 30.0
"""Time to wait for the supervisor process to exit. It is well above the 9 s that the supervisor gives a hung node before killing it."""
_WATCH_SECONDS = 0.1


@click.command(epilog="Example: shardnet down")
@data_dir
@as_json
def down(data_dir: Path, as_json: bool) -> None:
    """Stop the network in a folder. Its data is kept."""
    layout = Layout(data_dir)
    if (url := running_dev(data_dir)) is not None:
        click.echo(f"shardnet dev keeps running at {url}: stop it with Ctrl-C in its terminal", err=True)
    require_no_network_elsewhere(layout, lambda other: f"stop it with {stop_command(other)}")
    options = require_options(layout, "run this command in the folder where you started the network")
    supervisor = find_supervisor(layout)
    if supervisor is not None:
        os.kill(supervisor, signal.SIGTERM)
        deadline = time.monotonic() + STOP_TIMEOUT_SECONDS
        while find_supervisor(layout) is not None:
            if time.monotonic() > deadline:
                again = stop_command(data_dir)
                raise UserError(f"the network's supervisor did not stop in time: kill it with kill -9 {supervisor}, then run {again} again")
            time.sleep(_WATCH_SECONDS)
    nodes = find_nodes(layout, options)
    forced = terminate(nodes.values())
    was_running = supervisor is not None or bool(nodes)
    if as_json:
        print_json({"was_running": was_running, "forced": forced})
    else:
        click.echo(f"stopped; {start_command(data_dir)} continues the chains" if was_running else f"no network runs on {data_dir}")
        if not was_running and (other := network_on_port(options.rpc_port_of(options.here[0], 0))) is not None:
            click.echo(f"the network in {other} keeps running on the same ports: stop it with {stop_command(other)}", err=True)


stop = click.Command(
    "stop", params=down.params, callback=down.callback, help=down.help, epilog="Example: shardnet stop\nIn a clone: make stop"
)


@click.command(epilog="Example: shardnet logs --node 2 -f")
@data_dir
@click.option("--node", type=click.IntRange(0), help="Show only this node.")
@click.option("-n", "--lines", type=click.IntRange(0, 100_000), default=50, show_default=True, help="Number of lines per node.")
@click.option("-f", "--follow", is_flag=True, help="Keep printing new lines until Ctrl-C.")
@as_json
def logs(data_dir: Path, node: int | None, lines: int, follow: bool, as_json: bool) -> None:
    """Show the logs of all nodes, ordered by time."""
    layout = Layout(data_dir)
    require_no_network_elsewhere(layout)
    options = require_options(layout)
    if node is not None:
        require_node(layout, options, node)
    chosen = [index for index in (options.here if node is None else [node]) if has_log(layout, index)]
    if not chosen:
        advice = how_to_start(layout) if find_supervisor(layout) is None else "try again once a node has written its next line"
        raise StartupRefused(f"no node of {data_dir} has a log yet: {advice}")
    # Open the follower before reading the last lines, so that no line is missed in between.
    with until_ctrl_c(follow), closing(LogFollower(layout, chosen if follow else [])) as follower:
        for line in read_lines(layout, chosen, lines):
            _print_line(line.node, line.text, as_json, is_alone=node is not None)
        for index, text in follower.lines() if follow else ():
            _print_line(index, text, as_json, is_alone=node is not None)


def _print_line(index: int, line: str, as_json: bool, is_alone: bool) -> None:
    if as_json:
        print_json({"node": index, "line": parse_line(line)})
    else:
        click.echo(printable(line if is_alone else f"node {index} | {line}"))
