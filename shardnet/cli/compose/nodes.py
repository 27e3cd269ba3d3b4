"""Loads and completes the settings of a node that Compose runs.

The Compose file cannot do this with default values, because a variable would replace a list that the user has edited in `node.toml`.
"""

from __future__ import annotations

import json
import os
from collections.abc import Mapping
from pathlib import Path

import click

from node.config import NodeConfig, load_config
from primitives.errors import InvalidConfig, UserError
from primitives.settings.origins import ANY_ORIGIN, DEFAULT_ORIGINS, parse_origins
from primitives.settings.table import REQUIRED, SETTINGS
from primitives.support.texts import printable
from shardnet.cli.abi_loading import check_abis
from shardnet.cli.compose.compilers import usable_compilers
from shardnet.cli.compose.privacy import MARKER, is_privacy_requested, is_public, public_network_error
from shardnet.cli.compose.variables import FAUCET_VARIABLE, WITHHELD
from shardnet.client.abis.files import artifact_files, read_file
from shardnet.cluster.environment import SHARED, variable_of
from shardnet.cluster.generation.configs import read_configured
from shardnet.cluster.layout import Layout
from shardnet.cluster.settings.closed import OPEN_BY_DEFAULT, change_config, closings

_ABI = "SHARDNET_ABI"
_HOSTS = "SHARDNET_ALLOWED_HOSTS"
_STRICT = (*(variable_of(each.name) for each in SETTINGS if each.is_strict), *WITHHELD)
_LENIENT = frozenset(map(variable_of, SHARED)).difference(_STRICT)
"""Variables whose invalid values only cause a warning. Compose takes them from the shell, where they may be meant for the host."""
_REQUIRED_SETTINGS = dict.fromkeys(REQUIRED, "unused")


def load_compose_config(config: Path | None, flags: Mapping[str, object], workspace: Path) -> NodeConfig:
    """Return a node's settings, with the workspace's ABIs and compilers.

    Raise `UserError` if they are invalid, or PRIVATE_NETWORK forbids a start.
    """
    variables = usable_environment()
    settings = load_config(config, variables, flags)
    check_abis(settings.abi)
    mounted = filter(os.path.exists, [workspace / "compilers"])  # Only a mount creates this folder.
    settings = settings.model_copy(update={"compilers": usable_compilers((*settings.compilers, *mounted), _warn)})
    if config is None:
        return settings
    if (is_privacy_requested() or MARKER.exists()) and is_public(Layout(settings.genesis.parent)):
        raise public_network_error()
    _remember_closed(config, settings)
    # Commands in a container reach the nodes by their service names, which the file lists.
    variables.pop(_HOSTS, None)
    hosts = dict.fromkeys((*load_config(config, variables, flags).allowed_hosts, *settings.allowed_hosts))
    return settings.model_copy(update={"allowed_hosts": tuple(hosts), "abi": (*settings.abi, *_contract_folders(workspace / "out"))})


def _remember_closed(config: Path, settings: NodeConfig) -> None:
    """Save in the node's file what its variables close, so that it stays closed in a container that lacks them."""
    saved = read_configured(config)
    changes = closings(settings.model_dump(include=set(OPEN_BY_DEFAULT)), saved, OPEN_BY_DEFAULT)
    if "allow_origin" in changes and ANY_ORIGIN not in (before := parse_origins(saved.get("allow_origin", DEFAULT_ORIGINS))):
        # A list can close one origin and open another, which must go away with the variable.
        changes["allow_origin"] = [origin for origin in changes["allow_origin"] if origin in before]
    try:
        change_config(config, changes)
    except (UserError, OSError) as error:
        _warn(f"the variables that close access are not saved ({error}): keep them in .env")


def usable_environment() -> dict[str, str]:
    """Return the environment. Under Compose, omit the host's settings that a container cannot use, and warn of them."""
    if not os.environ.get("COMPOSE_WORKSPACE"):
        return dict(os.environ)
    others = {name: text for name, text in os.environ.items() if name not in _LENIENT}
    for name in (FAUCET_VARIABLE, variable_of("dev_controls")):  # The other strict settings accept an empty value.
        if others.get(name) == "":
            del others[name]
    return others | {name: text for name in sorted(_LENIENT) if (text := _usable_value(name))}


def _usable_value(name: str) -> str:
    """Return the part of a variable's value that a node can start with, or "" if there is none. Warn of the rest."""
    if not (text := os.environ.get(name, "").strip()):
        return ""
    try:
        paths = load_config(None, {name: text}, _REQUIRED_SETTINGS).abi
    except InvalidConfig as error:
        remedy = "; put the ABIs in COMPOSE_CONTRACTS_DIR" if name == _ABI else ""
        _warn(f"{name} is ignored: {error}{remedy}")
        return ""
    if not paths:
        return text
    usable = [str(path) for path in paths if _is_usable_abi(path)]
    return json.dumps(usable) if usable else ""


def _is_usable_abi(path: Path) -> bool:
    try:
        return os.path.isdir(path) or bool(read_file(path))
    except UserError:
        _warn(f"{path} in {_ABI} is ignored, because the container has no ABI there: name your folder in COMPOSE_CONTRACTS_DIR")
        return False


def _contract_folders(contracts: Path) -> list[Path]:
    """Return the path if it is a folder, and warn of anything unreadable. A bad file is an error only outside a folder."""
    folders = [contracts] if os.path.isdir(contracts) else []
    if not folders or not os.access(contracts, os.R_OK | os.X_OK):
        _warn("the contracts in COMPOSE_CONTRACTS_DIR cannot be read: name a folder that all users can read, also under SELinux")
    elif artifact_files(folders):  # An empty folder is normal.
        check_abis(folders)
    return folders


def _warn(text: str) -> None:
    click.echo(f"warning: {printable(text)}", err=True)
