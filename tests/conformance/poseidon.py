"""The Poseidon permutation against its authors' vector."""

import json
from functools import partial

from shardnet.apps.zk.rules.constraints import Plain, Trace
from shardnet.apps.zk.rules.poseidon import permute
from tests.conformance.cases import VECTORS, Case


def _check(vector: dict[str, list[str]], builder: type[Plain]) -> None:
    assert permute([int(word, 16) for word in vector["input"]], builder()) == [int(word, 16) for word in vector["output"]]


def cases() -> list[Case]:
    """Return one case for the ledger's arithmetic, and one for the circuit's."""
    vector = json.loads((VECTORS / "poseidon" / "x5_255_5.json").read_text())
    return [Case(f"x5_255_5/{name}", partial(_check, vector, builder)) for name, builder in (("ledger", Plain), ("circuit", Trace))]
