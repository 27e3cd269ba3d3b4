"""`shardnet scenario`: runs example revenue models on a live network."""

from __future__ import annotations

import time
from functools import partial
from pathlib import Path

import click

from primitives.support.texts import printable
from shardnet.cli.accounts.send import timeout_option
from shardnet.cli.options import SENDER, as_json, on_network, open_client, print_json

ALL = "all"
LOAD_MAX = 16
"""Largest value of the --load option."""


@click.group(epilog="Example: shardnet scenario run art")
def scenario() -> None:
    """Run example business models (scenarios) on a live network, and check that the money adds up."""


@scenario.command("list", epilog="Example: shardnet scenario list")
@as_json
def list_scenarios(as_json: bool) -> None:
    """List the scenarios."""
    from shardnet.apps.scenarios.packs import NAMES

    if as_json:
        print_json([{"name": name, "shows": shows} for name, shows in NAMES.items()])
        return
    for name, shows in NAMES.items():
        click.echo(f"{name:10} {shows}")


@scenario.command(epilog="Example: shardnet scenario run art")
@click.argument("name")
@click.option("--load", type=click.IntRange(1, LOAD_MAX), help="Number of concurrent plays on each shard.  [default: once]")
@click.option("--seed", type=click.IntRange(0, 2**32 - 1), default=1, show_default=True, help="Seed of all random choices.")
@click.option(
    "--from",
    "key",
    type=SENDER,
    default="faucet",
    show_default=True,
    help="Account that pays the actors: faucet, the number of a test account, or a secret key.",
)
@click.option("--yes", is_flag=True, help="Do not ask before a validator is slashed.")
@timeout_option
@on_network
def run(
    name: str, load: int | None, seed: int, key: str, yes: bool, timeout: float, data_dir: Path, node: int, rpc: str | None, as_json: bool
) -> int:
    """Play the scenario NAME, or all of them.

    The last line says whether all balances match the payments. If not, the exit code is 1.
    """
    from shardnet.apps.scenarios.chain import WrongNetwork
    from shardnet.apps.scenarios.packs import NAMES
    from shardnet.apps.scenarios.playing import PlayOptions, perform
    from shardnet.client.staking.requests import validator_key

    if name not in (*NAMES, ALL):
        raise click.BadParameter(f"there is no scenario {name!r}: choose one of {', '.join(NAMES)}, or all", param_hint="'NAME'")

    headings: list[str] = []  # Printed with the scenario's first output, because the scenario may be skipped.

    def announce() -> None:
        if headings:
            click.echo(headings.pop(), err=as_json)

    def agrees(prompt: str) -> bool:
        announce()
        return yes or click.confirm(prompt, err=as_json)

    results: list[bool] = []
    left_out: dict[str, list[str]] = {}
    for each in NAMES if name == ALL else [name]:
        started = time.monotonic()
        if name == ALL:
            headings[:] = [("\n" if results else "") + f"== {each}: {NAMES[each]}"]

        def report(sentence: str, started: float = started) -> None:
            announce()
            click.echo(f"{time.monotonic() - started:6.1f} s  {printable(sentence)}", err=as_json)

        wanted = PlayOptions(
            name=each,
            key=key,
            seed=seed,
            load=load or 0,
            seconds_max=timeout,
            validator_key=partial(validator_key, data_dir),
            agrees=agrees,
        )
        try:
            outcome = perform(partial(open_client, data_dir, node, rpc), wanted, report)
        except WrongNetwork as error:
            if name != ALL:
                raise
            left_out.setdefault(str(error), []).append(each)
            continue
        results.append(outcome.adds_up)
        if as_json:
            print_json(outcome.as_json())
        else:
            click.echo("\n" + "\n".join(outcome.lines()))
    for reason, names in left_out.items():
        click.echo(f"left out ({', '.join(names)}): {reason}", err=True)
    return 0 if results and all(results) else 1
