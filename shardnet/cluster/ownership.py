"""Whether a node that answers at a port is of the network in a folder: another network may have taken the ports."""

from __future__ import annotations

import json
from urllib.parse import urlsplit

from primitives.errors import InvalidConfig
from primitives.hashing import sha256
from shardnet.client.hints import own_command
from shardnet.client.rpc import CallRefused, Client
from shardnet.cluster.layout import Layout

METHOD_UNKNOWN = -32601


def require_same_network(layout: Layout, url: str, genesis_root: str | None, option: str | None = None) -> None:
    """Refuses a node of another network than the one in a folder.

    `genesis_root` is what the node answered, None if it is no shardnet node. `option` named its address, if the folder did not.

    Raises:
        InvalidConfig: the node has another genesis.
    """
    if genesis_root is not None and is_genesis_of(layout, genesis_root):
        return
    other = f"{url} answers for another network than the one in {layout.folder}"
    if option is not None:
        raise InvalidConfig(option, f"{other}: leave it out, or name the folder of that network with --data-dir")
    # not before it is needed: most commands look for no processes
    from shardnet.cluster.processes import how_to_free_port

    free = how_to_free_port(urlsplit(url).port or 80)
    again = own_command("up", layout.folder)
    raise InvalidConfig("--data-dir", f"{other}: name the folder of that network, or {free} and start this one with {again}")


def fetch_genesis_root(client: Client) -> str | None:
    """The genesis root of a node; None if it is no shardnet node.

    Raises:
        CallRefused, Unreachable: as the client does.
    """
    try:
        return str(client.call("shard_getNetwork")["genesisRoot"])
    except CallRefused as error:
        if error.code != METHOD_UNKNOWN:
            raise
        return None


def is_genesis_of(layout: Layout, genesis_root: str) -> bool:
    """Whether a genesis root is that of the network in a folder.

    Raises:
        InvalidGenesis: the folder's genesis file cannot be used.
    """
    try:
        values = json.loads(layout.genesis.read_bytes())
    except (OSError, ValueError):
        values = None
    # true of every file that shardnet has written; the whole check imports much more
    canonical = json.dumps(values, sort_keys=True, separators=(",", ":")).encode()
    if genesis_root == "0x" + sha256(canonical).hex():
        return True
    from node.hosting.genesis import load_genesis

    return genesis_root == "0x" + load_genesis(layout.genesis).root.hex()
