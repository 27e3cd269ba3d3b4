"""The system contracts, and those of tokens and bundled applications: addresses, interfaces and hashes of their code."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import shard
from primitives.genesis import parse_genesis
from primitives.hashing import keccak256
from shard.system import genesis_contracts
from tests.released import genesis


def describe() -> dict[str, Any]:
    """Return the code hashes of each shard's genesis contracts by address, and the published artefacts by file."""
    parameters = parse_genesis(json.dumps(genesis.sample())).parameters
    accounts = {"0x" + account.address.hex(): _hash(account.code) for account in genesis_contracts(parameters, 0)}
    folder = Path(shard.__file__).parent / "contracts"
    paths = sorted(folder.rglob("*.json"))
    files = {f"shard/contracts/{path.relative_to(folder)}": _artefact(json.loads(path.read_text())) for path in paths}
    return {"code hashes by address": accounts, "files": files}


def _hash(code: bytes) -> str:
    return "0x" + keccak256(code).hex()


def _artefact(artefact: dict[str, Any]) -> dict[str, Any]:
    codes = {name: _hash(bytes.fromhex(artefact[name].removeprefix("0x"))) for name in sorted(artefact) if name.endswith("code")}
    return codes | {"abi": {_name(entry): _entry(entry) for entry in artefact["abi"]}}


def _name(entry: dict[str, Any]) -> str:
    return f"{entry['type']} {entry.get('name', '')}({','.join(one['type'] for one in entry.get('inputs', []))})"


def _entry(entry: dict[str, Any]) -> dict[str, Any]:
    """Describe an ABI entry. Argument names count, because libraries use them for calls and events."""
    told: dict[str, Any] = {"inputs": " ".join(one["name"] + "*" * one.get("indexed", False) for one in entry.get("inputs", []))}
    if entry.get("outputs"):
        told["outputs"] = " ".join(one["type"] for one in entry["outputs"])
    return told | ({"mutability": entry["stateMutability"]} if "stateMutability" in entry else {})
