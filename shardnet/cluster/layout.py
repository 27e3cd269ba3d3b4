"""A network's folder: where things are in it, and the options it was made with.

Kept light: `shardnet up` watches with it, and a second `up` must be quick.
"""

from __future__ import annotations

import json
import os
import re
import tempfile
import tomllib
from collections.abc import Sequence
from dataclasses import asdict, dataclass, fields, replace
from pathlib import Path
from typing import Any

from primitives.errors import InvalidConfig, StartupRefused
from primitives.texts import decode_text
from shardnet.client.hints import own_command

NODES_MAX = 100
"""Ports of node i start at `rpc_port + 100 i`; more nodes than that belong on more machines."""
RPC_PORTS_PER_NODE = 100
SHARDS_MAX = 32
SEATS_MIN = 4
"""Of a shard, as in `consensus.beacon.seats`, which would be slow to import here."""
GENESIS_OPTIONS = (
    "nodes", "validators_per_node", "shards", "block_time_ms", "idle_block_time_ms", "epoch_length", "gas_limit", "chain_id_base",
    "committees",
)  # fmt: skip
"""Cannot change once there is a genesis."""
_DERIVED_FIELDS = ("only", "hosts")
"""Fields of `Options` that are not stored, because the folder shows them."""
_FLAGS = {"block_time_ms": "--block-time", "idle_block_time_ms": "--idle-block-time", "listen_host": "--host"}


@dataclass(frozen=True, slots=True)
class Options:
    """What a network is made with."""

    nodes: int = 4
    validators_per_node: int = 1
    shards: int = 2
    block_time_ms: int = 1000
    idle_block_time_ms: int = 5000
    epoch_length: int = 60
    gas_limit: int = 150_000_000
    chain_id_base: int = 735_700
    committees: str = "auto"
    """`everyone`, `sampled`, or `auto`, which `is_sampled` settles when the genesis file is written."""
    listen_host: str = "127.0.0.1"
    rpc_port: int = 8545
    """Of shard 0 at node 0."""
    p2p_port: int = 9000
    metrics_port: int = 9100
    only: tuple[int, ...] | None = None
    """The nodes in the folder, if others run on other machines; None: it has all nodes."""
    hosts: tuple[str, ...] | None = None
    """The machine of each node, if all nodes in the folder run on copies of it; None: they run here."""

    @property
    def is_sampled(self) -> bool:
        """Whether a new network has sampled committees: with `auto` from 2 shards on, if each can have 4 nodes of its own."""
        if self.committees == "auto":
            return self.shards >= 2 and self.nodes >= SEATS_MIN * self.shards
        return self.committees == "sampled"

    @property
    def here(self) -> Sequence[int]:
        """The nodes in the folder."""
        return range(self.nodes) if self.only is None else self.only

    def rpc_port_of(self, node: int, shard: int = 0) -> int:
        """JSON-RPC port of a shard at a node."""
        return self.rpc_port + RPC_PORTS_PER_NODE * node + shard

    def ports_of(self, node: int) -> list[tuple[int, str]]:
        """Every port of a node, with the option that moves it."""
        ports = [(self.rpc_port_of(node, shard), "--rpc-port") for shard in range(self.shards)]
        return [*ports, (self.p2p_port + node, "--p2p-port"), (self.metrics_port + node, "--metrics-port")]

    @property
    def dial_host(self) -> str:
        """Address at which this machine reaches nodes that run on it."""
        return {"0.0.0.0": "127.0.0.1", "::": "::1"}.get(self.listen_host, self.listen_host)

    def host_of(self, node: int) -> str:
        """Address at which this machine reaches a node, as it is written before a port."""
        return _bracketed(self.dial_host if self.hosts is None else self.hosts[node])

    def url(self, node: int, shard: int = 0) -> str:
        """JSON-RPC address of a shard at a node."""
        return f"http://{self.host_of(node)}:{self.rpc_port_of(node, shard)}"

    def explorer_url(self, node: int) -> str:
        """The page that a node serves of its network."""
        return f"http://{self.host_of(node)}:{self.metrics_port + node}/"

    def metrics_url(self, node: int) -> str:
        """Where a node's metrics are."""
        return f"http://{self.host_of(node)}:{self.metrics_port + node}/metrics"

    def check(self) -> None:
        """Refuses what no network can be made with.

        Raises:
            InvalidConfig: names the option.
        """
        for name, least, most in (
            ("nodes", 1, NODES_MAX), ("validators_per_node", 1, 64), ("shards", 1, SHARDS_MAX), ("block_time_ms", 100, 600_000),
            ("idle_block_time_ms", self.block_time_ms, 3_600_000), ("epoch_length", 4, 100_000), ("gas_limit", 1_000_000, 2**40),
            ("chain_id_base", 1, 2**32 - 1),
        ):  # fmt: skip
            value = getattr(self, name)
            if not least <= value <= most:
                scale, unit = (1000, " seconds") if name.endswith("_ms") else (1, "")
                raise InvalidConfig(flag(name), f"must be {least / scale:,.15g} to {most / scale:,.15g}{unit}, not {value / scale:,.15g}")
        self._check_ports()

    def _check_ports(self) -> None:
        taken: dict[int, str] = {}
        for node in self.here:
            for port, option in self.ports_of(node):
                if not 1 <= port <= 65_535:
                    raise InvalidConfig(option, f"node {node} would need port {port}, which does not exist: choose a lower one")
                if port in taken:
                    raise InvalidConfig(option, f"node {node} would need port {port} for {taken[port]} too: move one of them")
                taken[port] = option


_DEFAULTS = Options()


def _bracketed(host: str) -> str:
    return f"[{host}]" if ":" in host else host


def flag(name: str) -> str:
    """The command-line option that sets a field of `Options`."""
    return _FLAGS.get(name, "--" + name.replace("_", "-"))


@dataclass(frozen=True, slots=True)
class Layout:
    """Places in a network's folder."""

    folder: Path

    @property
    def genesis(self) -> Path:
        """What all nodes agree on."""
        return self.folder / "genesis.json"

    @property
    def network(self) -> Path:
        """The options, for the commands that act on this folder."""
        return self.folder / "network.json"

    @property
    def hosts(self) -> Path:
        """Has a folder for each machine, to be copied there."""
        return self.folder / "hosts"

    @property
    def state(self) -> Path:
        """What the supervisor says of itself."""
        return self.folder / "supervisor.json"

    @property
    def supervisor_log(self) -> Path:
        """What a detached supervisor prints."""
        return self.folder / "supervisor.log"

    @property
    def lock(self) -> Path:
        """Held by the supervisor that runs this folder."""
        return self.folder / "supervisor.lock"

    def node(self, index: int) -> Path:
        """A node's folder."""
        return self.folder / f"node-{index}"

    def config(self, index: int) -> Path:
        """A node's configuration."""
        return self.node(index) / "node.toml"

    def node_key(self, index: int) -> Path:
        """A node's identity towards its peers."""
        return self.node(index) / "node.key"

    def validator_keys(self, index: int) -> Path:
        """The keys of a node's validators."""
        return self.node(index) / "validator-keys.json"

    def peer_id(self, index: int) -> Path:
        """The name that goes with a node's key, for the commands that tell where to join."""
        return self.node(index) / "node.id"

    def peer_address(self, options: Options, index: int) -> str:
        """What another node is told to join at this one.

        Raises:
            StartupRefused: the folder does not say it.
        """
        try:
            peer_id = self.peer_id(index).read_text().strip()
        except OSError as error:
            remedy = "copy it too" if options.only is not None else how_to_rebuild(self)
            raise StartupRefused(f"{self.peer_id(index)} cannot be read ({error.strerror}): {remedy}") from error
        return f"{options.host_of(index)}:{options.p2p_port + index}:{peer_id}"

    def log(self, index: int) -> Path:
        """What a node says; its older parts are `node.log.1`, ..."""
        return self.node(index) / "node.log"

    def output(self, index: int) -> Path:
        """What a node prints apart from its log: why it did not start, or a crash of the interpreter."""
        return self.node(index) / "node.out"


def read_options(layout: Layout) -> Options | None:
    """The options of the network in a folder; None when there is none.

    Raises:
        StartupRefused: there is half of one.
    """
    if is_copied(layout):
        # not before it is needed: it parses more

        return read_copied(layout)
    try:
        stored: Any = json.loads(layout.network.read_text())
        options = Options(**{field.name: stored[field.name] for field in fields(Options) if field.name not in _DERIVED_FIELDS})
        return replace(options, hosts=read_hosts(layout))
    except FileNotFoundError:
        return None
    except (OSError, ValueError, KeyError, TypeError) as error:
        raise StartupRefused(f"{layout.network} cannot be used ({error}): delete it, the other files say the same") from error


def read_hosts(layout: Layout) -> tuple[str, ...] | None:
    """The machine of each node, if `shardnet genesis` has written folders for several."""
    found = {int(path.name.removeprefix("node-")): path.parent.name for path in layout.hosts.glob("*/node-*")}
    return tuple(found[node] for node in sorted(found)) if len(set(found.values())) > 1 else None


def how_to_start(layout: Layout) -> str:
    """What to do to have the nodes of a folder run."""
    if read_hosts(layout) is not None:
        return f"start each machine's nodes there, from its copy of a folder in {layout.hosts}"
    return f"start the network with {own_command('up', layout.folder)}"


def how_to_rebuild(layout: Layout) -> str:
    """What to do when files of a node were deleted."""
    return f"to write the missing files again, run {own_command('down', layout.folder)} and {own_command('up', layout.folder)}"


def is_copied(layout: Layout) -> bool:
    """Whether a folder has a genesis file and perhaps nodes, but not the options: copies for another machine have none."""
    return layout.genesis.exists() and not layout.network.exists()


def require_options(layout: Layout) -> Options:
    """The options of the network in a folder.

    Raises:
        StartupRefused: there is none.
    """
    options = read_options(layout)
    if options is None:
        up = own_command("up", layout.folder)
        raise StartupRefused(f"there is no network in {layout.folder}: start one with {up}, or name another --data-dir")
    return options


def write_options(layout: Layout, options: Options) -> None:
    """Records the options; the file appears whole or not at all."""
    stored = {name: value for name, value in asdict(options).items() if name not in _DERIVED_FIELDS}
    replace_file(layout.network, json.dumps(stored, indent=2) + "\n")


def replace_file(path: Path, text: str, mode: int = 0o644) -> None:
    """Writes a file that appears whole or not at all, whoever else writes it at the same time."""
    handle, draft = tempfile.mkstemp(prefix=path.name + ".", suffix=".new", dir=path.parent)
    try:
        with open(handle, "w") as file:
            os.fchmod(handle, mode)
            file.write(text)
        os.replace(draft, path)
    except BaseException:
        Path(draft).unlink(missing_ok=True)
        raise


def new_options(given: dict[str, Any], base: Options = _DEFAULTS) -> Options:
    """The options of a new network, those of `base` where none is given; an idle one is never faster than a busy one."""
    options = replace(base, **given)
    if "idle_block_time_ms" not in given and options.block_time_ms > options.idle_block_time_ms:
        options = replace(options, idle_block_time_ms=options.block_time_ms)
    return options


def fresh_options(layout: Layout, given: dict[str, Any]) -> Options:
    """The options of a new network in a folder: those it had, where none is given.

    Raises:
        StartupRefused: the folder has the keys of some nodes of a network that runs on other machines too.
    """
    try:
        stored = read_options(layout)
    except StartupRefused:
        if is_copied(layout):
            raise
        # half of a network is what a new one is made to get rid of
        stored = None
    if stored is not None and stored.only is not None:
        raise StartupRefused(
            f"--fresh would delete keys of a network that runs on other machines too: continue it with {own_command('up', layout.folder)}, "
            "or choose another --data-dir for a new network"
        )
    return new_options(given, stored or _DEFAULTS)


def merge_options(stored: Options, given: dict[str, Any]) -> Options:
    """The options of a second start: those stored, with what was given anew.

    Raises:
        StartupRefused: another value for an option of genesis, or for any option if other machines run the other nodes.
    """
    if stored.only is not None and replace(stored, **given) != stored:
        raise StartupRefused("other machines run nodes of this network too: leave out options of the network, change ports in node.toml")
    for name in GENESIS_OPTIONS:
        if name in given and given[name] != getattr(stored, name):
            raise StartupRefused(
                f"this network was made with {flag(name)} {_shown(name, getattr(stored, name))}, not {_shown(name, given[name])}: "
                f"leave {flag(name)} out to go on with it, choose another --data-dir for a second network, or start over with --fresh"
            )
    return replace(stored, **given)


def _shown(name: str, value: object) -> str:
    return f"{value / 1000:g}" if name.endswith("_ms") and isinstance(value, int) else str(value)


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
        defaults = Options()
        return Options(
            nodes=count,
            validators_per_node=hosted,
            shards=parameters["shard_count"],
            listen_host=settings["listen_host"],
            rpc_port=settings["rpc_port"] - defaults.rpc_port_of(node) + defaults.rpc_port,
            p2p_port=settings["p2p_port"] - node,
            metrics_port=settings["metrics_port"] - node,
            only=nodes if len(nodes) < count else None,
            **{name: parameters[name] for name in same},
        )
    except (OSError, ValueError, KeyError, TypeError, ZeroDivisionError) as error:
        raise StartupRefused(f"the files of node {node} in {layout.folder} cannot be used ({error}): copy them there again") from error
