"""The command line of `shardnet bench WORKLOAD.py`."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext, redirect_stdout
from dataclasses import asdict
from pathlib import Path
from typing import Any

import click
from click.core import ParameterSource
from rich.console import Console
from rich.progress import Progress, SpinnerColumn, TextColumn, TimeElapsedColumn

from primitives.errors import InvalidConfig
from primitives.parameters import Parameters
from primitives.rules import NEWEST
from shardnet.cli.main import CONTEXT_SETTINGS
from shardnet.cli.option_types import FloatRange, Percents, ShardCounts, UserPath
from shardnet.cli.options import AMOUNT, as_json, key_option, messages_per_block, print_json
from shardnet.cli.signals import sigterm_as_interrupt
from shardnet.cli.verify.workload.files import claim_folder, result_paths, write_files
from shardnet.cli.verify.workload.report import describe
from shardnet.cluster.fork_options import FORK_NAMES, RULES_MIN
from shardnet.workload.results import Study
from shardnet.workload.study import Request, study_in_rounds, study_running

SHARDS_MAX = 16
USERS_MAX = 1_000
BLOCKS_MAX = 10_000
_OF_ROUNDS = ("shards", "gas_limit", "rules", "hardfork", "messages_per_block")
_OF_RPC = ("rate", "chain_id", "payer")


@click.command(epilog="Example: shardnet bench workload.py --shards 1,2,4 --cross 10%", context_settings=CONTEXT_SETTINGS)
@click.option("--shards", type=ShardCounts(SHARDS_MAX), default="1,2,4", show_default=True, help="Numbers of shards to compare.")
@click.option("--cross", type=Percents(), default="10%", show_default=True, help="Shares of the actions that use another shard.")
@click.option("--users", type=click.IntRange(1, USERS_MAX), default=8, show_default=True, help="Users on each shard.")
@click.option("--coins", type=AMOUNT, default="100", show_default=True, help="Coins of each user.")
@click.option("--blocks", type=click.IntRange(4, BLOCKS_MAX), default=16, show_default=True, help="Block times that are measured per row.")
@click.option(
    "--gas-limit",
    type=click.IntRange(2_000_000, Parameters().gas_limit),
    show_default="room for 12 of the largest calls",
    help="Gas limit of the measured blocks. Larger blocks take longer to run.",
)
@click.option("--rules", type=click.IntRange(RULES_MIN, NEWEST), metavar="VERSION", show_default=str(NEWEST), help="Protocol version.")
@click.option("--hardfork", type=click.Choice(FORK_NAMES), show_default="osaka", help="Ethereum fork of the shards.")
@messages_per_block
@click.option("--rpc", metavar="URL", is_eager=True, help="Load the network that runs at this JSON-RPC address, and spend coins there.")
@click.option("--rate", type=FloatRange(0.1, 100_000), show_default="full speed", help="With --rpc: actions to start per second.")
@click.option(
    "--chain-id",
    type=click.IntRange(min=1),
    default=Parameters().chain_id_base,
    show_default=True,
    help="With --rpc: the chain id that shard 0 must have. Nothing is sent to any other network.",
)
@key_option("With --rpc, the account that runs the setup and pays the users", default="faucet", name="payer")
@click.option("--out", type=UserPath(file_okay=False, path_type=Path), help="Also write a CSV table and a chart to this folder.")
@as_json
@click.pass_context
def workload(context: click.Context, /, out: Path | None, as_json: bool, **values: Any) -> None:
    """Measure whether sharding helps your application.

    The file has a function setup(net, users), and one or more functions action_NAME(app, user, shard, random). shardnet init writes an
    example. Run this command in the project's folder.
    """
    path: Path = context.obj
    _check_combination(context, values["rpc"] is not None)
    request = Request(
        path=path, cross_percents=values["cross"], users_per_shard=values["users"], user_wei=values["coins"], blocks=values["blocks"]
    )
    with sigterm_as_interrupt(), nullcontext() if out is None else claim_folder(out, path):
        # A `print` in the workload must not end up in the JSON.
        with redirect_stdout(sys.stderr) if as_json else nullcontext(), _Display.showing() as display:
            study = _run(request, values, display)
        if as_json:
            print_json(asdict(study))
        else:
            click.echo(describe(study))
        if out is not None:
            write_files(out, path, study)
            click.echo("wrote {} and {}".format(*result_paths(out, path)), err=True)


def _check_combination(context: click.Context, has_rpc: bool) -> None:
    for option in context.command.params:
        is_given = context.get_parameter_source(option.name or "") is ParameterSource.COMMANDLINE
        if is_given and has_rpc and option.name in _OF_ROUNDS:
            raise InvalidConfig(option.opts[0], "a running network has its own settings: remove this option, or --rpc")
        if is_given and not has_rpc and option.name in _OF_RPC:
            raise InvalidConfig(option.opts[0], "this option needs a running network: start one with shardnet start, and add --rpc")


def _run(request: Request, values: dict[str, Any], display: _Display) -> Study:
    if values["rpc"] is not None:
        return study_running(request, values["rpc"], values["chain_id"], values["payer"], values["rate"], display)
    names = [name for name in ("rules", "hardfork", "messages_per_block") if values[name] is not None]
    options = [f"--{name.replace('_', '-')}={values[name]}" for name in names]
    return study_in_rounds(request, values["shards"], values["gas_limit"], options, display)


class _Display:
    """Shows the stage and a count of actions on standard error. Without a terminal, it prints a line for each stage."""

    def __init__(self, progress: Progress) -> None:
        self._progress = progress
        self._task = progress.add_task("starting", total=None)

    @classmethod
    @contextmanager
    def showing(cls) -> Iterator[_Display]:
        columns = SpinnerColumn(), TextColumn("{task.description}"), TextColumn("({task.completed:,} actions)"), TimeElapsedColumn()
        console = Console(stderr=True)
        with Progress(*columns, console=console, transient=True, refresh_per_second=4, disable=not console.is_terminal) as progress:
            yield cls(progress)

    def begin(self, stage: str) -> None:
        self._progress.update(self._task, description=stage)
        if self._progress.disable:
            click.echo(stage, err=True)

    def advance(self, actions: int) -> None:
        self._progress.advance(self._task, actions)
