"""Loads ABIs for a command, and warns about files that are skipped or out of date."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

import click

from shardnet.client.abis import Abis, Contract, load_abis
from shardnet.client.abis.freshness import find_staleness
from shardnet.client.abis.verified import VerifiedAbis
from shardnet.client.rpc import Client


def warn_if_stale(*contracts: Contract) -> None:
    """Warn about the first of `contracts` whose source has changed since it was compiled."""
    if stale := next(filter(None, map(find_staleness, contracts)), None):
        click.echo(f"warning: {stale.sentence}", err=True)


def check_abis(paths: Sequence[Path]) -> None:
    """Raise UserError if one of `paths` is missing or is not an ABI file. Warn of files that are skipped inside folders."""
    if paths:
        read_abis(paths)


def read_abis(paths: Sequence[Path]) -> Abis:
    """Load ABIs from `paths`, or from the current folder by default. Warn about skipped files. Raise UserError for a bad path."""
    abis = load_abis(paths)
    for problem in abis.problems:
        click.echo(f"warning: {problem}", err=True)
    return abis


def with_verified(abis: Abis, client: Client) -> Abis:
    """Return `abis` with the node's verified contracts, which are requested on demand. Warn if some cannot be loaded."""
    return Abis(abis.contracts, abis.problems, VerifiedAbis(client, lambda sentence: click.echo(f"warning: {sentence}", err=True)))
