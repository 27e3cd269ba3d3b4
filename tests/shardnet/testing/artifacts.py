"""Artifacts that need no compiler."""

import json
from pathlib import Path

from primitives.hashing import keccak256

TICKETS = Path(__file__).parents[3] / "docs" / "examples" / "tickets" / "Tickets.json"
KEEPS_CREATION = "385f5f39385ff3"
"""The deployed code is the creation code with its arguments."""
ECHO = "6a600436038060045f375ff35f52600b6015f3"
"""Each function returns its arguments."""
FAILS_ON_SHARD_1 = f"46600116600857005b63{keccak256(b'OddChain()')[:4].hex()}5f526004601cfd"
"""The constructor reverts with OddChain() on odd chain ids, and otherwise leaves no code."""
TOO_LARGE = "620100005ff3"
"""The constructor returns 64 KiB of code."""
PAIR = {"name": "pair", "type": "tuple", "components": [{"name": "label", "type": "string"}, {"name": "counts", "type": "int16[]"}]}


def parameters(*kinds: str | dict) -> list[dict]:
    return [kind if isinstance(kind, dict) else {"name": "", "type": kind} for kind in kinds]


def constructor(*kinds: str | dict, mutability: str = "nonpayable") -> dict:
    return {"type": "constructor", "inputs": parameters(*kinds), "stateMutability": mutability}


def write_artifact(folder: Path, name: str, code: str, *abi: dict, tool: str = "forge", deployed: str = "") -> Path:
    path = folder / ("out" if tool == "forge" else "artifacts/contracts") / f"{name}.sol" / f"{name}.json"
    path.parent.mkdir(parents=True, exist_ok=True)
    fields = {"bytecode": {"object": "0x" + code}} if tool == "forge" else {"contractName": name, "bytecode": "0x" + code}
    path.write_text(json.dumps({"abi": abi, "deployedBytecode": deployed, **fields}))
    return path
