"""`shardnet up`: creates or resumes a local network, in the foreground by default."""

from __future__ import annotations

from typing import Any

import click

from shardnet.cli.help_layout import CommandWithSections
from shardnet.cli.operate.display import TableDisplay, choose_display, describe, describe_size, print_addresses, ready_after
from shardnet.cli.operate.help_sections import NETWORK_SECTIONS
from shardnet.cli.operate.launch_options import launch_options, parse_launch
from shardnet.cli.operate.next_steps import next_steps
from shardnet.cli.operate.preparing import Prepared, prepare
from shardnet.cli.options import as_json, print_json
from shardnet.cli.signals import until_ctrl_c
from shardnet.client.hints import stop_command
from shardnet.cluster.generation.configs import verifying_nodes
from shardnet.cluster.generation.forgery import describe_committees, describe_forgery
from shardnet.cluster.generation.growth import configured_nodes, describe_growth
from shardnet.cluster.generation.keep import describe_pruning
from shardnet.cluster.generation.year import describe_year
from shardnet.cluster.layout import Layout, Options
from shardnet.cluster.supervisor import Supervisor, lock_folder, start_detached


@click.command(
    cls=CommandWithSections,
    sections=NETWORK_SECTIONS,
    epilog="Example: shardnet up --nodes 4 --shards 2\nIn a clone: make up ARGS=--detach",
)
@launch_options
@click.option("--detach", is_flag=True, help="Return once the network is ready. Stop it with shardnet stop.")
@as_json
def up(detach: bool, as_json: bool, **values: Any) -> None:
    """Start a local network with one process per node, or resume the one in the folder.

    It runs in the foreground unless you add --detach. The options for size, blocks and protocol apply only to a new network.
    """
    launch = parse_launch(values)
    layout = launch.layout
    with until_ctrl_c(not detach), lock_folder(layout):
        prepared = prepare(launch)
        if not as_json:
            _announce(layout, prepared)
        if not detach:
            _run(layout, prepared.options, as_json)
            return
    # The lock is released here, so that the detached supervisor can take it.
    _detach(layout, prepared.options, as_json)


def _detach(layout: Layout, options: Options, as_json: bool) -> None:
    """Start the network in the background, and print its addresses once it is ready."""
    seconds = start_detached(layout, lambda sentence: click.echo(sentence, err=True))
    if as_json:
        print_json({"event": "ready", "seconds": round(seconds, 2)} | describe(layout, options))
    else:
        print_addresses(layout, options)
        click.echo(next_steps(layout, options, is_detached=True))
        click.echo(ready_after(options, seconds, stop_command(layout.folder)))


def _announce(layout: Layout, prepared: Prepared) -> None:
    options = prepared.options
    click.echo(f"starting {describe_size(layout, options)}")
    click.echo(describe_committees(options))
    click.echo(describe_forgery(options))
    growth = describe_growth(options, configured_nodes(layout, options))
    for line in (*describe_year(options), *describe_pruning(layout, options), *growth, *prepared.node_notes()):
        click.echo(line)
    verifying = verifying_nodes(layout, options)
    if not verifying:
        click.echo("contract verification is off: --compiler turns it on")
    elif len(verifying) < len(options.here):
        click.echo(f"contract verification is on, only at node {', '.join(map(str, verifying))}")
    else:
        click.echo("contract verification is on")


def _run(layout: Layout, options: Options, as_json: bool) -> None:
    display = choose_display(layout, options, as_json)
    try:
        Supervisor(layout, options, display).run()
    finally:
        if isinstance(display, TableDisplay):
            display.close()
    if not as_json:
        click.echo("stopped; the same command continues the chains")
