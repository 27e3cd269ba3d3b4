"""The headings under which `dev` and `shardnet-anvil` list their options in --help."""

from __future__ import annotations

DEV_SECTIONS = {
    "Chains": ("--shards", "--chain-id-base", "--rules", "--hardfork", "--timestamp", "--adapter"),
    "Accounts": ("--accounts", "--balance", "--mnemonic", "--derivation-path", "--auto-impersonate", "--alloc", "--cap-balances"),
    "Mining": ("--block-time", "--no-mining", "--settle", "--repeat-timestamps", "--slots-in-an-epoch"),
    "Fees and limits": (
        "--base-fee",
        "--disable-min-priority-fee",
        "--gas-limit",
        "--disable-block-gas-limit",
        "--enable-tx-gas-limit",
        "--code-size-limit",
        "--disable-code-size-limit",
        "--messages-per-block",
    ),
    "State": ("--state", "--state-interval", "--load-state", "--dump-state", "--keep"),
    "Forking a live chain": (
        "--fork-url",
        "--fork-block-number",
        "--fork-chain-id",
        "--fork-header",
        "--fork-prefetch",
        "--no-storage-caching",
        "--timeout",
        "--retries",
        "--fork-retry-backoff",
    ),
    "Ports and access": ("--host", "--port", "--metrics-port", "--allowed-hosts", "--allow-origin", "--no-cors"),
    "Explorer and indexers": ("--abi", "--compiler", "--delivery-nonces"),
}
