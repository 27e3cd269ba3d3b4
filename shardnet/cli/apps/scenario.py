"""`shardnet scenario`: runs a built-in revenue model, or a user's own, on a live network."""

from __future__ import annotations

import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, nullcontext, redirect_stdout
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from types import ModuleType
from typing import TYPE_CHECKING

import click

from primitives.errors import InvalidConfig
from primitives.support.paths import typed_path
from primitives.support.texts import printable
from shardnet.cli.accounts.send import timeout_option
from shardnet.cli.option_types import UserPath
from shardnet.cli.options import as_json, key_option, on_network, open_client, print_json

if TYPE_CHECKING:
    from shardnet.apps.scenarios.playing import Outcome, PlayOptions
    from shardnet.apps.scenarios.script import Script
    from shardnet.client.rpc import BatchClient

FILE = UserPath(dir_okay=False, writable=True, path_type=Path)
ALL = "all"
LOAD_MAX = 16
"""Largest value of the --load option."""
_UNBOOKED = "hint: book every payment of your own contracts with a Paid or Moved event, or with stage.record, and withdraw what they owe"


@click.group(epilog="Example: shardnet scenario run art")
def scenario() -> None:
    """Run business models (scenarios) on a live network, and check that the money adds up."""


@scenario.command("list", epilog="Example: shardnet scenario list art")
@click.argument("name", required=False)
@as_json
def list_scenarios(name: str | None, as_json: bool) -> None:
    """List the built-in scenarios, or the parameters of NAME, which is one of them or your own .py file."""
    from shardnet.apps.scenarios.packs import NAMES
    from shardnet.cli.apps.scenario_parameters import list_parameters

    if name is not None:
        with _open_script(name, or_all=False) as script:
            list_parameters(script, as_json)
    elif as_json:
        print_json([{"name": name, "shows": shows} for name, shows in NAMES.items()])
    else:
        for each, shows in NAMES.items():
            click.echo(f"{each:10} {shows}")


@scenario.command(epilog="Example: shardnet scenario run art --compare royalty_bp=0,500,2500 --chart royalties.svg")
@click.argument("name")
@click.option(
    "--set",
    "changes",
    multiple=True,
    metavar="NAME=VALUE",
    help="Change a parameter; can be repeated. shardnet scenario list art shows the parameters of art.",
)
@click.option(
    "--compare",
    "compared",
    multiple=True,
    metavar="NAME=A,B,...",
    help="Run once for each value of a parameter, and show the actors' results side by side.",
)
@click.option("--csv", "table", type=FILE, metavar="FILE", help="With --compare, also write a CSV file with the actors' accounts.")
@click.option("--chart", type=FILE, metavar="FILE", help="With --compare, also draw the results as SVG.")
@click.option("--load", type=click.IntRange(1, LOAD_MAX), help="Number of concurrent plays on each shard.  [default: once]")
@click.option("--seed", type=click.IntRange(0, 2**32 - 1), default=1, show_default=True, help="Seed of all random choices.")
@key_option("Account that pays the actors", default="faucet")
@click.option("--yes", is_flag=True, help="Do not ask before a validator is slashed.")
@timeout_option
@on_network
def run(
    *,
    name: str,
    changes: tuple[str, ...],
    compared: tuple[str, ...],
    table: Path | None,
    chart: Path | None,
    load: int | None,
    seed: int,
    key: str,
    yes: bool,
    timeout: float,
    data_dir: Path,
    node: int,
    rpc: str | None,
    as_json: bool,
) -> int:
    """Run the scenario NAME, which is a built-in scenario, all of them, or your own .py file.

    A file can deploy the contracts that are compiled in the current folder.

    The last line says whether all balances match the payments. If not, the exit code is 1.
    """
    from shardnet.apps.scenarios.playing import PlayOptions
    from shardnet.cli.apps.scenario_comparison import compare
    from shardnet.cli.apps.scenario_parameters import parse_changes
    from shardnet.client.staking.requests import validator_key

    if name == ALL and (changes or compared):
        raise InvalidConfig("--set" if changes else "--compare", "parameters belong to one scenario: give its name instead of all")
    if (table or chart) and not compared:
        raise InvalidConfig("--csv" if table else "--chart", "this option saves a comparison: add --compare NAME=VALUE,VALUE")
    options = PlayOptions(
        name=name, key=key, seed=seed, load=load or 0, seconds_max=timeout, validator_key=partial(validator_key, data_dir)
    )
    player = _Player(partial(open_client, data_dir, node, rpc), yes, as_json)
    if name == ALL:
        return 0 if player.report_all(options) else 1
    with _open_script(name, or_all=True) as script:
        options = replace(options, script=script, parameters=parse_changes(script, changes))
        if compared:
            adds_up = compare(player.play, script, options, compared, table=table, chart=chart, as_json=as_json).adds_up
        else:
            adds_up = player.report(options)
    if not adds_up and script.project is not None:
        click.echo(_UNBOOKED, err=True)
    return 0 if adds_up else 1


@contextmanager
def _open_script(name: str, *, or_all: bool) -> Iterator[Script]:
    """Yield the built-in scenario or the file called `name`. Within the block, an error in the file's code is reported with its line."""
    from shardnet.apps.scenarios.packs import NAMES
    from shardnet.apps.scenarios.project import Project
    from shardnet.apps.scenarios.script import Script, built_in
    from shardnet.testing.user_files import blaming, load_file

    def load() -> ModuleType:
        with redirect_stdout(sys.stderr):
            return load_file(typed_path(name))

    if name in NAMES:
        yield built_in(name)
    elif name.endswith(".py"):
        project = Project(Path(), lambda sentence: click.echo(f"warning: {sentence}", err=True))
        with blaming(typed_path(name)):
            yield Script(name, load(), load, project)
    else:
        choices = ", ".join([*NAMES, ALL] if or_all else NAMES)
        raise click.BadParameter(f"there is no scenario {name!r}: choose one of {choices}, or give a .py file", param_hint="'NAME'")


@dataclass(frozen=True, slots=True)
class _Player:
    """Runs scenarios and prints their narration, which goes to standard error if the results are JSON."""

    client: Callable[[], BatchClient]
    always_agrees: bool
    as_json: bool

    def play(self, options: PlayOptions, heading: str = "") -> Outcome:
        """Run a scenario and return its outcome. The heading is printed with its first output, because it may turn out unable to run."""
        from shardnet.apps.scenarios.playing import perform

        started = time.monotonic()
        headings = [heading] if heading else []

        def announce() -> None:
            if headings:
                click.echo(headings.pop(), err=self.as_json)

        def agrees(prompt: str) -> bool:
            announce()
            return self.always_agrees or click.confirm(prompt, err=self.as_json)

        def tell(sentence: str) -> None:
            announce()
            click.echo(f"{time.monotonic() - started:6.1f} s  {printable(sentence)}", err=self.as_json)

        # A `print` in a user's file must not end up in the JSON.
        with redirect_stdout(sys.stderr) if self.as_json else nullcontext():
            return perform(self.client, replace(options, agrees=agrees), tell)

    def report(self, options: PlayOptions, heading: str = "") -> bool:
        """Run a scenario and print its report. Return whether its accounts add up."""
        outcome = self.play(options, heading)
        if self.as_json:
            print_json(outcome.as_json())
        else:
            click.echo("\n" + "\n".join(outcome.lines()))
        return outcome.adds_up

    def report_all(self, options: PlayOptions) -> bool:
        """Run every scenario that suits the network. Return whether at least one ran, and all accounts add up."""
        from shardnet.apps.scenarios.chain import WrongNetwork
        from shardnet.apps.scenarios.packs import NAMES

        results: list[bool] = []
        left_out: dict[str, list[str]] = {}
        for name, shows in NAMES.items():
            try:
                results.append(self.report(replace(options, name=name), ("\n" if results else "") + f"== {name}: {shows}"))
            except WrongNetwork as error:
                left_out.setdefault(str(error), []).append(name)
        for reason, names in left_out.items():
            click.echo(f"left out ({', '.join(names)}): {reason}", err=True)
        return bool(results) and all(results)
