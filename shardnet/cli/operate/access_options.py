"""The options with which `up` and `genesis` keep strangers out: own accounts, the faucet's switch, and the allowed origin."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from primitives.settings.origins import NO_ORIGIN, parse_origin
from shardnet.cli.alloc import load_alloc
from shardnet.cli.named_accounts import MNEMONIC_VARIABLE, read_mnemonic
from shardnet.cli.options import stacked
from shardnet.cluster.accounts.choosing import choose_accounts
from shardnet.cluster.accounts.public import public_warning
from shardnet.cluster.accounts.stored import Accounts
from shardnet.cluster.layout import Layout

if TYPE_CHECKING:
    from primitives.genesis import GenesisAccount


def _mnemonic(context: click.Context, option: click.Parameter, text: str | None) -> str | None:
    return None if text is None else read_mnemonic(text)


def _origin(context: click.Context, option: click.Parameter, text: str | None) -> str | None:
    if text == NO_ORIGIN:
        raise click.BadParameter("the origin is empty: write one like http://localhost:3000, or use --no-cors")
    try:
        return None if text is None else parse_origin(text)
    except ValueError as error:
        raise click.BadParameter(str(error)) from error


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
        type=click.Path(dir_okay=False, path_type=Path),
        help="File of further accounts, one per line: ADDRESS [COINS]. Without --mnemonic, the network gets a random phrase.",
    ),
    click.option(
        "--faucet/--no-faucet",
        default=None,
        show_default="on",
        help="Let anybody request coins, and send from the public test accounts in the explorer. Saved for later runs.",
    ),
    click.option("--allow-origin", callback=_origin, show_default="*", help="Origin of web pages that may call JSON-RPC. Saved too."),
    click.option("--no-cors", "has_no_cors", is_flag=True, help="Let no web page call JSON-RPC, except the node's explorer. Saved too."),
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
    """Replace the flag --no-cors in a command's `values` with the origin that it stands for. As in `dev`, it overrides --allow-origin."""
    if values.pop("has_no_cors"):
        values["allow_origin"] = NO_ORIGIN
