"""`shardnet chaos`: injects temporary failures into a local network."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import click

from primitives.errors import InvalidConfig, StartupRefused, UserError
from primitives.support.json_files import UNUSABLE, read_json
from shardnet.cli.options import as_json, data_dir, print_json, require_node
from shardnet.cli.other_network import require_no_network_elsewhere
from shardnet.cli.signals import sigterm_as_interrupt
from shardnet.client.hints import start_command
from shardnet.cluster.faults.chaos import Fault, Kill, Partition, Pause, Slow, await_progress, finalized_heights, parse_groups
from shardnet.cluster.layout import Layout, Options, require_options

_PATHS = {"own": "pages from executors", "push": "into gossip", "answer": "in responses to peers"}
SECONDS_MIN = 0.1
SECONDS_MAX = 3600.0
_UNITS = {"ms": 0.001, "s": 1.0, "m": 60.0, "": 1.0}


class Duration(click.ParamType[float]):
    """Option type for a duration such as `30s`, `500ms` or `2m`. Converts it to seconds."""

    name = "duration"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> float:
        if isinstance(value, float):
            return value
        number = str(value).rstrip("ms")
        unit = str(value)[len(number) :]
        try:
            seconds = float(number) * _UNITS[unit]
        except (ValueError, KeyError):
            self.fail(f"{value!r} is not a duration: write it as 30s, 500ms or 2m", param, ctx)
        if not SECONDS_MIN <= seconds <= SECONDS_MAX:
            self.fail(f"{value} is out of range: use {SECONDS_MIN:g} s to {SECONDS_MAX / 60:g} min", param, ctx)
        return seconds


for_seconds = click.option("--for", "seconds", type=Duration(), default="30s", show_default=True, help="Duration of the fault.")


@click.group(epilog="Example: shardnet chaos partition 0,1/2,3 --for 30s")
def chaos() -> None:
    """Inject temporary failures into a local network. Each command has --for and --json.

    When the time is up, or at Ctrl-C, the command restores the network and reports how long each chain took to recover.
    """


@chaos.command(
    short_help="Separate nodes into groups.",
    epilog="Example: shardnet chaos partition 0,1/2,3 --for 30s\nOne node against all others: shardnet chaos partition 3",
)
@click.argument("groups", metavar="GROUPS")
@for_seconds
@data_dir
@as_json
def partition(groups: str, seconds: float, data_dir: Path, as_json: bool) -> None:
    """Split the nodes into GROUPS that cannot reach each other, such as 0,1/2,3."""
    layout, options = require_devnet(data_dir)
    run_fault(Partition(layout, options, parse_groups(groups, options.nodes)), seconds, as_json)


@chaos.command(short_help="Kill a node and restart it.", epilog="Example: shardnet chaos kill 2 --for 10s")
@click.argument("node", type=int)
@for_seconds
@data_dir
@as_json
def kill(node: int, seconds: float, data_dir: Path, as_json: bool) -> None:
    """Kill the process of NODE, as kill -9 does, and restart it after the time given with --for."""
    layout, options = require_devnet(data_dir, node)
    run_fault(Kill(layout, options, node), seconds, as_json)


@chaos.command(short_help="Pause a node.", epilog="Example: shardnet chaos pause 1 --for 15s")
@click.argument("node", type=int)
@for_seconds
@data_dir
@as_json
def pause(node: int, seconds: float, data_dir: Path, as_json: bool) -> None:
    """Pause the process of NODE."""
    layout, options = require_devnet(data_dir, node)
    run_fault(Pause(layout, options, node), seconds, as_json)


@chaos.command(short_help="Delay the messages of a node.", epilog="Example: shardnet chaos slow 3 --delay 800ms --for 1m")
@click.argument("node", type=int)
@click.option("--delay", type=Duration(), default="500ms", show_default=True, help="Additional delay of the node's gossip.")
@for_seconds
@data_dir
@as_json
def slow(node: int, delay: float, seconds: float, data_dir: Path, as_json: bool) -> None:
    """Delay all gossip of NODE."""
    if delay > 60:
        raise InvalidConfig("--delay", "the delay is over 60s: to stall a node for longer, use shardnet chaos pause")
    layout, options = require_devnet(data_dir, node)
    run_fault(Slow(layout, options, node, round(delay * 1000)), seconds, as_json)


def _is_devnet(layout: Layout) -> bool:
    """Return whether the genesis file allows faults. Raise `StartupRefused` if it is unusable."""
    try:
        return bool(read_json(layout.genesis)["parameters"]["devnet"])
    except UNUSABLE as error:
        raise StartupRefused(f"{layout.genesis} cannot be used ({error}): restore it from a backup") from error


def require_devnet(folder: Path, node: int = 0) -> tuple[Layout, Options]:
    """Return the layout and options of the running, single-machine development network that has `node`. Otherwise raise an error."""
    layout = Layout(folder)
    require_no_network_elsewhere(layout)
    options = require_options(layout)
    if not _is_devnet(layout):
        raise UserError(f"the network in {folder} is not a development network, so it accepts no faults")
    if options.only is not None or options.hosts is not None:
        raise UserError(f"other machines run nodes of the network in {folder}: faults can be injected only if one machine runs all nodes")
    require_node(layout, options, node, "NODE")
    if not finalized_heights(layout, options):
        raise UserError(f"no node of {folder} answers: start the network with {start_command(folder)}")
    return layout, options


def run_fault(fault: Fault, seconds: float, as_json: bool) -> None:
    """Inject a fault, remove it after `seconds`, and report how long each chain takes to recover."""

    def report(event: str, sentence: str, **fields: object) -> None:
        if as_json:
            print_json({"event": event} | fields)
        else:
            click.echo(sentence)

    before = finalized_heights(fault.layout, fault.options)
    with sigterm_as_interrupt():
        try:
            fault.inject(seconds)
            report("began", f"{fault.sentence}, for {seconds:g} s; Ctrl-C ends it at once", fault=fault.sentence, seconds=seconds)
            fault.wait(seconds)
        except KeyboardInterrupt:
            report("interrupted", "ended early")
        if met := fault.affected_pages():
            report("met", "affected: " + ", ".join(f"{pages} {_PATHS[way]}" for way, pages in met.items()), pages=met)
        _end(fault)
        # The only node of a network may still be restarting.
        since = finalized_heights(fault.layout, fault.options) or before
        pace = f"an idle chain has one every {fault.options.idle_block_time_ms / 1000:g} s"
        report("ended", f"restored; waiting for a new final block of each chain on every node ({pace})", final=since)
        for chain, taken in await_progress(fault, since, lambda sentence: click.echo(sentence, err=True)):
            report("went_on", f"{chain} recovered after {taken:.1f} s", chain=chain, seconds=round(taken, 2))


def _end(fault: Fault) -> None:
    try:
        fault.end()
    except KeyboardInterrupt:
        fault.require_network()
        raise UserError(f"interrupted before the network was restored: {fault.remedy}") from None
    except UserError:
        # If the network is shutting down, report that instead of the order that failed.
        fault.require_network()
        raise
    fault.require_network()
