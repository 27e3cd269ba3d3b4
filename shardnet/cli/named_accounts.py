"""Finds the accounts that a test account's number and `faucet` stand for, on the network that the current command acts on."""

from __future__ import annotations

import os
from contextlib import closing, suppress
from pathlib import Path

import click
from click.core import ParameterSource

from primitives.errors import InvalidConfig, UserError
from primitives.support.paths import typed_path
from primitives.support.texts import decode_text
from shardnet.client.hints import DEFAULT_FOLDER
from shardnet.client.rpc import Client
from shardnet.cluster.accounts.choosing import MNEMONIC_VARIABLE as MNEMONIC_VARIABLE
from shardnet.cluster.accounts.choosing import accounts_of, reject_empty_mnemonic
from shardnet.cluster.accounts.stored import PUBLIC, Accounts, is_funded, own_accounts
from shardnet.cluster.layout import Layout
from shardnet.cluster.ownership import fetch_genesis_root, is_genesis_of
from shardnet.dev.discovery import find_dev

MNEMONIC_BYTES_MAX = 16 * 1024
_CACHE_KEY = "shardnet.accounts"


def read_mnemonic(text: str) -> str:
    """Return the phrase in an option or variable. `@FILE` reads it from a file, which keeps it out of the process list."""
    if not text.startswith("@"):
        return text
    try:
        with typed_path(text[1:]).open("rb") as file:
            content = file.read(MNEMONIC_BYTES_MAX + 1)
    except OSError as error:
        # The name is not quoted, because it may be the phrase itself.
        raise InvalidConfig("", f"the mnemonic's file cannot be read ({error.strerror}): write @ and the path of a file") from None
    if len(content) > MNEMONIC_BYTES_MAX:
        raise InvalidConfig("", f"the mnemonic's file has over {MNEMONIC_BYTES_MAX:,} bytes: name a text file with only the phrase")
    return decode_text(content, allows_code_page=True)


def running_dev(folder: Path) -> str | None:
    """Return the URL of a running `shardnet dev`, or None. Also return None if --data-dir or --node is given, or `up` runs in `folder`."""
    context = click.get_current_context()
    if any(context.get_parameter_source(name) == ParameterSource.COMMANDLINE for name in ("data_dir", "node")):
        return None
    url = find_dev()
    if url is None or not folder.exists():
        return url
    # Imported late: it takes time, and few users run both kinds of network.
    from shardnet.cluster.supervisor import find_supervisor

    return url if find_supervisor(Layout(folder)) is None else None


def current_accounts() -> Accounts:
    """Return the test accounts of the current command's network. The options that select it must be eager, to be parsed by now."""
    context = click.get_current_context(silent=True)
    if context is None:
        return PUBLIC
    if _CACHE_KEY not in context.meta:
        given = context.params.get("rpc")
        url = next(iter(given), None) if isinstance(given, tuple) else given  # A repeated --rpc names nodes of one network.
        context.meta[_CACHE_KEY] = _find_accounts(context.params.get("data_dir"), url)
    accounts: Accounts = context.meta[_CACHE_KEY]
    return accounts


def _find_accounts(folder: object, url: object) -> Accounts:
    """Return the accounts of the folder's network. For a network whose keys are not in the folder, use the variable's mnemonic."""
    layout = Layout(folder if isinstance(folder, Path) else DEFAULT_FOLDER)
    if isinstance(url, str):
        stored = own_accounts(layout) if layout.accounts.exists() and _serves(url, layout) else None
        if stored is None:
            reject_empty_mnemonic()
        return stored if stored is not None and stored.mnemonic else _from_variable() or stored or PUBLIC
    if not isinstance(folder, Path) or running_dev(folder) is not None:
        return PUBLIC
    stored = own_accounts(layout)
    if stored is not None and stored.mnemonic:
        return stored
    given = _from_variable()
    return given if given is not None and is_funded(layout, given) else stored or PUBLIC


def _from_variable() -> Accounts | None:
    text = os.environ.get(MNEMONIC_VARIABLE)
    return accounts_of(read_mnemonic(text), f"the environment variable {MNEMONIC_VARIABLE}") if text else None


def _serves(url: str, layout: Layout) -> bool:
    """Return whether the node at `url` belongs to the folder's network. The command's own requests report a node that fails."""
    with suppress(UserError), closing(Client(url)) as client:
        return (root := fetch_genesis_root(client)) is not None and is_genesis_of(layout, root)
    return False
