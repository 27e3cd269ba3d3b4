"""Translates the variables of a new Compose network into options of `shardnet genesis`, and errors back."""

from __future__ import annotations

import os
import re
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

import click

from primitives.errors import InvalidConfig, UserError
from shardnet.cli.named_accounts import MNEMONIC_VARIABLE
from shardnet.cli.operate.genesis import genesis

FUNDING_VARIABLE = "FUNDED_ACCOUNTS"
VARIABLES = {
    "--shards": "GENESIS_SHARDS",
    "--block-time": "GENESIS_BLOCK_TIME",
    "--idle-block-time": "GENESIS_IDLE_BLOCK_TIME",
    "--chain-id-base": "GENESIS_CHAIN_ID_BASE",
    "--committees": "COMMITTEES",
    "--mnemonic": MNEMONIC_VARIABLE,
    "--funded-accounts": FUNDING_VARIABLE,
}
WITHHELD = ("SHARDNET_TRUSTED_ROOT", "SHARDNET_UPGRADE_TO")
"""Settings that the nodes do not get. A value that was exported for another network would halt this one, or upgrade it for good."""


@contextmanager
def genesis_context(arguments: Sequence[str]) -> Iterator[click.Context]:
    """Yield the context of `shardnet genesis`, parsed from `arguments` and the variables that are not empty.

    An error of the parser or of the `with` block becomes an `InvalidConfig` that names variables in place of their options.
    """
    with tempfile.TemporaryDirectory() as folder:
        funding = Path(folder, FUNDING_VARIABLE)
        given = {option: os.environ[name] for option, name in VARIABLES.items() if os.environ.get(name)}
        if "--funded-accounts" in given:
            funding.write_bytes(os.fsencode(given["--funded-accounts"]))
            given["--funded-accounts"] = str(funding)
        try:
            yield genesis.make_context("genesis", [*arguments, *map("=".join, given.items())])
        except (UserError, click.ClickException) as error:
            text = error.format_message() if isinstance(error, click.ClickException) else str(error)
            raise InvalidConfig("", name_variables(text.replace(str(funding), "the list"))) from None


def name_variables(text: str) -> str:
    """Return `text` with each option replaced by its variable, if it has one."""
    return re.sub(r"(?:option )?(--[a-z-]+)", lambda found: VARIABLES.get(found[1], found[0]), text)
