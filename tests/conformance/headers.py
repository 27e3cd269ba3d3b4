"""Ethereum's block headers. Those from Prague on are also a shard's headers, and older ones are rejected."""

import json
from functools import partial
from typing import Any

import rlp

from primitives.errors import InvalidEncoding
from primitives.headers import ShardHeader
from tests.conformance.cases import VECTORS, Case

PRAGUE_FIELDS = 21


def _check(vector: dict[str, Any]) -> None:
    raw = bytes.fromhex(vector["rlp"][2:])
    try:
        header = ShardHeader.decode(raw)
    except InvalidEncoding:
        if len(rlp.decode(raw)) < PRAGUE_FIELDS:
            return
        raise
    assert len(rlp.decode(raw)) == PRAGUE_FIELDS, "accepted a header of an older fork"
    assert (header.encode(), header.hash().hex(), header.number) == (raw, vector["hash"][2:], vector["number"])


def cases() -> list[Case]:
    """Return one case per header."""
    vectors = json.loads((VECTORS / "headers" / "headers.json").read_text())["headers"]
    return [Case(f"blocks/{vector['number']}", partial(_check, vector)) for vector in vectors]
