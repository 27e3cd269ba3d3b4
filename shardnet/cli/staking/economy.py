"""`shardnet economy`: shows the coin flows of past epochs and simulates economic policies."""

from __future__ import annotations

import csv
import io
import itertools
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import asdict
from pathlib import Path
from typing import TYPE_CHECKING

import click
from click.core import ParameterSource

from primitives.api.economy import EpochEconomy
from primitives.economy import COIN
from primitives.errors import UserError
from primitives.support.texts import printable, spreadsheet_text
from shardnet.cli.option_types import UserPath
from shardnet.cli.options import as_json, on_network, open_client, print_json
from shardnet.cli.staking.chart import draw_chart, require_svg_name, year_axis
from shardnet.client.api.reading import parse
from shardnet.client.format import counted, round_coins, show_coins
from shardnet.client.idle_chains import is_idle
from shardnet.client.rpc import Client

if TYPE_CHECKING:
    from consensus.economy.years import Row, Scenario

FILE = UserPath(dir_okay=False, path_type=Path)


@click.group(invoke_without_command=True, epilog="Example: shardnet economy --epochs 5")
@click.option("--epochs", type=click.IntRange(1, 1000), default=1, show_default=True, help="Number of epochs to show, the newest last.")
@on_network
@click.pass_context
def economy(context: click.Context, epochs: int, data_dir: Path, node: int, rpc: str | None, as_json: bool) -> int:
    """Show where the coins of past epochs went. To try out policies without a network, use economy simulate.

    The exit code is 1 if a balance, such as the treasury's, changed by an amount that the recorded inflows and outflows do not explain.
    """
    if context.invoked_subcommand is not None:
        _warn_of_ignored_options(context)
        return 0

    return show_accounts(open_client(data_dir, node, rpc), epochs, as_json)


def _warn_of_ignored_options(context: click.Context) -> None:
    """Warn of each option that was given before `simulate`, where it has no effect."""
    for option in context.command.params:
        if option.name and context.get_parameter_source(option.name) is ParameterSource.COMMANDLINE:
            click.echo(f"warning: {option.opts[0]} is ignored: economy simulate reads only the options that follow simulate", err=True)


@economy.command(epilog="Example: shardnet economy simulate --policy policies.toml --years 10 --csv policies.csv --chart policies.svg")
@click.option(
    "--policy",
    type=UserPath(exists=True, dir_okay=False, path_type=Path),
    metavar="FILE",
    help="TOML file with a table for each policy. Without it, the default policy runs.",
)
@click.option("--years", type=click.IntRange(1, 100), default=10, show_default=True, help="Years to simulate, with one epoch per day.")
@click.option("--csv", "table", type=FILE, metavar="FILE", help="Also write a CSV file with twelve rows per year and policy.")
@click.option("--chart", type=FILE, metavar="FILE", help="Also draw the policies as SVG.")
@as_json
def simulate(policy: Path | None, years: int, table: Path | None, chart: Path | None, as_json: bool) -> None:
    """Simulate economic policies over years, without a network, and compare them.

    The simulation uses the same end-of-epoch rules as the beacon chain. It warns on standard error if it cannot follow a policy,
    for example because users run out of coins for the fees.
    """
    from shardnet.cli.staking.policies import read_policies

    require_svg_name(chart)
    cases = {name: _simulate_policy(name, scenario, years) for name, scenario in read_policies(policy).items()}
    if table is not None:
        table.write_text(_as_csv(cases), encoding="utf-8")
    if chart is not None:
        chart.write_text(_as_chart(cases, years), encoding="utf-8")
    if as_json:
        print_json({name: [_as_data(row) for row in rows] for name, rows in cases.items()})
        return
    click.echo(_as_text(cases, years))
    for path in (table, chart):
        if path is not None:
            click.echo(f"wrote {path}")


def _simulate_policy(name: str, scenario: Scenario, years: int) -> list[Row]:
    """Simulate one policy and return its rows. Print a warning for each way in which the simulation could not follow it."""
    from consensus.economy.shortfalls import Shortfalls
    from consensus.economy.years import simulate

    shortfalls = Shortfalls()
    rows = list(simulate(scenario, years, shortfalls))
    for sentence in shortfalls.describe(scenario.rules):
        click.echo(f"warning: [{printable(name)}] {sentence}", err=True)
    return rows


Measure = Callable[["Row", "Row"], float]
"""A function (first row, current row) -> value to plot. For example, it computes supply growth from two rows of a simulation."""
MEASURES: dict[str, Measure] = {
    "Supply, change in %": lambda first, row: 100 * (row.supply / first.supply - 1),
    "Staked, % of all coins": lambda first, row: 100 * (row.owners + row.delegators) / max(row.supply, 1),
    "Yield of delegations, % per year": lambda first, row: row.yield_percent,
    "Treasury, % of all coins": lambda first, row: 100 * row.treasury / max(row.supply, 1),
}
COIN_FIELDS = ("supply", "issued", "burned", "owners", "delegators", "treasury", "others")
PART_LABELS = {"commission": "commission, including what validators pay themselves on their own stake"}
"""Labels for the parts of an epoch's rewards whose names alone would mislead."""


def _as_data(row: Row) -> dict[str, object]:
    """Convert a simulation row to JSON data. Wei amounts become strings, because many parsers read numbers as floats."""
    return {name: str(value) if name in COIN_FIELDS else value for name, value in asdict(row).items()}


def _as_csv(cases: Mapping[str, Sequence[Row]]) -> str:
    """Format the simulation results as CSV, with amounts in whole coins."""
    written = io.StringIO()
    writer = csv.writer(written, lineterminator="\n")
    writer.writerow(("policy", "epoch", *COIN_FIELDS, "yield_percent"))
    for name, rows in cases.items():
        for row in rows:
            coins = (getattr(row, field) // COIN for field in COIN_FIELDS)
            writer.writerow((spreadsheet_text(name), row.epoch, *coins, round(row.yield_percent, 3)))
    return written.getvalue()


def _as_chart(cases: Mapping[str, Sequence[Row]], years: int) -> str:
    panels = {label: {name: [measure(rows[0], row) for row in rows] for name, rows in cases.items()} for label, measure in MEASURES.items()}
    what = "one policy" if len(cases) == 1 else f"{len(cases)} policies"
    return draw_chart(f"{what[0].upper()}{what[1:]} over {counted(years, 'years')}", panels, year_axis(years))


def _as_text(cases: Mapping[str, Sequence[Row]], years: int) -> str:
    """Format the simulation results as a table with one column per policy."""
    from consensus.economy.years import ROWS_PER_YEAR

    lines = [["", *map(printable, cases)]]
    for year in sorted({1, 5, years} & set(range(years + 1))):
        changes = (100 * (rows[year * ROWS_PER_YEAR].supply / rows[0].supply - 1) for rows in cases.values())
        lines.append([f"supply after {counted(year, 'years')}", *(f"{change:+.1f} %" for change in changes)])
    for field, label in (
        ("issued", "issued"),
        ("burned", "burned"),
        ("treasury", "treasury"),
        ("owners", "staked by validators"),
        ("delegators", "delegated"),
        ("others", "not staked"),
    ):
        lines.append([f"{label}, coins", *(f"{getattr(rows[-1], field) // COIN:,}" for rows in cases.values())])
    lines.append(["yield of delegations", *(f"{rows[-1].yield_percent:.1f} %" for rows in cases.values())])
    widths = [max(map(len, column)) for column in zip(*lines, strict=True)]
    return "\n".join(
        "  ".join([line[0].ljust(widths[0]), *(cell.rjust(width) for cell, width in zip(line[1:], widths[1:], strict=True))]).rstrip()
        for line in lines
    )


def show_accounts(client: Client, epochs: int, as_json: bool) -> int:
    """Print the coin flows of the last completed epochs. Return exit code 1 if they do not add up, else 0."""
    raw = client.call("beacon_getEconomyHistory", None, hex(epochs))
    found = parse("beacon_getEconomyHistory", raw, list[EpochEconomy])
    if not found:
        wait = "wait for the first, which takes five minutes on an idle default network"
        remedy = "end one with dev_jumpEpoch" if is_idle(client.call) else wait
        raise UserError(f"no epoch has ended yet: {remedy}")
    wrong = {accounts.epoch: _wrong_terms(accounts) for accounts in found}
    # Each epoch must open with the closing balances of the previous one.
    for before, after in itertools.pairwise(found):
        closing = before.closing.by_name()
        wrong[after.epoch] += [name for name, wei in after.opening.by_name().items() if wei != closing[name]]
    is_sound = not any(wrong.values())
    if as_json:
        print_json({"epochs": raw, "ok": is_sound})
        return 0 if is_sound else 1
    for accounts in found:
        _print(accounts, wrong[accounts.epoch])
    return 0 if is_sound else 1


def _wrong_terms(accounts: EpochEconomy) -> list[str]:
    """Check an epoch's bookkeeping. Return the names of the accounts, such as "treasury", whose balances do not add up."""
    # The key None collects the coins that were issued or burned.
    inflow = Counter[str | None]()
    for flow in accounts.flows:
        inflow[flow.source] -= flow.value
        inflow[flow.target] += flow.value
    opening = accounts.opening.by_name()
    return [name for name, wei in accounts.closing.by_name().items() if wei != opening[name] + inflow[name]]


def _print(accounts: EpochEconomy, wrong: list[str]) -> None:
    show, width = (show_coins, 32) if wrong else (round_coins, 18)  # a mismatch may be a single wei
    click.echo(f"epoch {accounts.epoch}")
    for flow in accounts.flows:
        if flow.value:
            way = f"{_words(flow.source or 'issued')} to {_words(flow.target or 'burned')}"
            click.echo(f"  {way:26} {show(flow.value):>{width}}  {_words(flow.name)}")
    for name, wei in accounts.parts.by_name().items():
        if wei:
            click.echo(f"  {'of that':26} {show(wei):>{width}}  {PART_LABELS.get(name) or _words(name)}")
    closing = accounts.closing.by_name()
    for name, opening in accounts.opening.by_name().items():
        if opening or closing[name]:
            click.echo(f"  {_words(name):26} {show(opening):>{width}} -> {show(closing[name])}")
    click.echo("  everything adds up" if not wrong else f"  DOES NOT ADD UP: {', '.join(map(_words, wrong))}", err=bool(wrong))


def _words(name: str) -> str:
    """Convert a camelCase JSON key to printable lower-case words."""
    return "".join(f" {letter.lower()}" if letter.isupper() else letter for letter in printable(name))
