"""Finds all JSON-RPC methods of a peer, and lists those that `dev` does not serve. `make references` writes that list into the manual.

Neither peer can list its methods. So the candidates come from the strings in its executable, and the running peer tells which exist.
"""

import re
from collections.abc import Iterable
from pathlib import Path

from tests.shardnet.dev.differential.nodes import Node

_PREFIXES = b"eth net web3 personal wallet debug trace txpool ots erigon evm anvil hardhat tenderly".split()
_REST = rb"_[a-z](?:(?!(?:%b)_)[A-Za-z0-9]|_v\d|_detailed){1,40}" % b"|".join(_PREFIXES)
_SHORTEST = len("eth_call")
_BATCH_CALLS = 500
_UNKNOWN = (-32601, -32004)
"""The error codes for an unknown method: the standard one, and Hardhat's."""
_SURPLUS = [{}] * 7
"""More arguments than any method takes, so that a probe changes nothing."""

UNSERVED = {
    "anvil_setChainId": "`--chain-id-base`",
    "anvil_getBlobByHash anvil_getBlobsByTransactionHash": "none: there are no blobs",
    "anvil_impersonateSignature": "a contract wallet (ERC-1271), put in place by `anvil_setCode`",
    "anvil_setFeeAmmLiquidity anvil_setFeeToken anvil_setValidatorFeeToken": "none: fees are paid in coins",
    "debug_codeByHash debug_dbGet": "`eth_getCode`",
    "eth_getWork eth_hashrate eth_submitHashrate eth_submitWork": "none: there is no proof of work",
    "eth_networkId eth_protocolVersion": "`net_version`, `web3_clientVersion`",
    "eth_signTypedData eth_signTypedData_v3": "`eth_signTypedData_v4`",
    "hardhat_addBalance hardhat_autoImpersonateAccount hardhat_dealERC20 tenderly_addBalance tenderly_setBalance": "the prefix `anvil_`",
    "hardhat_intervalMine": "`evm_mine`",
}
"""The peers' methods that `dev` lacks, each group with its alternative."""


def candidates(program: Path) -> set[str]:
    """Return the possible method names in an executable. Its strings have no separators, so a name may end anywhere."""
    contents = program.read_bytes()
    # A search for each prefix alone is many times faster than one for all.
    texts = {found.decode() for prefix in _PREFIXES for found in re.findall(prefix + _REST, contents)}
    return {text[:end] for text in texts for end in range(_SHORTEST, len(text) + 1)}


def served(node: Node, names: Iterable[str]) -> set[str]:
    """Return those of the methods that a node knows."""
    calls = [{"jsonrpc": "2.0", "id": name, "method": name, "params": _SURPLUS} for name in sorted(names)]
    responses = [each for first in range(0, len(calls), _BATCH_CALLS) for each in node.post(calls[first : first + _BATCH_CALLS])]
    node.disconnect()
    return {each["id"] for each in responses if each.get("error", {}).get("code") not in _UNKNOWN}
