"""The options with which `up` and `genesis` keep strangers out: own accounts, the faucet, the controls and the allowed origins."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from primitives.settings.origins import NO_ORIGINS
from shardnet.cli.alloc import load_alloc
from shardnet.cli.named_accounts import MNEMONIC_VARIABLE, read_mnemonic
from shardnet.cli.option_types import UserPath
from shardnet.cli.options import stacked
from shardnet.cli.origin_options import origin_options
from shardnet.cluster.accounts.choosing import choose_accounts
from shardnet.cluster.accounts.public import public_warning
from shardnet.cluster.accounts.stored import Accounts
from shardnet.cluster.layout import Layout

if TYPE_CHECKING:
    from primitives.genesis import GenesisAccount


def _mnemonic(context: click.Context, option: click.Parameter, text: str | None) -> str | None:
    return None if text is None else read_mnemonic(text)


access_options = stacked(
    click.option(
        "-m",
        "--mnemonic",
        metavar="PHRASE",
        envvar=MNEMONIC_VARIABLE,
        show_envvar=True,
        callback=_mnemonic,
        help="Secret BIP-39 phrase (or @FILE) of the test accounts and the faucet, in place of the public one.",
    ),
    click.option(
        "--funded-accounts",
        "funding",
        type=UserPath(dir_okay=False, path_type=Path),
        help="File of further accounts, one per line: ADDRESS [COINS]. Without --mnemonic, the network gets a random phrase.",
    ),
    click.option(
        "--faucet/--no-faucet",
        default=None,
        show_default="on",
        help="Let anybody request coins, and send from the public test accounts in the explorer.",
    ),
    click.option(
        "--dev-controls/--no-dev-controls",
        default=None,
        show_default="on with the public accounts",
        help="On a network of one node, let anybody set balances, impersonate accounts and reset the chains.",
    ),
    origin_options,
)
"""Adds the options to a command. Omitted options arrive as None, and `apply_no_cors` handles the flag."""


def new_accounts(layout: Layout | None, mnemonic: str | None, funding: Path | None) -> Accounts | None:
    """Return the result of `choose_accounts`, and print a warning if strangers know one of its keys."""
    accounts = choose_accounts(layout, mnemonic, funding)
    if accounts is not None and (warning := public_warning(accounts)):
        click.echo(f"warning: {warning}", err=True)
    return accounts


def new_alloc(layout: Layout | None, path: Path | None, cap_coins: int | None, accounts: Accounts | None) -> tuple[GenesisAccount, ...]:
    """Return the accounts of --alloc, or else those of the folder's previous network."""
    if path is None and layout is not None and layout.alloc.exists():
        path = layout.alloc
    return load_alloc(path, cap_coins, accounts)


def apply_no_cors(values: dict[str, Any]) -> None:
    """Replace the flag --no-cors in a command's `values` with the origins that it stands for. As in `dev`, it overrides --allow-origin."""
    if values.pop("has_no_cors"):
        values["allow_origin"] = NO_ORIGINS
