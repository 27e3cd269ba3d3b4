"""The genesis file: its fields, and the root of one that uses them all."""

from __future__ import annotations

import json
from typing import Any

from primitives import bls
from primitives.genesis import Genesis, parse_genesis
from tests.node.support import make_core
from tests.released.schemas import fields_of

KEY = bls.derive_secret_key(b"\x07" * 32)


def describe() -> dict[str, Any]:
    """Return the fields with their types, limits and defaults, and a sample file with its root and each chain's first block."""
    genesis = parse_genesis(json.dumps(sample()))
    core = make_core(hosted=tuple(range(genesis.parameters.shard_count)), genesis=genesis)
    blocks = {str(chain.number): "0x" + chain.tree.head.info.root.hex() for chain in core.chains}
    return {"fields": fields_of(Genesis), "file": sample(), "root": "0x" + genesis.root.hex(), "first blocks by chain": blocks}


def sample() -> dict[str, Any]:
    """A genesis file with a value in every kind of field."""
    validator = {
        "public_key": "0x" + KEY.public_key.hex(),
        "proof_of_possession": "0x" + KEY.prove_possession().hex(),
        "stake": str(32 * 10**18),
        "fee_address": "0x" + "fe" * 20,
    }
    contract = {"address": "0x" + "c0" * 20, "balance": "7", "nonce": 1, "code": "0x602a5f5260205ff3", "storage": {"1": 2}, "shards": [1]}
    return {
        "parameters": {"shard_count": 3, "chain_id_base": 900_000, "gas_limit": 20_000_000},
        "timestamp": 1_700_000_000,
        "seed": "0x" + "5e" * 32,
        "validators": [validator],
        "accounts": [{"address": "0x" + "aa" * 20, "balance": str(10**22)}, contract],
    }
