"""The `SHARDNET_*` variables that commands take for the nodes of a local network."""

from __future__ import annotations

from collections.abc import Mapping

from primitives.settings.lists import split_list
from primitives.settings.table import OF_OTHER_COMMANDS, SETTINGS

PREFIX = "SHARDNET_"
SHARED = frozenset(each.name for each in SETTINGS if each.scope == "shared")
"""Settings that can have the same value for all nodes. `start` saves their variables."""
PER_NODE = frozenset(each.name for each in SETTINGS if each.scope == "node")
"""Settings that differ per node. `start` ignores their variables."""
_KNOWN = frozenset(each.name for each in SETTINGS).union(OF_OTHER_COMMANDS)


def variable_of(name: str) -> str:
    """Return the environment variable of a setting."""
    return PREFIX + name.upper()


def node_environment(environment: Mapping[str, str]) -> dict[str, str]:
    """Return the environment for a node process, without any `SHARDNET_*` variable. The node gets its settings from its file."""
    return {name: value for name, value in environment.items() if not name.startswith(PREFIX)}


def shared_variables(environment: Mapping[str, str]) -> dict[str, str]:
    """Return the variables of the settings that all nodes can share."""
    return {name: value for name, value in environment.items() if name.startswith(PREFIX) and _setting(name) in SHARED}


def explain_ignored(environment: Mapping[str, str]) -> list[str]:
    """Return warnings about ignored `SHARDNET_*` variables: per-node settings, unknown names, and URLs in place of host names."""
    names = sorted(name for name in environment if name.startswith(PREFIX))
    own = [name for name in names if _setting(name) in PER_NODE]
    unknown = [name for name in names if _setting(name) not in _KNOWN]
    sentences = []
    if own:
        sentences.append(
            f"{', '.join(own)} ignored: each node needs its own value, use the options of shardnet start or the node's node.toml"
        )
    if unknown:
        sentences.append(f"{', '.join(unknown)} ignored: there is no such setting, correct the name or unset it")
    for host in split_list(environment.get(f"{PREFIX}ALLOWED_HOSTS", "")):
        if "/" in host:
            sentences.append(f"{host} in {PREFIX}ALLOWED_HOSTS ignored: write only the host name, such as testnet.example.org")
    return sentences


def _setting(variable: str) -> str:
    return variable.removeprefix(PREFIX).lower()
