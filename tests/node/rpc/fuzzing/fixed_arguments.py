"""Calls whose arguments are drawn from a fixed list, regardless of the method's schema."""

import random
from typing import Any

from node.rpc.methods.registry import SHARD
from tests.node.rpc.test_error_table import ECHOES, RICH, TO

CALLS = 60
"""The number of calls per method that takes arguments."""
WORD = "0x" + "00" * 31 + "01"
VALUES = (
    None,
    True,
    1,
    -1,
    1.5,
    10**30,
    "",
    "0x",
    "0x0",
    "0x1",
    "0x01",
    "0xffffffffffffffff",
    "0x" + "f" * 64,
    "latest",
    "pending",
    "newest",
    TO,
    RICH.address,
    ECHOES,
    WORD,
    "0x" + "00" * 33,
    "\u0661",
    [],
    [1],
    [[]],
    ["0x1"],
    {},
    {"a": 1},
    {"blockNumber": "0x0"},
    {"blockHash": WORD, "requireCanonical": 1},
    {"from": RICH.address, "to": ECHOES, "data": "0x12"},
    {"to": TO, "gas": "0xffffffffffffffff"},
    {"accessList": [{"address": TO}], "authorizationList": [{}]},
    {TO: {"balance": "0x" + "f" * 64, "state": {WORD: WORD}}},
    {"topics": [[None], WORD], "fromBlock": "earliest"},
    {"fromBlock": "0x0", "toBlock": "0x0", "address": [TO]},
)
"""Arguments that some method takes, and many that none does."""


def fixed_calls(method: str) -> list[list[Any]]:
    """Return the `params` of several calls to `method`. They are the same in every run."""
    chance = random.Random(method)
    count = SHARD[method].required + SHARD[method].optional
    return [chance.choices(VALUES, k=count) for _ in range(CALLS if count else 1)]
