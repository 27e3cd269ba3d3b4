"""The configuration of a node: its settings, the environment variables that set them, and how a file is read."""

from __future__ import annotations

import tempfile
from pathlib import Path
from typing import Any

from node.config import NodeConfig, load_config
from primitives.errors import InvalidConfig
from tests.released.schemas import fields_of

PEER_ID = "16Uiu2HAm89aRQUDbvEMpisAh5VqdumMBULcruZEC1svEFswBXh7d"
VARIABLES = {
    "SHARDNET_GENESIS": "/net/genesis.json",
    "SHARDNET_DATA_DIR": "/net/data",
    "SHARDNET_NODE_KEY": "/net/node.key",
    "SHARDNET_VALIDATOR_KEYS": "/net/keys.json",
    "SHARDNET_LISTEN_HOST": "::1",
    "SHARDNET_RPC_PORT": "8600",
    "SHARDNET_METRICS_PORT": "9200",
    "SHARDNET_P2P_PORT": "9300",
    "SHARDNET_SHARDS": "0,1",
    "SHARDNET_ALLOWED_HOSTS": "a.example, b.example",
    "SHARDNET_PEERS": f'[{{"host":"10.0.0.1","port":9000,"peer_id":"{PEER_ID}"}}]',
    "SHARDNET_PERSONA": "double-voter",
    "SHARDNET_EXECUTOR": "inline",
    "SHARDNET_ENGINE": "reference",
    "SHARDNET_LOG_FORMAT": "json",
    "SHARDNET_LOG_LEVEL": "debug",
    "SHARDNET_LOG_FILE": "/net/node.log",
    "SHARDNET_LOG_FILE_BYTES_MAX": "1000000",
    "SHARDNET_LOG_FILES_MAX": "9",
    "SHARDNET_MEMPOOL_TRANSACTIONS_MAX": "100",
    "SHARDNET_MEMPOOL_TRANSACTIONS_PER_SENDER_MAX": "10",
    "SHARDNET_MEMPOOL_BYTES_MAX": "200000",
    "SHARDNET_KEEP": "24h",
    "SHARDNET_TRUSTED_ROOT": "60:0x" + "ab" * 32,
}
FILE = f"""
genesis = "../genesis.json"
data_dir = "."
node_key = "node.key"
shards = [1]
rpc_port = 8700
allowed_hosts = ["*"]

[[peers]]
host = "node-1"
port = 9001
peer_id = "{PEER_ID}"
"""


def describe() -> dict[str, Any]:
    """Return the settings with their types and defaults, the effect of each environment variable, and a parsed sample file."""
    values = {name: _read(name) for name in VARIABLES}
    variables = {name: {"text": VARIABLES[name], "value": value} for name, value in values.items() if value is not None}
    return {"settings": fields_of(NodeConfig), "variables": variables, "file": _of_file()}


def _read(name: str) -> Any:
    """Return the value that a variable gives its setting, or None if it is rejected."""
    needed = {other: VARIABLES[other] for other in ("SHARDNET_GENESIS", "SHARDNET_DATA_DIR", "SHARDNET_NODE_KEY")}
    try:
        return load_config(None, needed | {name: VARIABLES[name]}).model_dump(mode="json")[name.removeprefix("SHARDNET_").lower()]
    except InvalidConfig:
        return None


def _of_file() -> dict[str, Any]:
    """Return the settings in `FILE`, with its folder shown as `/net/node-0`."""
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "node-0", "node.toml")
        path.parent.mkdir()
        path.write_text(FILE)
        read = load_config(path, {}).model_dump(mode="json")
    return {name: value.replace(folder, "/net") if isinstance(value, str) else value for name, value in read.items()}
