"""The options that choose the web pages that may call JSON-RPC, for all commands that start a network."""

from __future__ import annotations

import click

from primitives.settings.origins import LOCALHOST, parse_origins
from shardnet.cli.options import stacked


def _origins(context: click.Context, option: click.Parameter, texts: tuple[str, ...]) -> tuple[str, ...] | None:
    if not texts:
        return None
    try:
        origins = parse_origins(texts)
    except ValueError as error:
        raise click.BadParameter(str(error)) from error
    if not origins:
        raise click.BadParameter("the origin is empty: write one like https://app.example, or use --no-cors")
    return origins


origin_options = stacked(
    click.option(
        "--allow-origin",
        multiple=True,
        metavar="ORIGIN",
        callback=_origins,
        show_default=LOCALHOST,
        help="Web pages that may call JSON-RPC: an origin such as https://app.example, localhost, or * for all. Repeatable.",
    ),
    click.option("--no-cors", "has_no_cors", is_flag=True, help="Let no web page call JSON-RPC, except the explorer."),
)
"""Adds the options to a command. `allow_origin` arrives as None if it is omitted."""
