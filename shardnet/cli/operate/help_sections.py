"""The headings under which `start`, `up` and `genesis` list their options in --help."""

from __future__ import annotations

from primitives.forks import FORKS, OSAKA
from shardnet.cluster.fork_options import delay_flag

NETWORK_SECTIONS = {
    "Output": ("--out", "--kubernetes", "--image"),
    "Size": ("--nodes", "--shards", "--validators-per-node", "--committees"),
    "Blocks and epochs": (
        "--block-time",
        "--idle-block-time",
        "--gas-limit",
        "--messages-per-block",
        "--network-delay",
        "--epoch-length",
        "--epochs-per-year",
    ),
    "Protocol": (
        "--chain-id-base",
        "--rules",
        "--hardfork",
        *(delay_flag(fork) for fork in FORKS[OSAKA.number :]),
        "--transaction-gas-cap",
    ),
    "Accounts": ("--mnemonic", "--funded-accounts", "--faucet", "--alloc", "--cap-balances"),
    "Ports and access": (
        "--hosts",
        "--host",
        "--listen-host",
        "--rpc-port",
        "--p2p-port",
        "--metrics-port",
        "--allow-origin",
        "--no-cors",
        "--dev-controls",
    ),
    "Data folder": ("--data-dir", "--fresh", "--yes", "--save", "--forget", "--keep", "--storage"),
    "Explorer and indexers": ("--abi", "--compiler", "--delivery-nonces"),
    "Nodes": ("--engine", "--log-format", "--persona"),
}
