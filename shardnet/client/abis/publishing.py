"""Builds the explorer's `abis.json` (node/explorer/static/lib/abis.js reads it).

Only names, types, mutability and code checksums are copied into it. It never exposes bytecode, file paths or other parts of an artifact.

The tables `function`, `error` and `event` list their owners by name, which different contracts can share. So the explorer uses the list
`contracts`, in which each ABI has its own entries and code hashes. `fingerprints` and `tokens` remain for other readers.
"""

from __future__ import annotations

import itertools
import json
from collections.abc import Callable
from functools import lru_cache
from typing import Any

from primitives.hashing import keccak256
from shardnet.client.abis.adapters import ADAPTER_NAMES, adapter_parts, kit_contracts
from shardnet.client.abis.catalog import Abis
from shardnet.client.abis.console import console_signatures
from shardnet.client.abis.contracts import Contract
from shardnet.client.abis.functions import Function
from shardnet.client.abis.system import STANDARD, Entry, system_contracts
from shardnet.client.abis.token_base import TOKEN_BASE
from shardnet.client.abis.tokens import token_contracts

_KINDS = ("function", "error", "event")
_ID_BYTES = 8
_Forms = dict[Contract, dict[int, str]]
"""Each contract's entries as text, by their number. The numbers count through the tables of `_KINDS`, in the document's order."""


def publisher(current: Callable[[], Abis]) -> Callable[[], bytes]:
    """Return a function that generates the explorer's `abis.json`. Its output is cached until the ABIs change."""
    build = lru_cache(1)(abi_document)
    return lambda: build(current())


def abi_document(abis: Abis) -> bytes:
    """Build `abis.json`, which the explorer uses to recognize contracts, call them, and decode calls, errors and events."""
    document, forms = _tables(abis)
    document["system"] = {"0x" + address.hex(): contract.name for address, contract in system_contracts().items()}
    document["fingerprints"] = [{"name": contract.name, **each} for contract in abis.contracts for each in contract.fingerprints()]
    document["tokens"] = [{"name": token.name, **each} for token in token_contracts() for each in token.fingerprints()]
    document["kit"] = _kit(abis)
    document["console"] = {"0x" + selector.hex(): types for selector, types in console_signatures().items()}
    document["contracts"] = _contracts(abis, forms)
    return json.dumps(document, separators=(",", ":")).encode()


def _tables(abis: Abis) -> tuple[dict[str, Any], _Forms]:
    """Return the distinct entries by kind and selector, and the entries of each contract."""
    tables: dict[str, Any] = {kind: {} for kind in _KINDS}
    forms: _Forms = {}
    numbers = itertools.count()
    for kind, key in sorted(abis.index, key=lambda each: _KINDS.index(each[0])):
        # Most entries are inherited, and so appear in many contracts.
        owners: dict[str, list[Contract]] = {}
        for contract, entry in abis.index[kind, key]:
            form = {"name": entry["name"], "inputs": _parameters(entry["inputs"]), "outputs": _parameters(entry.get("outputs", []))}
            if kind == "function":
                form["mutability"] = _mutability(entry)
            owners.setdefault(json.dumps(form), []).append(contract)
        for text, contracts in owners.items():
            names = list(dict.fromkeys(contract.name for contract in contracts))
            tables[kind].setdefault("0x" + key.hex(), []).append(json.loads(text) | {"contracts": names})
            numbered = {next(numbers): kind + text}
            for contract in contracts:
                forms.setdefault(contract, {}).update(numbered)
    return tables, forms


def _contracts(abis: Abis, forms: _Forms) -> list[dict[str, Any]]:
    """Return each distinct ABI, with the patterns of all its builds. Its `id` depends only on its name and entries."""
    addresses = {contract: "0x" + address.hex() for address, contract in system_contracts().items()}
    built_in = (STANDARD, *addresses, TOKEN_BASE)
    origins = {"system": built_in, "project": abis.contracts, "kit": kit_contracts(), "token": token_contracts()}
    described: dict[tuple[str, str], dict[str, Any]] = {}
    for origin, contracts in origins.items():
        for contract in contracts:
            entries = forms.get(contract, {})
            abi_id = keccak256(json.dumps([contract.name, sorted(entries.values())]).encode())[:_ID_BYTES].hex()
            fields: dict[str, Any] = {"id": abi_id, "name": contract.name, "origin": origin, "address": addresses.get(contract)}
            fields["entries"] = list(entries)
            if contract is TOKEN_BASE:
                # No code is known to have this ABI, and other contracts may share its plain names.
                fields["isFallback"] = True
            patterns = described.setdefault((origin, abi_id), fields).setdefault("patterns", [])
            patterns += [each for each in _patterns(contract, is_exact=origin == "kit") if each not in patterns]
    return list(described.values())


def _patterns(contract: Contract, *, is_exact: bool) -> list[dict[str, Any]]:
    """Return a contract's fingerprints, with a hash in place of the CRC-32, which any code can imitate."""
    code = contract.runtime_code
    parts = [(len(code), [])] if is_exact else [(each["length"], each["gaps"]) for each in contract.fingerprints()]
    return [{"size": len(code), "length": length, "gaps": gaps, "hash": "0x" + keccak256(code[:length]).hex()} for length, gaps in parts]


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
