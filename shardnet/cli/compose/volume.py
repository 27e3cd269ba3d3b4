"""The Compose service `genesis`: creates the volume's network once, and afterwards warns of settings that contradict it.

Compose also runs it before `docker compose run`, with which users repair a volume. So a damaged network is no error here.
"""

from __future__ import annotations

import io
import os
import re
import shutil
from collections.abc import Iterator, Sequence
from contextlib import redirect_stdout, suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

import click

from node.hosting.names import STORE
from primitives.errors import StartupRefused, UserError
from primitives.rules import NEWEST
from primitives.settings.message_limit import UPGRADE_COMMAND, WIDE_MESSAGES, SendingLimit
from primitives.support.texts import printable
from shardnet.cli.compose import privacy
from shardnet.cli.compose.variables import FUNDING_VARIABLE, VARIABLES, WITHHELD, genesis_context, name_variables, translated_warnings
from shardnet.cli.operate.genesis import genesis
from shardnet.cli.options import given_options
from shardnet.cli.warnings import with_usable_storage
from shardnet.cluster.accounts.choosing import accounts_of
from shardnet.cluster.accounts.stored import is_funded, own_accounts
from shardnet.cluster.fork_options import RULES_MIN, read_message_limit
from shardnet.cluster.generation.storage import COMPACT, FULL, STORAGE_VARIABLE, configured_compact, is_development_chain
from shardnet.cluster.given import NO_ECONOMY
from shardnet.cluster.layout import GENESIS_OPTIONS, Layout, Options, flag, require_options
from shardnet.cluster.settings.saved import save_settings

NETWORK = Layout(Path("network"))
COMPLETE = Path(".complete")
"""Written after the network, so that an interrupted creation is repeated."""


@click.command(context_settings={"ignore_unknown_options": True})
@click.argument("arguments", nargs=-1, type=click.UNPROCESSED)
def prepare_volume(arguments: tuple[str, ...]) -> None:
    """Create or check the network in the working folder. ARGUMENTS are options of `shardnet genesis`."""
    for name in filter(os.environ.get, WITHHELD):
        click.echo(f"warning: {name} is not passed on to the nodes: if they need it, set it in docker-compose.override.yml", err=True)
    is_private = privacy.is_privacy_requested()
    if is_private:
        privacy.MARKER.touch()
    else:
        privacy.MARKER.unlink(missing_ok=True)
    # A network that was restored into an empty volume has databases, but no marker.
    if COMPLETE.exists() or any(any(NETWORK.folder.glob(f"node-*/{name}")) for name in (STORE, "shard-*")):
        _apply_to_existing(arguments)
        if is_private and _is_known_public():
            raise privacy.public_network_error()
    else:
        _create(arguments, is_private)
    if not COMPLETE.exists():
        COMPLETE.touch()


def _is_known_public() -> bool:
    with suppress(StartupRefused):  # No node starts without a readable genesis file.
        return privacy.is_public(NETWORK)
    return False


def _create(arguments: Sequence[str], is_private: bool) -> None:
    with suppress(FileNotFoundError):
        shutil.rmtree(NETWORK.folder)
    with genesis_context([*arguments, "--out", str(NETWORK.folder)]) as context:
        if os.environ.get(FUNDING_VARIABLE) == "" and context.params["mnemonic"] is None:
            raise StartupRefused(f"{FUNDING_VARIABLE} is empty: list the accounts in it, or unset it to use the public test accounts")
        if is_private and context.params["mnemonic"] is None and context.params["funding"] is None:
            raise StartupRefused(f"{privacy.VARIABLE} is set, so a new network needs its own accounts: set --mnemonic or --funded-accounts")
        with redirect_stdout(io.StringIO()) as summary, translated_warnings():
            genesis.invoke(context)
        if is_private and privacy.is_public(NETWORK):
            shutil.rmtree(NETWORK.folder)
            problem = f"{privacy.VARIABLE} is set, but --mnemonic or --funded-accounts has publicly known accounts"
            raise StartupRefused(f"{problem}: replace them with secret ones")
    for line in summary.getvalue().splitlines():
        if str(NETWORK.hosts) not in line:  # Containers share the volume, so nothing needs to be copied to a host.
            click.echo(_with_variables(line))


def _with_variables(line: str) -> str:
    """Return a line of the output of `shardnet genesis`, with variables in place of the options that it recommends."""
    line = re.sub(r"--storage(?: (compact|full))?", lambda found: STORAGE_VARIABLE + (f"={found[1]}" if found[1] else ""), line)
    return name_variables(line).replace("--keep", "SHARDNET_KEEP")


def _apply_to_existing(arguments: Sequence[str]) -> None:
    """Warn of settings that contradict the volume's network, and save a change to compact storage."""
    try:
        with genesis_context(arguments) as context:
            for option, actual in _differences(context.params):
                problem = f"{name_variables(option)} is ignored, because the volume's network was created with {actual}"
                click.echo(f"warning: {problem}: remove the setting, or {privacy.RESET}", err=True)
            _apply_storage(context.params["storage"])
    except (UserError, OSError) as error:
        click.echo(f"warning: the settings were not compared with the volume's network: {printable(str(error))}", err=True)


def _apply_storage(storage: str | None) -> None:
    """Save compact storage for all nodes, or warn that it is permanent. Running nodes lock their databases, so the files decide."""
    options = require_options(NETWORK)
    if storage == COMPACT:
        options = with_usable_storage(replace(options, storage=COMPACT), is_development_chain(NETWORK))
        save_settings(NETWORK, options, {"storage": options.storage})
    elif storage == FULL and configured_compact(NETWORK, options):
        problem = f"{STORAGE_VARIABLE} is ignored, because compact storage is permanent"
        click.echo(f"warning: {problem}: remove the setting, or {privacy.RESET}", err=True)


def _limit_differences(limit: SendingLimit, rules: int, messages: int) -> Iterator[tuple[str, str]]:
    """Compare the rules and the limit with those of genesis. Running nodes lock their databases, so an upgrade cannot be seen here."""
    if rules != limit.rules:
        can_upgrade = RULES_MIN <= limit.rules < rules <= NEWEST
        yield (
            "--rules",
            f"the value {limit.rules}"
            + can_upgrade * f" (`shardnet upgrade --rules {rules}` adopts the new rules, if you have not run it yet)",
        )
    if messages != limit.messages:
        can_rise = limit.rises_with_upgrade and messages > limit.messages
        yield "--messages-per-block", f"the value {limit.messages}" + can_rise * f" ({UPGRADE_COMMAND} raises it to {WIDE_MESSAGES})"


def _differences(values: dict[str, Any]) -> Iterator[tuple[str, str]]:
    """Yield each option that contradicts the network, with a description of the network's value."""
    stored = require_options(NETWORK)
    given = given_options(values)
    if given.get("shards") == Options().shards and not os.environ.get(VARIABLES["--shards"]):
        del given["shards"]  # The Compose file spells out the default, for users who edit it.
    if given.get("committees") == "auto" and stored.fits_auto:
        del given["committees"]
    for name in GENESIS_OPTIONS:
        wanted = replace(stored, **{name: given.get(name, getattr(stored, name))})
        field = "chosen_committees" if name == "committees" else name
        if (actual := getattr(stored, field)) != getattr(wanted, field):
            value = f"{actual / 1000:g}" if name.endswith("_ms") else actual
            yield flag(name), NO_ECONOMY if actual is None else f"the value {value}"
    if (limit := read_message_limit(NETWORK.genesis)) is not None:
        yield from _limit_differences(limit, given.get("rules", limit.rules), given.get("messages_per_block", limit.messages))
    if "mnemonic" in given and not is_funded(NETWORK, accounts_of(given["mnemonic"])):
        yield "--mnemonic", "publicly known accounts" if privacy.is_public(NETWORK) else "another mnemonic"
    if "funding" in given:
        from shardnet.cluster.accounts.funding import read_funding  # slow to import

        accounts = own_accounts(NETWORK)
        if accounts is None or replace(accounts, funded=read_funding(given["funding"])).balances != accounts.balances:
            yield "--funded-accounts", "other funded accounts"
    if "alloc" in given:
        from shardnet.cluster.accounts.alloc_option import is_created_with  # slow to import

        if not is_created_with(NETWORK, given["alloc"], given.get("cap_coins")):
            yield "--alloc", "other genesis accounts"
            if "cap_coins" in given:
                yield "--cap-balances", "other genesis accounts"
