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
    """Whether `up` passes the variable on to all nodes (`shared`), ignores it (`node`), or reads it as its own option (`host`)."""
    lifetime: Literal["file", "saved", "saved option", "savable", "one start"]
    """How long a value lasts under `up`.

    - `file`: each node has its own value in its `node.toml`.
    - `saved`: the option and the variable are both saved.
    - `saved option`: the option is saved. The variable lasts for one start, unless `--save` is given.
    - `savable`: both last for one start, unless `--save` is given.
    - `one start`: the value is never saved.
    """
    flag: str | None = None
    """The option of `up`, if there is one."""
    is_required: bool = False
    """Whether the setting has no default."""
    is_strict: bool = False
    """Whether an invalid variable stops a node under Compose."""


SETTINGS = (
    Setting("genesis", "path", "node", "file", is_required=True),
    Setting("data_dir", "path", "node", "file", is_required=True),
    Setting("node_key", "path", "node", "file", is_required=True),
    Setting("validator_keys", "path", "node", "file"),
    Setting("faucet_key", "path", "node", "file"),
    Setting("log_file", "path", "node", "file"),
    Setting("rpc_port", "scalar", "node", "file", "--rpc-port"),
    Setting("metrics_port", "scalar", "node", "file", "--metrics-port"),
    Setting("p2p_port", "scalar", "node", "file", "--p2p-port"),
    Setting("shards", "numbers", "node", "file"),
    Setting("peers", "tables", "node", "file"),
    Setting("persona", "scalar", "node", "one start", "--persona"),
    Setting("listen_host", "scalar", "host", "saved", "--host"),
    Setting("keep", "scalar", "shared", "saved option", "--keep", is_strict=True),
    # A new `node.toml` has the next four in this order.
    Setting("storage", "scalar", "shared", "saved", "--storage"),
    Setting("delivery_nonces", "scalar", "shared", "saved option", "--delivery-nonces"),
    Setting("allow_origin", "scalar", "shared", "saved option", "--allow-origin", is_strict=True),
    Setting("faucet", "scalar", "shared", "saved option", "--faucet", is_strict=True),
    Setting("abi", "paths", "shared", "savable", "--abi"),
    Setting("compilers", "paths", "shared", "savable", "--compiler"),
    Setting("allowed_hosts", "texts", "shared", "savable"),
    Setting("unlimited_clients", "texts", "shared", "savable", is_strict=True),
    Setting("executor", "scalar", "shared", "savable"),
    Setting("engine", "scalar", "shared", "savable", "--engine"),
    Setting("replay_blocks_max", "scalar", "shared", "savable"),
    Setting("log_format", "scalar", "shared", "savable", "--log-format"),
    Setting("log_level", "scalar", "shared", "savable"),
    Setting("log_file_bytes_max", "scalar", "shared", "savable"),
    Setting("log_files_max", "scalar", "shared", "savable"),
    Setting("mempool_transactions_max", "scalar", "shared", "savable"),
    Setting("mempool_transactions_per_sender_max", "scalar", "shared", "savable"),
    Setting("mempool_bytes_max", "scalar", "shared", "savable"),
    Setting("checkpoint_start", "scalar", "shared", "one start"),
    Setting("trusted_root", "scalar", "shared", "one start"),
    Setting("upgrade_to", "scalar", "shared", "one start"),
)
REQUIRED = tuple(each.name for each in SETTINGS if each.is_required)
OF_OTHER_COMMANDS = ("key", "mnemonic", "vyper")
"""Names whose `SHARDNET_*` variables belong to other commands. They are not settings, and nodes ignore them."""
