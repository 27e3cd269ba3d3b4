"""Completes the ABI that Vyper writes, so that tools such as `cast interface` turn it into Solidity that compiles.

Vyper has no custom errors, so the contracts encode theirs by hand, and the compiler leaves them out. It also omits the names of structs,
and allows parameter names that Solidity reserves. All three are mended here, because any edit of a source changes its code.
"""

from __future__ import annotations

import re
from typing import Any

Entry = dict[str, Any]

_ERROR_PARAMETERS = {
    "BalanceMissing": "account asset",
    "NotNow": "firstBlock lastBlock",
    "ERC20InsufficientAllowance": "spender allowance needed",
    "ERC20InsufficientBalance": "sender balance needed",
    "ERC20InvalidReceiver": "receiver",
    "ERC20InvalidSender": "sender",
    "ERC20InvalidSpender": "spender",
    "ERC721IncorrectOwner": "sender tokenId owner",
    "ERC721InsufficientApproval": "operator tokenId",
    "ERC721InvalidApprover": "approver",
    "ERC721InvalidOperator": "operator",
    "ERC721InvalidOwner": "owner",
    "ERC721InvalidReceiver": "receiver",
    "ERC721NonexistentToken": "tokenId",
}
"""The parameter names of errors. An error that is not listed has no parameter, or one named `value`."""
_RESERVED_NAMES = {"final", "new", "view"}
"""The keywords of Solidity that the sources use as parameter names."""
_ERROR = re.compile(r'method_id\("([A-Z]\w*)\(([\w,]*)\)"\)')
_STRUCT = re.compile(r"^struct (\w+):\n((?: +.*\n)+)", re.MULTILINE)
_FIELD = re.compile(r"^ +(\w+):", re.MULTILINE)


def complete_abi(abi: list[Entry], source: str) -> list[Entry]:
    """Return the compiler's ABI with errors, struct names and valid parameter names. `source` includes the imported modules."""
    structs = {tuple(_FIELD.findall(body)): name for name, body in _STRUCT.findall(source)}
    entries = [entry | {side: _parameters(entry[side], structs) for side in ("inputs", "outputs") if side in entry} for entry in abi]
    return entries + [_error(name, kinds.split(",") if kinds else []) for name, kinds in sorted(set(_ERROR.findall(source)))]


def _error(name: str, kinds: list[str]) -> Entry:
    labels = _ERROR_PARAMETERS.get(name, "value").split() if kinds else []
    if len(labels) != len(kinds):
        raise ValueError(f"the error {name} has {len(kinds)} parameters: name them in shard/contracts/solidity_abi.py")
    return {"type": "error", "name": name, "inputs": [{"name": label, "type": kind} for label, kind in zip(labels, kinds, strict=True)]}


def _parameters(parameters: list[Entry], structs: dict[tuple[str, ...], str]) -> list[Entry]:
    completed = []
    for parameter in parameters:
        changes: Entry = {"name": parameter["name"] + "_"} if parameter["name"] in _RESERVED_NAMES else {}
        if "components" in parameter:
            struct = structs[tuple(each["name"] for each in parameter["components"])]
            changes["components"] = _parameters(parameter["components"], structs)
            changes["internalType"] = parameter["type"].replace("tuple", f"struct {struct}")
        completed.append(parameter | changes)
    return completed
