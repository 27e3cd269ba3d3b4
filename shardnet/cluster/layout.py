"""The paths in a network's folder, and the network's options. Imports little, so that `shardnet up` restarts quickly."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass, fields, replace
from pathlib import Path
from typing import Any, ClassVar, get_args, get_type_hints

from primitives.errors import InvalidConfig, StartupRefused
from primitives.rules import NEWEST
from primitives.settings.config_text import parse_config
from primitives.settings.message_limit import SendingLimit
from primitives.settings.origins import DEFAULT_ORIGINS, parse_origins
from primitives.settings.retention import KEEP_ALL, is_unlimited, resembles_months
from primitives.settings.table import SETTINGS
from primitives.support.disks import disk_remedy
from primitives.support.fields import declare_fields
from primitives.support.json_files import UNUSABLE, read_json
from primitives.support.paths import setting_path
from primitives.support.texts import read_text
from shardnet.client.files import replace_file as replace_file
from shardnet.client.hints import start_command, stop_command
from shardnet.cluster.fork_options import DELAY_OPTIONS, FORK_OPTIONS, check_fork_options, limit_options
from shardnet.cluster.genesis_options import COMMITTEES, genesis_choices, genesis_delay_ms, genesis_year
from shardnet.cluster.genesis_options import EPOCHS_PER_YEAR as EPOCHS_PER_YEAR
from shardnet.cluster.machines import HOSTS_FILE, HOSTS_FOLDER, find_hosts, unusable_hosts
from shardnet.cluster.settings.file import read_saved, update_saved

NODES_MAX = 100
"""Maximum number of nodes in a local network. Larger networks should use several machines."""
RPC_PORTS_PER_NODE = 100
SHARDS_MAX = 32
SEATS_MIN = 4
"""Minimum size of a shard's committee. Copied from `consensus.beacon.seats`, which is slow to import."""
NETWORK_DELAY_MS_MIN = 100
"""Lowest `--network-delay`. Timeouts must also cover a node's own work, and the rounding of timestamps to seconds."""
NETWORK_DELAY_MS_MAX = 2_000
"""Highest `--network-delay`. A round trip must fit into the fixed timeouts of pings (4 s) and requests (6 s)."""
EPOCHS_PER_YEAR_MAX = 100_000
GENESIS_OPTIONS = (
    "nodes",
    "validators_per_node",
    "shards",
    "block_time_ms",
    "idle_block_time_ms",
    "network_delay_ms",
    "epoch_length",
    "epochs_per_year",
    "gas_limit",
    "chain_id_base",
    "committees",
)
"""Fields of `Options` that cannot change once the genesis file exists. The `FORK_OPTIONS` cannot change either."""
NODE_OPTIONS = ("keep", "storage", "delivery_nonces", "allow_origin", "faucet", "dev_controls")
"""Fields of `Options` that are also settings of each node. They are saved like the other settings, and not in `network.json`."""
_DERIVED_FIELDS = ("only", "hosts")
"""Fields of `Options` that come from the folder's other files, and are not stored in `network.json`."""
_SPARSE_FIELDS = ("epochs_per_year", "messages_per_block", "was_committees_auto")
"""Fields of `Options` that `network.json` holds only if they differ from their defaults."""
_FLAGS = {each.name: each.flag for each in SETTINGS if each.flag}


@dataclass(frozen=True, slots=True)
class Options:
    """The options of a local network: its size, timing and ports."""

    nodes: int = 4
    validators_per_node: int = 1
    shards: int = 2
    block_time_ms: int = 1000
    idle_block_time_ms: int = 5000
    network_delay_ms: int = 250
    """The genesis parameter `delta_ms`. The default suits processes on one machine, with a margin for load."""
    epoch_length: int = 60
    epochs_per_year: int | None = EPOCHS_PER_YEAR
    """The genesis field `economy.year`. None if the rules of an existing network have no economy."""
    gas_limit: int = 150_000_000
    chain_id_base: int = 735_700
    committees: str = "auto"
    """How shard committees are chosen: `everyone`, `sampled`, `wide` or `auto`. With `auto`, a new network's size decides."""
    was_committees_auto: bool = False
    """True if `auto` chose the `committees` of an existing network. It then chooses again for the network that --fresh creates."""
    rules: int = NEWEST
    """The protocol version at genesis. An existing network may have one that `check` rejects for a new network."""
    messages_per_block: int | None = None
    """The number of messages that a block may send. If None, a new network gets the default of its rules."""
    hardfork: str | None = None
    """The EVM fork to use from genesis on. If None, use Osaka, or Prague if the protocol version has no Osaka."""
    # One field per fork after Prague, such as `osaka_after`: the seconds from genesis to the switch, or None if none was requested.
    declare_fields(vars(), int | None, dict.fromkeys(DELAY_OPTIONS.values()))
    transaction_gas_cap: bool = False
    """True if the per-transaction gas cap of EIP-7825 is enforced once the Osaka fork is active."""
    listen_host: str = "127.0.0.1"
    rpc_port: int = 8545
    """JSON-RPC port of shard 0 on node 0. The other JSON-RPC ports are derived from it."""
    p2p_port: int = 9000
    metrics_port: int = 9100
    keep: str = KEEP_ALL
    """How much history the nodes store: a duration such as `24h`, or `all`."""
    storage: str = "full"
    """The format in which the nodes write new records: `full` or `compact`. A file without the setting means `full`."""
    delivery_nonces: str = "wide"
    """The nonces that JSON-RPC shows for deliveries: `wide` or `short`."""
    allow_origin: tuple[str, ...] = DEFAULT_ORIGINS
    """Origins of the web pages that may call JSON-RPC."""
    faucet: bool = True
    """False if the nodes' faucet is turned off."""
    dev_controls: bool | None = None
    """Whether a network of one node serves the development controls. If None, it does only with the public accounts."""
    only: tuple[int, ...] | None = None
    """Numbers of the nodes in this folder, if the network's other nodes run on other machines. None if the folder has all nodes."""
    hosts: tuple[str, ...] | None = None
    """Each node's host name or address, for a network that spans several machines. Set only in the folder where it was generated."""

    @property
    def chosen_committees(self) -> str:
        """The genesis parameter `committees`. With `--committees auto`, it depends on the number of nodes and shards."""
        if self.committees == "auto":
            return "wide" if self.shards >= 2 and self.nodes >= SEATS_MIN * self.shards else "everyone"
        return self.committees

    def resolved(self) -> Options:
        """Return these options as an existing network has them: with the committees that `auto` chooses."""
        return replace(self, committees=self.chosen_committees, was_committees_auto=True) if self.committees == "auto" else self

    @property
    def fits_auto(self) -> bool:
        """Whether `--committees auto` may have chosen this network's committees. Earlier releases chose `sampled` in place of `wide`."""
        return self.was_committees_auto or self.is_sampled == replace(self, committees="auto").is_sampled

    @property
    def is_sampled(self) -> bool:
        """Whether each shard gets its own random committee. Wide committees are sampled too."""
        return self.chosen_committees in ("sampled", "wide")

    @property
    def is_wide(self) -> bool:
        return self.chosen_committees == "wide"

    @property
    def validators(self) -> int:
        """The number of genesis validators."""
        return self.nodes * self.validators_per_node

    @property
    def here(self) -> Sequence[int]:
        """The numbers of the nodes whose files are in this folder."""
        return range(self.nodes) if self.only is None else self.only

    def validators_of(self, node: int) -> range:
        """Return the indices of a node's genesis validators."""
        return range(node * self.validators_per_node, (node + 1) * self.validators_per_node)

    def rpc_port_of(self, node: int, shard: int = 0) -> int:
        """Return the JSON-RPC port on which a node serves a shard."""
        return self.rpc_port + RPC_PORTS_PER_NODE * node + shard

    def ports_of(self, node: int) -> list[tuple[int, str]]:
        """Return all ports of a node, each with the command-line option that changes it."""
        ports = [(self.rpc_port_of(node, shard), "--rpc-port") for shard in range(self.shards)]
        return [*ports, (self.p2p_port + node, "--p2p-port"), (self.metrics_port + node, "--metrics-port")]

    @property
    def dial_host(self) -> str:
        """The address for connecting to nodes on this machine: the listen address, or loopback if that is a wildcard."""
        return {"0.0.0.0": "127.0.0.1", "::": "::1"}.get(self.listen_host, self.listen_host)

    def host_of(self, node: int) -> str:
        """Return the host for connecting to a node, with brackets around an IPv6 address."""
        return _bracketed(self.dial_host if self.hosts is None else self.hosts[node])

    def url(self, node: int, shard: int = 0) -> str:
        """Return the JSON-RPC URL at which a node serves a shard."""
        return f"http://{self.host_of(node)}:{self.rpc_port_of(node, shard)}"

    def explorer_url(self, node: int) -> str:
        return f"http://{self.host_of(node)}:{self.metrics_port + node}/"

    def metrics_url(self, node: int) -> str:
        return f"http://{self.host_of(node)}:{self.metrics_port + node}/metrics"

    def check(self) -> None:
        """Raise `InvalidConfig` if no new network can have these options."""
        self.check_resumable()
        check_fork_options(self.fork_options)

    def check_resumable(self) -> None:
        """Raise `InvalidConfig` if an option is out of range or two ports collide. Skip the fork options, which only genesis uses."""
        for name, least, most in (
            ("nodes", 1, NODES_MAX),
            ("validators_per_node", 1, 64),
            ("shards", 1, SHARDS_MAX),
            ("block_time_ms", 100, 600_000),
            ("idle_block_time_ms", self.block_time_ms, 3_600_000),
            ("epoch_length", 4, 100_000),
            ("gas_limit", 1_000_000, 2**40),
            ("chain_id_base", 1, 2**32 - 1),
        ):
            check_range(name, getattr(self, name), least, most)
        if self.chosen_committees not in COMMITTEES:
            raise InvalidConfig("--committees", f"must be auto, everyone, sampled or wide, not {self.committees!r}")
        self._check_ports()

    @property
    def fork_options(self) -> dict[str, Any]:
        """The values of the `FORK_OPTIONS`, by name."""
        return {name: getattr(self, name) for name in FORK_OPTIONS}

    def _check_ports(self) -> None:
        taken: dict[int, str] = {}
        for node in self.here:
            for port, option in self.ports_of(node):
                if not 1 <= port <= 65_535:
                    raise InvalidConfig(option, f"node {node} would need port {port}, outside 1 to 65535: choose another base port")
                if port in taken:
                    raise InvalidConfig(
                        option, f"node {node} would need port {port}, which is already used for {taken[port]}: choose other base ports"
                    )
                taken[port] = option


_DEFAULTS = Options()


def check_range(name: str, value: int, least: int, most: int) -> None:
    """Raise `InvalidConfig` if the value for a field of `Options` is out of range."""
    if not least <= value <= most:
        scale, unit = (1000, " seconds") if name.endswith("_ms") else (1, "")
        given = f"{value / scale:.15g}" if scale > 1 else str(value)
        raise InvalidConfig(flag(name), f"must be {least / scale:.15g} to {most / scale:.15g}{unit}, not {given}")


def changed_settings(options: Options) -> dict[str, object]:
    """Return those of the `NODE_OPTIONS` that differ from their defaults, with their values as files hold them."""
    options = replace(options, keep=KEEP_ALL) if is_unlimited(options.keep) else options
    changed = {name: getattr(options, name) for name in NODE_OPTIONS if getattr(options, name) != getattr(_DEFAULTS, name)}
    return {name: list(value) if isinstance(value, tuple) else value for name, value in changed.items()}


def node_options(settings: Mapping[str, Any]) -> dict[str, Any]:
    """Return the `NODE_OPTIONS` among `settings` as fields of `Options`. None stands for the default. Raise ValueError for a bad origin."""
    values = {name: getattr(_DEFAULTS, name) if settings[name] is None else settings[name] for name in NODE_OPTIONS if name in settings}
    if "allow_origin" in values:
        values["allow_origin"] = parse_origins(values["allow_origin"])
    return values


def is_same_place(options: Options, stored: Options) -> bool:
    """Return whether the options differ at most in the `NODE_OPTIONS`, which each machine may choose for itself."""
    return replace(options, **{name: getattr(stored, name) for name in NODE_OPTIONS}) == stored


def _bracketed(host: str) -> str:
    return f"[{host}]" if ":" in host else host


def flag(name: str) -> str:
    """Return the command-line option that sets the given field of `Options`."""
    return _FLAGS.get(name, "--" + name.removesuffix("_ms").replace("_", "-"))


@dataclass(frozen=True, slots=True)
class Layout:
    """The paths of the files in a network's folder."""

    FAUCET_KEY: ClassVar[str] = "faucet.key"

    folder: Path

    @property
    def accounts(self) -> Path:
        """Path of the file with the mnemonic and the keys of the test accounts. Only a network with its own mnemonic has it."""
        return self.folder / "test-accounts.json"

    @property
    def alloc(self) -> Path:
        """Path of the accounts that --alloc gave, which `up --fresh` uses again. Nodes read only the genesis file."""
        return self.folder / "saved-alloc.json"

    @property
    def genesis(self) -> Path:
        return self.folder / "genesis.json"

    @property
    def network(self) -> Path:
        """Path of the file that stores the network's options for later commands."""
        return self.folder / "network.json"

    @property
    def hosts(self) -> Path:
        """Path of the `hosts` directory of a multi-machine network. It has one subfolder per machine, for the user to copy there."""
        return self.folder / HOSTS_FOLDER

    @property
    def host_list(self) -> Path:
        """Path of the file that lists each node's host. Only the folder in which a multi-machine network was generated has it."""
        return self.folder / HOSTS_FILE

    @property
    def state(self) -> Path:
        """Path of the file in which the supervisor records its process id and state."""
        return self.folder / "supervisor.json"

    @property
    def supervisor_log(self) -> Path:
        """Path of the file that receives a detached supervisor's output."""
        return self.folder / "supervisor.log"

    @property
    def lock(self) -> Path:
        """Path of the lock file that the running supervisor holds."""
        return self.folder / "supervisor.lock"

    def node(self, index: int) -> Path:
        return self.folder / f"node-{index}"

    def config(self, index: int) -> Path:
        return self.node(index) / "node.toml"

    def node_key(self, index: int) -> Path:
        """Return the path of the key that identifies a node to its peers."""
        return self.node(index) / "node.key"

    def configured_key(self, index: int) -> Path:
        """Return the path of the key that a node uses: its `node_key`, or else `node.key`."""
        with suppress(OSError, ValueError, KeyError, TypeError):  # the node reports a bad configuration
            return setting_path(self.node(index), str(parse_config(read_text(self.config(index)))["node_key"]))
        return self.node_key(index)

    def validator_keys(self, index: int) -> Path:
        return self.node(index) / "validator-keys.json"

    def faucet_key(self, index: int) -> Path:
        """Return the path of a node's copy of the faucet's key. Only a network with its own mnemonic has it."""
        return self.node(index) / self.FAUCET_KEY

    def peer_id(self, index: int) -> Path:
        """Return the path of the file that holds a node's peer id."""
        return self.node(index) / "node.id"

    def peer_address(self, options: Options, index: int) -> str:
        """Return a node's peer address as HOST:PORT:PEERID. Raise `StartupRefused` if its peer id cannot be read."""
        try:
            peer_id = read_text(self.peer_id(index)).strip()
        except (OSError, ValueError) as error:
            remedy = "copy it too" if options.only is not None else how_to_rebuild(self)
            raise StartupRefused(f"{self.peer_id(index)} cannot be read ({getattr(error, 'strerror', error)}): {remedy}") from error
        return f"{options.host_of(index)}:{options.p2p_port + index}:{peer_id}"

    def log(self, index: int) -> Path:
        """Return the path of a node's log: its `log_file`, or else `node.log`. Rotated files are named `node.log.1` and so on."""
        with suppress(OSError, ValueError, KeyError, TypeError):  # the node reports a bad configuration
            return setting_path(self.node(index), str(parse_config(read_text(self.config(index)))["log_file"] or "node.log"))
        return self.node(index) / "node.log"

    def output(self, index: int) -> Path:
        """Return the path of a node's standard output and error, which show startup failures and interpreter crashes."""
        return self.node(index) / "node.out"


def read_options(layout: Layout) -> Options | None:
    """Return the options of the network in a folder, or None if it has none. Raise `StartupRefused` if its files are damaged.

    The genesis file decides the protocol version and the committees. A stored `network.json` may have `null` and `auto` in their place,
    which stand for the defaults of the release that wrote it.
    """
    if is_copied(layout):
        # The options must be reconstructed from the other files, which is slower.
        return _with_hosts(layout, with_saved(layout, read_copied(layout)))
    try:
        # A stored file may also lack the fork options. Only that of an earlier release has `NODE_OPTIONS`.
        defaults = {name: getattr(_DEFAULTS, name) for name in (*FORK_OPTIONS, *NODE_OPTIONS, *_SPARSE_FIELDS)}
        stored: Any = defaults | read_json(layout.network)
        if "network_delay_ms" not in stored:
            stored["network_delay_ms"] = genesis_delay_ms(layout.genesis, _DEFAULTS.network_delay_ms)
        stored["epochs_per_year"] = genesis_year(layout.genesis, stored["epochs_per_year"])
        if stored["rules"] is None:
            stored["rules"] = _DEFAULTS.rules  # It remains only if the genesis file is unreadable, and then no node starts.
        stored |= node_options(stored)
        options = Options(**{field.name: stored[field.name] for field in fields(Options) if field.name not in _DERIVED_FIELDS})
        _check_types(layout, options)
        return _with_hosts(layout, replace(with_saved(layout, options).resolved(), **genesis_choices(layout.genesis)))
    except FileNotFoundError:
        return None
    except UNUSABLE as error:
        cause = f"{error} is missing" if isinstance(error, KeyError) else error
        remedy = disk_remedy(error, "move it aside to rebuild it from the other files")
        raise StartupRefused(f"{layout.network} cannot be used ({cause}): {remedy}") from error


def with_saved(layout: Layout, options: Options) -> Options:
    """Return `options` with the folder's saved settings. A damaged file is ignored, so that commands such as `stop` still work."""
    with suppress(StartupRefused):
        options = replace(options, **node_options(read_saved(layout.folder)))
    return replace(options, keep=KEEP_ALL) if resembles_months(options.keep) else options


def _check_types(layout: Layout, options: Options) -> None:
    """Raise `StartupRefused` if a stored option has the wrong JSON type, such as a port in quotes."""
    for name, kind in get_type_hints(Options).items():
        value = getattr(options, name)
        allowed = get_args(kind) or (kind,)
        if name not in (*_DERIVED_FIELDS, "allow_origin") and type(value) not in allowed:
            expected_type = {int: "a whole number without quotes", str: "text in quotes", bool: "true or false"}[allowed[0]]
            raise StartupRefused(f"{name} in {layout.network} has the wrong type: replace {json.dumps(value)} with {expected_type}")


def _with_hosts(layout: Layout, options: Options) -> Options:
    hosts = read_hosts(layout)
    if hosts is not None and len(hosts) != options.nodes:
        raise unusable_hosts(layout.folder, f"the hosts of {len(hosts)} nodes are known, but the network has {options.nodes}")
    return replace(options, hosts=hosts)


def read_hosts(layout: Layout) -> tuple[str, ...] | None:
    """Return the host of each node if `shardnet genesis` wrote the folder for several machines, else None."""
    return find_hosts(layout.folder)


def how_to_start(layout: Layout) -> str:
    """Return advice on how to start the nodes in a network's folder, for use in error messages."""
    hosts = read_hosts(layout)
    if hosts is None:
        return f"start the network with {start_command(layout.folder)}"
    if any(layout.hosts.glob("*/node-*")):
        return f"start each machine's nodes there, from its copy of a folder in {layout.hosts}"
    return f"start each machine's nodes there ({', '.join(dict.fromkeys(hosts))}), from that machine's own folder"


def how_to_rebuild(layout: Layout) -> str:
    """Return advice on how to restore a node's deleted files, for use in error messages."""
    return f"to write the missing files again, run {stop_command(layout.folder)} and {start_command(layout.folder)}"


def is_copied(layout: Layout) -> bool:
    """Return whether the folder looks copied from another machine: it has a genesis file but no `network.json`."""
    return layout.genesis.exists() and not layout.network.exists()


def require_options(layout: Layout, remedy: str = "") -> Options:
    """Return the options of the network in a folder. Raise `StartupRefused` if there is no network."""
    options = read_options(layout)
    if options is None:
        remedy = remedy or f"start one with {start_command(layout.folder)}"
        raise StartupRefused(f"there is no network in {layout.folder.absolute()}: {remedy}, or name another --data-dir")
    return options


def write_options(layout: Layout, options: Options) -> None:
    """Store the network's resolved options in its folder, atomically."""
    options = options.resolved()
    update_saved(layout.folder, dict.fromkeys(NODE_OPTIONS) | changed_settings(options))
    unset = (name for name in _SPARSE_FIELDS if getattr(options, name) in (None, getattr(_DEFAULTS, name)))
    omitted = {*_DERIVED_FIELDS, *NODE_OPTIONS, *unset}
    stored = {name: value for name, value in asdict(options).items() if name not in omitted}
    replace_file(layout.network, json.dumps(stored, indent=2) + "\n")


def read_copied(layout: Layout) -> Options:
    """Infer the options of a network folder copied from another machine. Raise `StartupRefused` if its genesis or node files are bad."""
    found = [re.fullmatch(r"node-(\d+)", path.parent.name) for path in layout.folder.glob("node-*/node.toml")]
    nodes = tuple(sorted(int(name[1]) for name in found if name))
    if not nodes:
        raise StartupRefused(f"{layout.folder} holds a genesis file but no node: copy a node's folder there, or name another --data-dir")
    node = nodes[0]
    try:
        genesis = read_json(layout.genesis)
        settings = parse_config(read_text(layout.config(node)))
        hosted = len(read_json(setting_path(layout.node(node), settings["validator_keys"])))
        parameters = genesis["parameters"]
        count = len(genesis["validators"]) // hosted
        same = ("block_time_ms", "idle_block_time_ms", "epoch_length", "gas_limit", "chain_id_base")
        options = Options(
            nodes=count,
            validators_per_node=hosted,
            shards=parameters["shard_count"],
            network_delay_ms=genesis_delay_ms(layout.genesis, _DEFAULTS.network_delay_ms),
            epochs_per_year=genesis_year(layout.genesis, EPOCHS_PER_YEAR),
            listen_host=settings["listen_host"],
            rpc_port=int(settings["rpc_port"]) - _DEFAULTS.rpc_port_of(node) + _DEFAULTS.rpc_port,
            p2p_port=int(settings["p2p_port"]) - node,
            metrics_port=int(settings["metrics_port"]) - node,
            keep=str(settings.get("keep") or KEEP_ALL),
            storage=str(settings.get("storage", _DEFAULTS.storage)),
            delivery_nonces=str(settings.get("delivery_nonces", _DEFAULTS.delivery_nonces)),
            allow_origin=parse_origins(settings.get("allow_origin", DEFAULT_ORIGINS)),
            faucet=settings.get("faucet") is not False,
            dev_controls=settings["dev_controls"] is True if "dev_controls" in settings else None,
            only=nodes if len(nodes) < count else None,
            **{name: parameters[name] for name in same},
            **limit_options(SendingLimit.of_genesis(parameters)),
        )
        committees = parameters.get("committees", "everyone")
        return options.resolved() if options.chosen_committees == committees else replace(options, committees=committees)
    except UNUSABLE as error:
        raise StartupRefused(f"the files of node {node} in {layout.folder} cannot be used ({error}): copy them there again") from error
