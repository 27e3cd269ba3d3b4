"""Checks that the node on a port belongs to the expected network. Another network may have taken the port."""

from __future__ import annotations

import json
from urllib.parse import urlsplit

from primitives.errors import InvalidConfig
from primitives.hashing import sha256
from primitives.support.json_files import read_json
from shardnet.client.api.network import get_network
from shardnet.client.hints import shell_word, start_command
from shardnet.client.rpc import CallRefused, Client
from shardnet.cluster.layout import Layout

METHOD_UNKNOWN = -32601


def require_same_network(layout: Layout, url: str, genesis_root: str | None, option: str | None = None) -> None:
    """Raise `InvalidConfig` unless the node at `url` belongs to the network in the data folder.

    Pass the genesis root that the node reported, or None if it is not a shardnet node. If the URL came from a command-line flag, pass that
    flag as `option` for the error message.
    """
    if genesis_root is not None and is_genesis_of(layout, genesis_root):
        return
    mismatch = f"{url} belongs to a different network from the one in {layout.folder}"
    if option is not None:
        raise InvalidConfig(option, f"{mismatch}: leave out {option}, or name the folder of that network with --data-dir")
    # Imported late: most commands never search for processes.
    from shardnet.cluster.processes import how_to_free_port, network_on_port

    port = urlsplit(url).port or 80
    other = network_on_port(port)
    use_other = "name the folder of that network" if other is None else f"use that network with --data-dir {shell_word(str(other))}"
    start_this = f"{how_to_free_port(port)} and start this one with {start_command(layout.folder)}"
    raise InvalidConfig("--data-dir", f"{mismatch}: {use_other}, or {start_this}")


def fetch_genesis_root(client: Client) -> str | None:
    """Return a node's genesis root, or None if it is not a shardnet node. Other client errors propagate."""
    try:
        return get_network(client).genesis_root
    except CallRefused as error:
        if error.code != METHOD_UNKNOWN:
            raise
        return None


def is_genesis_of(layout: Layout, genesis_root: str) -> bool:
    """Return whether `genesis_root` matches the folder's genesis file. Raise `InvalidGenesis` if that file is unusable."""
    try:
        values = read_json(layout.genesis)
    except (OSError, ValueError):
        values = None
    # This shortcut works for every file that shardnet wrote. The full check needs slow imports.
    canonical = json.dumps(values, sort_keys=True, separators=(",", ":")).encode()
    if genesis_root == "0x" + sha256(canonical).hex():
        return True
    from node.hosting.genesis import load_genesis

    return genesis_root == "0x" + load_genesis(layout.genesis).root.hex()
