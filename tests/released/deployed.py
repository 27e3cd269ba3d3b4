"""The code that stored networks depend on, by its hashes."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import Any

import shard
from primitives.genesis import parse_genesis
from primitives.hashing import keccak256
from shard.system import genesis_contracts
from tests.released import genesis

RECOGNIZED = re.compile(r"(gateway|lockbox|nft|rollup|token|zk_rollup)(_v\d+)?")
"""The contracts that commands find, authenticate or resume by their creation code. A corrected version needs a file of its own."""


def describe() -> dict[str, Any]:
    """Return the code hashes of a sample genesis's system contracts by address, and the hashes of all recognized creation codes."""
    parameters = parse_genesis(json.dumps(genesis.sample())).parameters
    system = {"0x" + account.address.hex(): _hash(account.code) for account in genesis_contracts(parameters, 0)}
    paths = [path for path in (Path(shard.__file__).parent / "contracts").rglob("*.json") if RECOGNIZED.fullmatch(path.stem)]
    codes = [bytes.fromhex(json.loads(path.read_text())["bytecode"].removeprefix("0x")) for path in paths]
    return {"system contracts": system, "creation codes": sorted(map(_hash, codes))}


def _hash(code: bytes) -> str:
    return "0x" + keccak256(code).hex()
