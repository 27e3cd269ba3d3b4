"""The options with which a benchmark selects the rules of its fresh networks."""

from __future__ import annotations

import click

from primitives.rules import NEWEST
from shardnet.cli.options import messages_per_block, stacked
from shardnet.cluster.fork_options import RULES_MIN

rules_options = stacked(
    click.option(
        "--rules",
        type=click.IntRange(RULES_MIN, NEWEST),
        metavar="VERSION",
        default=NEWEST,
        show_default=True,
        help="Version of the protocol rules of a fresh network.",
    ),
    messages_per_block,
)
