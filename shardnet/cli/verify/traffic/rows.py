"""The options that choose the rows of a replay (docs/guide/traffic-files.md#choose-the-rows)."""

from __future__ import annotations

import click

from shardnet.cli.options import stacked

row_options = stacked(
    click.option("--skip", type=click.IntRange(0), default=0, show_default=True, help="Number of transactions to skip first."),
    click.option("--without-mints", is_flag=True, help="Leave out mints and burns: the rows from or to the zero address."),
    click.option("--plain-transfers", is_flag=True, help="Keep only transfers between two accounts without code, as BlockEmulator does."),
)
