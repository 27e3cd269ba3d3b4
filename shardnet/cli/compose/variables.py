"""Translates the variables of a new Compose network into options of `shardnet genesis`, and errors back."""

from __future__ import annotations

import io
import os
import re
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, redirect_stderr
from pathlib import Path

import click

from primitives.errors import InvalidConfig, UserError
from primitives.settings.phrases import resembles_file_name
from primitives.support.paths import typed_path
from shardnet.cli.named_accounts import MNEMONIC_VARIABLE
from shardnet.cli.operate.genesis import genesis
from shardnet.cli.warnings import FAUCET_OFF_OPTION

FAUCET_VARIABLE = "SHARDNET_FAUCET"
_FALSE = ("false", "f", "no", "n", "off", "0")
FUNDING_VARIABLE = "FUNDED_ACCOUNTS"
ALLOC_VARIABLE = "GENESIS_ALLOC"
ALLOC_MOUNT = Path("/opt/shardnet/alloc")
_ALLOC_FOLDER = "docker/alloc"
"""The clone's folder behind `ALLOC_MOUNT`. A variable cannot hold the file's content, because Linux limits it to 128 KiB."""
VARIABLES = {
    "--shards": "GENESIS_SHARDS",
    "--block-time": "GENESIS_BLOCK_TIME",
    "--idle-block-time": "GENESIS_IDLE_BLOCK_TIME",
    "--epochs-per-year": "GENESIS_EPOCHS_PER_YEAR",
    "--chain-id-base": "GENESIS_CHAIN_ID_BASE",
    "--rules": "GENESIS_RULES",
    "--messages-per-block": "GENESIS_MESSAGES_PER_BLOCK",
    "--committees": "COMMITTEES",
    "--mnemonic": MNEMONIC_VARIABLE,
    "--funded-accounts": FUNDING_VARIABLE,
    "--alloc": ALLOC_VARIABLE,
    "--cap-balances": "GENESIS_CAP_BALANCES",
}
WITHHELD = ("SHARDNET_CHECKPOINT_START", "SHARDNET_TRUSTED_ROOT", "SHARDNET_UPGRADE_TO")
"""Settings that the nodes do not get. A value that was exported for another network would halt this one, or upgrade it for good.

A checkpoint start needs the trusted root.
"""


@contextmanager
def genesis_context(arguments: Sequence[str]) -> Iterator[click.Context]:
    """Yield the context of `shardnet genesis`, parsed from `arguments` and the variables that are not empty.

    An error of the parser or of the `with` block becomes an `InvalidConfig` that names variables in place of their options.
    """
    _refuse_host_files()
    with tempfile.TemporaryDirectory() as folder:
        funding = Path(folder, FUNDING_VARIABLE)
        given = {option: os.environ[name] for option, name in VARIABLES.items() if os.environ.get(name)}
        if "--funded-accounts" in given:
            funding.write_bytes(os.fsencode(given["--funded-accounts"]))
            given["--funded-accounts"] = str(funding)
        if "--alloc" in given:
            given["--alloc"] = str(_mounted_alloc(given["--alloc"]))
        try:
            yield genesis.make_context("genesis", [*arguments, *map("=".join, given.items())])
        except (UserError, click.ClickException) as error:
            text = error.format_message() if isinstance(error, click.ClickException) else str(error)
            raise InvalidConfig("", name_variables(text.replace(str(funding), "the list"))) from None


def _mounted_alloc(name: str) -> Path:
    """Return the container's path of the accounts file. `name` is relative to its folder, or to the clone."""
    path = ALLOC_MOUNT / os.path.normpath(name).removeprefix(f"{_ALLOC_FOLDER}/")
    if not os.path.isfile(path) and os.access(ALLOC_MOUNT, os.X_OK):
        raise InvalidConfig("", f"{ALLOC_VARIABLE} names no file in {_ALLOC_FOLDER}: copy the file there, and set the variable to its name")
    if not os.access(path, os.R_OK):
        page = "docs/reference/compose-settings.md#file-permissions"
        raise InvalidConfig("", f"the container may not read the file of {ALLOC_VARIABLE}: see {page}")
    return path


def _refuse_host_files() -> None:
    for name in (MNEMONIC_VARIABLE, FUNDING_VARIABLE):
        text = os.environ.get(name, "")
        is_mounted = name == MNEMONIC_VARIABLE and text.startswith("@") and os.path.exists(typed_path(text[1:]))
        if not is_mounted and (re.fullmatch("@.*", text) or resembles_file_name(text)):
            raise InvalidConfig("", f'{name} names a file, but the container needs its content: write {name}="$(cat FILE)" in the shell')


@contextmanager
def translated_warnings() -> Iterator[None]:
    """Make the block's warnings name variables. Omit the warning of the faucet if its variable turns it off.

    That variable is not passed as an option, because the nodes would get no key for the faucet, and could never turn it on.
    """
    warnings = io.StringIO()
    try:
        with redirect_stderr(warnings):
            yield
    finally:
        for line in warnings.getvalue().splitlines():
            if FAUCET_OFF_OPTION not in line or os.environ.get(FAUCET_VARIABLE, "").lower() not in _FALSE:
                click.echo(name_variables(line.replace(FAUCET_OFF_OPTION, f"{FAUCET_VARIABLE}=false")), err=True)


def name_variables(text: str) -> str:
    """Return `text` with each option replaced by its variable, if it has one, and with the clone's path of the accounts file."""
    text = text.replace(str(ALLOC_MOUNT), _ALLOC_FOLDER)
    return re.sub(r"(?:option )?(--[a-z-]+)", lambda found: VARIABLES.get(found[1], found[0]), text)
