"""Stores the machine of each node, in the folder that `shardnet genesis --hosts` wrote (docs/guide/running.md#run-on-several-machines).

That folder holds the keys of validators that run elsewhere. `up` must never start them, and other commands need their addresses.
"""

from __future__ import annotations

import ipaddress
import json
import re
from collections.abc import Sequence
from pathlib import Path

from primitives.errors import StartupRefused
from primitives.settings.config_text import parse_config
from primitives.support.json_files import read_json
from primitives.support.texts import read_text
from shardnet.client.files import replace_file

HOSTS_FILE = "hosts.json"
"""Name of the file with a JSON list of hosts, one per node. It is apart from `network.json`, which operators may move aside."""
HOSTS_FOLDER = "hosts"
_NAME = re.compile(r"\w[\w.-]{0,252}")
_ADDRESS = re.compile(r"[\w.:%-]{1,253}")
"""Characters allowed in an IP address. Addresses are used as folder names, and an IPv6 `%zone` suffix could otherwise hold any text."""
_NUMBERS = re.compile(r"[\d.]+")
_NODE = re.compile(r"node-(\d+)")


def is_host(text: str) -> bool:
    """Return whether `text` is a host name or an IP address. Dotted numbers such as 10.0.0.256 do not count as host names."""
    if _NAME.fullmatch(text) and not _NUMBERS.fullmatch(text):
        return True
    try:
        ipaddress.ip_address(text)
    except ValueError:
        return False
    return _ADDRESS.fullmatch(text) is not None


def store_hosts(folder: Path, hosts: Sequence[str]) -> None:
    """Store the host of each node, unless all have the same one. Such a network may also start from `folder` itself."""
    if len(set(hosts)) > 1:
        replace_file(folder / HOSTS_FILE, json.dumps(list(hosts), indent=2) + "\n")


def find_hosts(folder: Path) -> tuple[str, ...] | None:
    """Return the host of each node, or None if the nodes run from `folder`. Raise `StartupRefused` if the stored list is damaged."""
    path = folder / HOSTS_FILE
    try:
        hosts = read_json(path)
    except (FileNotFoundError, NotADirectoryError):
        return _infer_hosts(folder)
    except (OSError, ValueError) as error:
        raise unusable_hosts(folder, str(error)) from error
    if not isinstance(hosts, list) or not hosts or not all(isinstance(host, str) and is_host(host) for host in hosts):
        raise unusable_hosts(folder, "it is not a list of host names or addresses")
    return tuple(hosts)


def unusable_hosts(folder: Path, cause: str) -> StartupRefused:
    """Return the error for a stored list of hosts that the operator must correct."""
    return StartupRefused(f'{folder / HOSTS_FILE} cannot be used ({cause}): list one host per node, like ["10.0.0.1", "10.0.0.2"]')


def _infer_hosts(folder: Path) -> tuple[str, ...] | None:
    """Return the hosts of a folder that releases up to 0.4.0 wrote. They stored them only as folder names and in the nodes' settings."""
    named = {node: path.parent.name for path in folder.glob(f"{HOSTS_FOLDER}/*/node-*") if (node := _number(path)) is not None}
    # The folder of one machine has no `network.json`, and its nodes do run from there.
    hosts = (_configured_hosts(folder) if (folder / "network.json").exists() else {}) | named
    return tuple(hosts[node] for node in sorted(hosts)) if len(set(hosts.values())) > 1 else None


def _configured_hosts(folder: Path) -> dict[int, str]:
    """Return the hosts that the nodes' `peers` settings name, by node. Only `genesis --hosts` also lists them in `allowed_hosts`."""
    hosts: dict[str, str] = {}
    try:
        # Each node lists all the others.
        for name in ("node-0", "node-1"):
            settings = parse_config(read_text(folder / name / "node.toml"))
            hosts |= {peer["peer_id"]: peer["host"] for peer in settings["peers"] if peer["host"] in settings["allowed_hosts"]}
        return {node: hosts[read_text(path / "node.id").strip()] for path in folder.glob("node-*") if (node := _number(path)) is not None}
    except (OSError, ValueError, KeyError, TypeError):
        return {}


def _number(path: Path) -> int | None:
    return int(match[1]) if (match := _NODE.fullmatch(path.name)) else None
