"""The reference of JSON-RPC methods: their declarations and the docstrings of their handlers."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path
from textwrap import wrap

from node.rpc.declarations import DECLARED
from node.rpc.methods.registry import ALIASES, DEVELOPMENT, SHARD
from tools.references.markdown import page

PAGE = Path(__file__).parents[2] / "docs" / "reference" / "json-rpc.md"
"""The written page, which has a section for each method that needs more than a summary."""
FAMILIES = {
    "Ethereum": ("eth", "net", "web3", "rpc"),
    "This network": ("shard", "beacon"),
    "Pool and traces": ("txpool", "debug", "trace"),
    "Otterscan": ("ots", "erigon"),
}
"""The title of each method table, with the method name prefixes that belong in it."""
STANDARD = frozenset(
    """
    eth_blockNumber eth_chainId eth_createAccessList eth_feeHistory eth_gasPrice eth_getBalance eth_getBlockByHash eth_getBlockByNumber
    eth_getBlockReceipts eth_getBlockTransactionCountByHash eth_getBlockTransactionCountByNumber eth_getCode eth_getFilterLogs eth_getProof
    eth_getHeaderByHash eth_getHeaderByNumber
    eth_getRawTransactionByBlockHashAndIndex eth_getRawTransactionByBlockNumberAndIndex eth_getRawTransactionByHash eth_getStorageAt
    eth_getStorageValues eth_getTransactionByBlockHashAndIndex eth_getTransactionByBlockNumberAndIndex eth_getTransactionByHash
    eth_getTransactionCount eth_getTransactionReceipt eth_getUncleByBlockHashAndIndex eth_getUncleByBlockNumberAndIndex
    eth_getUncleCountByBlockHash eth_getUncleCountByBlockNumber eth_newBlockFilter eth_newFilter eth_newPendingTransactionFilter
    eth_syncing eth_uninstallFilter eth_unsubscribe net_listening net_peerCount net_version rpc_modules web3_clientVersion web3_sha3
    debug_getRawBlock debug_getRawHeader debug_getRawReceipts debug_getRawTransaction debug_traceBlockByHash debug_traceBlockByNumber
    txpool_content txpool_contentFrom txpool_inspect txpool_status
    """.split()
)
"""Methods that behave as in geth, so the page only lists their names."""
STANDARD_CONTROLS = frozenset(
    """
    dev_autoImpersonateAccount dev_dropTransaction dev_dumpState dev_getAutomine dev_getIntervalMining dev_impersonateAccount dev_mine
    dev_reset dev_revert dev_setBalance dev_setCode dev_setCoinbase dev_setNextBlockBaseFeePerGas dev_setPrevRandao dev_setStorageAt
    dev_snapshot dev_stopImpersonatingAccount hardhat_metadata anvil_addBalance anvil_dealERC20 anvil_dropAllTransactions
    anvil_removeBlockTimestampInterval anvil_removePoolTransactions anvil_setERC20Allowance anvil_setLoggingEnabled anvil_setTime
    eth_sendTransactionSync eth_sendUnsignedTransaction evm_mine_detailed hardhat_setLoggingEnabled
    """.split()
)
"""Development methods that behave as in anvil and hardhat, so the page only lists their names."""


def _family(name: str) -> str:
    return name.replace(".", "_").partition("_")[0]


def _call(name: str, sections: set[str]) -> str:
    call = f"`{name}({', '.join(DECLARED[name].arguments)})`"
    return f"[{call}]({PAGE.name}#{name.lower().replace('.', '')})" if name in sections else call


def _rows(names: list[str], sections: set[str]) -> Iterator[str]:
    """Yield the table rows for these methods. Methods with the same summary share a row."""
    calls: dict[str, list[str]] = {}
    for name in names:
        aliases = ", ".join(f"`{alias}`" for alias, meant in sorted(ALIASES.items()) if meant == name)
        text = DECLARED[name].summary + (f" Also {aliases}." if aliases else "")
        calls.setdefault(text, []).append(_call(name, sections))
    yield from (f"|{', '.join(same)}|{text}|" for text, same in calls.items())


def _list(title: str, names: list[str]) -> str:
    return "\n".join(wrap(f"{title}: {', '.join(f'`{name}`' for name in names)}.", 140, break_on_hyphens=False))


def _tables(sections: set[str]) -> Iterator[str]:
    yield _list("As in geth", sorted(STANDARD))
    aliases = [alias for alias, known in ALIASES.items() if known in STANDARD_CONTROLS]
    yield _list("As in anvil and Hardhat, on development chains", sorted([*STANDARD_CONTROLS, *aliases]))
    names = sorted(name for name in SHARD if name not in ALIASES and name not in STANDARD | STANDARD_CONTROLS)
    groups = {title: [name for name in names if name not in DEVELOPMENT and _family(name) in of] for title, of in FAMILIES.items()}
    groups["Development networks"] = [name for name in names if name in DEVELOPMENT]
    for title, members in groups.items():
        yield "\n".join([f"|{title}|result|", "|-|-|", *_rows(members, sections)])


def render() -> str:
    """Return the page."""
    sections = set(re.findall(r"^### `([\w.]+)`", PAGE.read_text(), re.MULTILINE))
    intro = "`?` marks optional arguments. [JSON-RPC](json-rpc.md) has the endpoints, errors and limits."
    return page("# JSON-RPC methods", intro, *_tables(sections))
