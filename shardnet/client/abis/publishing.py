"""Builds the explorer's `abis.json` (node/explorer/static/lib/abis.js reads it).

Only names, types, mutability and code checksums are copied into it. It never exposes bytecode, file paths or other parts of an artifact.
"""

from __future__ import annotations

import json
from collections.abc import Callable
from functools import lru_cache
from typing import Any

from primitives.hashing import keccak256
from shardnet.client.abis.adapters import ADAPTER_NAMES, adapter_parts, kit_contracts
from shardnet.client.abis.catalog import Abis
from shardnet.client.abis.console import console_signatures
from shardnet.client.abis.functions import Function
from shardnet.client.abis.system import Entry, system_contracts
from shardnet.client.abis.tokens import token_contracts


def publisher(current: Callable[[], Abis]) -> Callable[[], bytes]:
    """Return a function that generates the explorer's `abis.json`. Its output is cached until the ABIs change."""
    build = lru_cache(1)(abi_document)
    return lambda: build(current())


def abi_document(abis: Abis) -> bytes:
    """Build `abis.json`, which the explorer uses to recognize contracts, call them, and decode calls, errors and events."""
    document: dict[str, Any] = {"function": {}, "error": {}, "event": {}}
    for (kind, key), found in abis.index.items():
        # Most entries are inherited, and so appear in many contracts.
        owners: dict[str, dict[str, None]] = {}
        for contract, entry in found:
            form = {"name": entry["name"], "inputs": _parameters(entry["inputs"]), "outputs": _parameters(entry.get("outputs", []))}
            if kind == "function":
                form["mutability"] = _mutability(entry)
            owners.setdefault(json.dumps(form), {})[contract.name] = None
        document[kind]["0x" + key.hex()] = [json.loads(form) | {"contracts": list(names)} for form, names in owners.items()]
    document["system"] = {"0x" + address.hex(): contract.name for address, contract in system_contracts().items()}
    document["fingerprints"] = [{"name": contract.name, **each} for contract in abis.contracts for each in contract.fingerprints()]
    document["tokens"] = [{"name": token.name, **each} for token in token_contracts() for each in token.fingerprints()]
    document["kit"] = _kit(abis)
    document["console"] = {"0x" + selector.hex(): types for selector, types in console_signatures().items()}
    return json.dumps(document, separators=(",", ":")).encode()


def _kit(abis: Abis) -> list[dict[str, Any]]:
    """Return the name, size and code hash of each contract of the adapters. An imitator could match a fingerprint's checksum."""
    names = {code: ADAPTER_NAMES[standard] for code, standard in abis.adapters.items()}
    names |= {contract.runtime_code: contract.name for contract in kit_contracts()}
    parts = {part.runtime_code for part in adapter_parts()}
    return [
        {"name": name, "size": len(code), "hash": "0x" + keccak256(code).hex(), "isAdapter": code in abis.adapters}
        | ({"isPart": True} if code in parts else {})
        for code, name in names.items()
    ]


def _mutability(entry: Entry) -> str:
    """Return a function's state mutability, or "nonpayable" if its ABI names no valid one."""
    named = Function(entry).mutability
    return next((each for each in ("pure", "view", "payable") if each == named), "nonpayable")


def _parameters(parameters: list[Entry]) -> list[Entry]:
    return [
        {"name": each["name"], "type": each["type"]}
        | ({"indexed": True} if each.get("indexed") else {})
        | ({"components": _parameters(each["components"])} if each["type"].startswith("tuple") else {})
        for each in parameters
    ]
