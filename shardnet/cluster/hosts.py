"""A network over several machines: a folder for each, with the genesis file and that machine's nodes alone."""

from __future__ import annotations

import shlex
import shutil
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from primitives.errors import InvalidConfig
from shardnet.client.hints import NAME
from shardnet.cluster.addresses import is_host
from shardnet.cluster.layout import Layout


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
