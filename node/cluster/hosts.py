"""A network over several machines: a folder for each, with the genesis file and that machine's nodes alone."""

from __future__ import annotations

import json
import re
import shlex
import shutil
import tomllib
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from node.cluster.addresses import is_host
from node.cluster.command import NAME
from node.cluster.layout import Layout, Options
from primitives.errors import InvalidConfig, StartupRefused
from primitives.texts import decode_text


@dataclass(frozen=True, slots=True)
class Host:
    """A machine of a network."""

    name: str
    nodes: tuple[int, ...]
    folder: Path
    """To be copied to the machine."""

    @property
    def command(self) -> str:
        """Starts the machine's nodes where the folder was copied to."""
        return f"{NAME} up --detach --data-dir {shlex.quote(self.folder.name)}"


def parse_hosts(text: str) -> list[str]:
    """The host of each node.

    Raises:
        InvalidConfig: one is no name or address.
    """
    names = [name.strip() for name in text.split(",")]
    for name in names:
        if not is_host(name):
            raise InvalidConfig("--hosts", f"{name!r} is not a host name or address: write them without ports, as 10.0.0.1,10.0.0.2")
    return names


def write_hosts(layout: Layout, names: Sequence[str]) -> list[Host]:
    """Copies the files of a new network into a folder for each machine; `names` has the host of each node."""
    hosts = []
    for name in dict.fromkeys(names):
        host = Host(name, tuple(node for node, other in enumerate(names) if other == name), layout.hosts / name)
        host.folder.mkdir(parents=True)
        shutil.copy2(layout.genesis, host.folder)
        for node in host.nodes:
            shutil.copytree(layout.node(node), Layout(host.folder).node(node))
        hosts.append(host)
    return hosts


def read_copied(layout: Layout) -> Options:
    """The options of a network, from its genesis file and one of the nodes that were copied with it.

    Raises:
        StartupRefused: there is no node, or its files cannot be used.
    """
    found = [re.fullmatch(r"node-(\d+)", path.parent.name) for path in layout.folder.glob("node-*/node.toml")]
    nodes = tuple(sorted(int(name[1]) for name in found if name))
    if not nodes:
        raise StartupRefused(f"{layout.folder} holds a genesis file but no node: copy a node's folder there, or name another --data-dir")
    node = nodes[0]
    try:
        genesis = json.loads(layout.genesis.read_bytes())
        settings = tomllib.loads(decode_text(layout.config(node).read_bytes()))
        hosted = len(json.loads((layout.node(node) / settings["validator_keys"]).read_bytes()))
        parameters, count = genesis["parameters"], len(genesis["validators"]) // hosted
        same = ("block_time_ms", "idle_block_time_ms", "epoch_length", "gas_limit", "chain_id_base")
        usual = Options()
        return Options(
            nodes=count,
            validators_per_node=hosted,
            shards=parameters["shard_count"],
            listen_host=settings["listen_host"],
            rpc_port=settings["rpc_port"] - usual.rpc_port_of(node) + usual.rpc_port,
            p2p_port=settings["p2p_port"] - node,
            metrics_port=settings["metrics_port"] - node,
            only=nodes if len(nodes) < count else None,
            **{name: parameters[name] for name in same},
        )
    except (OSError, ValueError, KeyError, TypeError, ZeroDivisionError) as error:
        raise StartupRefused(f"the files of node {node} in {layout.folder} cannot be used ({error}): copy them there again") from error
