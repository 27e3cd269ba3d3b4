"""The options that choose the rows of a replay, and the report's lines about rows (docs/reference/traffic-files.md#choose-the-rows)."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

import click

from shardnet.cli.options import stacked
from shardnet.client.format import counted

if TYPE_CHECKING:
    from shardnet.simulator.traffic.trace import Traffic

row_options = stacked(
    click.option("--skip", type=click.IntRange(0), default=0, show_default=True, help="Start after this number of transactions."),
    click.option("--without-mints", is_flag=True, help="Leave out mints and burns: the rows from or to the zero address."),
    click.option("--plain-transfers", is_flag=True, help="Keep only transfers between two accounts without code, as BlockEmulator does."),
)


def row_counts(traffic: Traffic) -> dict[str, object]:
    """Return the numbers of `row_notes`, for JSON."""
    return {"skipped": traffic.skipped, "mints": traffic.mints(), "burns": traffic.burns(), "left_out": traffic.left_out._asdict()}


def row_notes(traffic: Traffic, *, without_mints: bool, plain_transfers: bool) -> Iterator[str]:
    """Yield a sentence for each kind of row that was left out, or that may distort the result."""
    left_out = traffic.left_out
    if traffic.skipped:
        yield f"The replay starts after {counted(traffic.skipped, 'transactions')}."
    if left_out.without_sender:
        yield f"The replay leaves out {counted(left_out.without_sender, 'rows')} without a sender, such as rewards."
    if without_mints:
        yield f"--without-mints left out {counted(left_out.mints_and_burns, 'rows')} from or to the zero address."
    if plain_transfers:
        yield f"--plain-transfers left out {counted(left_out.not_plain, 'rows')} with a contract, or from an account to itself."
    if traffic.coinless:
        yield f"Delegate and static calls move no coins, but are replayed too: these rows had {traffic.coinless:,}."
    if traffic.mints() or traffic.burns():
        found = f"{counted(traffic.mints(), 'mints')} and {counted(traffic.burns(), 'burns')}"
        yield f"The zero address is replayed as one account, with {found}: --without-mints leaves them out."
