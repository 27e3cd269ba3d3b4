"""The table of a node's settings, from which all lists of their names follow (docs/contributing/architecture.md#adding-a-setting).

`node.config.NodeConfig` holds their defaults, bounds and descriptions. It imports pydantic, which is too slow for a restart of `up`.
So this table holds the facts that commands need without the model, and a test checks that the two agree.
"""

from __future__ import annotations

from typing import Literal, NamedTuple


class Setting(NamedTuple):
    """The way in which nodes, `up` and Compose handle one setting."""

    name: str
    type: Literal["scalar", "path", "paths", "texts", "numbers", "tables"]
    """The shape of the value. A variable holds `texts` and `numbers` as `split_list` reads them, and `paths` and `tables` as JSON."""
    scope: Literal["shared", "node", "host"]
    """Whether `start` saves the variable for all nodes (`shared`), ignores it (`node`), or reads it as its own option (`host`)."""
    flag: str | None = None
    """The option of `up`, if there is one."""
    is_required: bool = False
    """Whether the setting has no default."""
    is_strict: bool = False
    """Whether an invalid variable stops a node under Compose."""
    is_one_time: bool = False
    """Whether a shared setting asks for an action, which a later start must not repeat. `start` never saves it."""


SETTINGS = (
    Setting("genesis", "path", "node", is_required=True),
    Setting("data_dir", "path", "node", is_required=True),
    Setting("node_key", "path", "node", is_required=True),
    Setting("validator_keys", "path", "node"),
    Setting("faucet_key", "path", "node"),
    Setting("log_file", "path", "node"),
    Setting("rpc_port", "scalar", "node", "--rpc-port"),
    Setting("metrics_port", "scalar", "node", "--metrics-port"),
    Setting("p2p_port", "scalar", "node", "--p2p-port"),
    Setting("shards", "numbers", "node"),
    Setting("peers", "tables", "node"),
    Setting("persona", "scalar", "node", "--persona"),
    Setting("listen_host", "scalar", "host", "--host"),
    Setting("keep", "scalar", "shared", "--keep", is_strict=True),
    Setting("storage", "scalar", "shared", "--storage"),
    Setting("delivery_nonces", "scalar", "shared", "--delivery-nonces"),
    Setting("allow_origin", "texts", "shared", "--allow-origin", is_strict=True),
    Setting("faucet", "scalar", "shared", "--faucet", is_strict=True),
    Setting("dev_controls", "scalar", "shared", "--dev-controls", is_strict=True),
    Setting("abi", "paths", "shared", "--abi"),
    Setting("compilers", "paths", "shared", "--compiler"),
    Setting("allowed_hosts", "texts", "shared"),
    Setting("unlimited_clients", "texts", "shared", is_strict=True),
    Setting("executor", "scalar", "shared"),
    Setting("engine", "scalar", "shared", "--engine"),
    Setting("replay_blocks_max", "scalar", "shared"),
    Setting("log_format", "scalar", "shared", "--log-format"),
    Setting("log_level", "scalar", "shared"),
    Setting("log_file_bytes_max", "scalar", "shared"),
    Setting("log_files_max", "scalar", "shared"),
    Setting("mempool_transactions_max", "scalar", "shared"),
    Setting("mempool_transactions_per_sender_max", "scalar", "shared"),
    Setting("mempool_bytes_max", "scalar", "shared"),
    Setting("checkpoint_start", "scalar", "shared", is_one_time=True),
    Setting("trusted_root", "scalar", "shared"),
    Setting("upgrade_to", "scalar", "shared", is_one_time=True),
)
REQUIRED = tuple(each.name for each in SETTINGS if each.is_required)
OF_OTHER_COMMANDS = ("key", "mnemonic", "vyper")
"""Names whose `SHARDNET_*` variables belong to other commands. They are not settings, and nodes ignore them."""
