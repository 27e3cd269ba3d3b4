"""Recreates deleted node files when a local network starts. The node then syncs the chains from its peers."""

from __future__ import annotations

from pathlib import Path

import tomlkit

from primitives.errors import StartupRefused
from primitives.settings.config_text import parse_config
from primitives.support.texts import read_text
from shardnet.client.hints import start_command
from shardnet.cluster.generation.configs import edit_config
from shardnet.cluster.generation.toml_edits import set_values
from shardnet.cluster.layout import Layout, Options, replace_file
from shardnet.cluster.settings.file import read_saved

_NO_KEYS = "[]\n"
"""Content of an empty validator key file. It replaces a lost file, so that the node can start and follow the chains without voting."""


def rebuild_nodes(layout: Layout, options: Options) -> list[int]:
    """Recreate the missing files of a network's nodes. Return the nodes whose validator key file was missing.

    Keys cannot be recreated, so those nodes will run without voting. Do nothing for a network that spans several machines.
    `options` must match the existing node configurations.

    Raises:
        StartupRefused: too many keys are missing for the chains to make progress.
        InvalidConfig: another node's configuration cannot be read.
    """
    if options.only is not None or all(path.exists() for node in options.here for path in _files(layout, node)):
        return []
    missing = [node for node in options.here if not layout.validator_keys(node).exists()]
    silent = [node for node in options.here if node in missing or _has_no_keys(layout.validator_keys(node))]
    if missing and 3 * len(silent) >= options.nodes:
        raise StartupRefused(
            f"the validator keys of node {', '.join(map(str, silent))} are missing, and without them no chain can grow: "
            f"restore their key files, such as {layout.validator_keys(silent[0])}, "
            f"or delete the chains with {start_command(layout.folder, '--fresh')}"
        )
    _write_missing(layout, options)
    return missing


def _has_no_keys(path: Path) -> bool:
    try:
        return read_text(path).strip() == _NO_KEYS.strip()
    except ValueError:
        return False  # the node reports a damaged file


def _files(layout: Layout, node: int) -> tuple[Path, ...]:
    return layout.config(node), layout.node_key(node), layout.peer_id(node), layout.validator_keys(node)


def _write_missing(layout: Layout, options: Options) -> None:
    # Imported late: a normal start does not need them.
    from p2p.node_key import load_or_create_identity
    from shardnet.cluster.generation.files import node_settings, peer_settings

    peers: list[dict[str, object]] = []
    for node in options.here:
        peer_id = str(load_or_create_identity(layout.node_key(node)))
        replace_file(layout.peer_id(node), f"{peer_id}\n")
        peers.append(peer_settings(options, node, options.dial_host, peer_id))
        if not layout.validator_keys(node).exists():
            replace_file(layout.validator_keys(node), _NO_KEYS, mode=0o600)
    for node in options.here:
        if layout.config(node).exists():
            edit_config(layout.config(node), lambda text: _with_peer_ids(text, peers))
        else:
            replace_file(layout.config(node), tomlkit.dumps(node_settings(options, node, peers) | read_saved(layout.folder)))


def _with_peer_ids(text: str, peers: list[dict[str, object]]) -> str:
    """Return a node's configuration with the current ids of `peers`."""
    names = {(peer["host"], peer["port"]): peer["peer_id"] for peer in peers}
    listed = enumerate(parse_config(text).get("peers", ()))
    return set_values(text, {("peers", i, "peer_id"): names.get((peer["host"], peer["port"]), peer["peer_id"]) for i, peer in listed})
