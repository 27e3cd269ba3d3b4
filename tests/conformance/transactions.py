"""TransactionTests of ethereum/tests, through our decoding, recovery and stateless checks."""

from __future__ import annotations

import json
from functools import partial
from typing import Any

import msgspec

from primitives.errors import InvalidTransaction
from primitives.prices import PRAGUE_PRICES
from shard.transactions import Transaction, check_stateless, decode_transaction, recover_sender
from shard.transactions.checks import check_prices
from tests.conformance.cases import VECTORS, Case

MAINNET = {"chain_id": 1, "chain_id_base": 735_700, "shard_count": 2, "block_gas_limit": 2**64}


def accept(raw: bytes) -> Transaction:
    """Decode a transaction and apply all stateless rules, except this network's own requirement of a chain id."""
    transaction = decode_transaction(raw)
    check_prices(transaction, recover_sender(transaction), PRAGUE_PRICES)
    protected = msgspec.structs.replace(transaction, chain_id=1) if transaction.chain_id is None else transaction
    check_stateless(protected, **MAINNET)
    return transaction


def expected(case: dict[str, Any]) -> dict[str, str]:
    """Return the expected result for the latest fork that the vector covers."""
    results = case["result"]
    found: dict[str, str] = results.get("Prague") or results.get("Cancun") or results["Shanghai"]
    return found


def _check(case: dict[str, Any]) -> None:
    raw, wanted = bytes.fromhex(case["txbytes"][2:]), expected(case)
    if "exception" in wanted:
        try:
            accept(raw)
        except InvalidTransaction:
            return
        raise AssertionError(f"accepted, though {wanted['exception']}")
    transaction = accept(raw)
    assert "0x" + transaction.hash.hex() == wanted["hash"]
    assert "0x" + recover_sender(transaction).hex() == wanted["sender"]
    assert transaction.intrinsic_gas == int(wanted["intrinsicGas"], 16)


def vectors() -> list[tuple[str, dict[str, Any]]]:
    """Return all vectors as (folder and name, vector)."""
    files = sorted((VECTORS / "transaction_tests").glob("*/*.json"))
    return [(f"{path.parent.name}/{name}", case) for path in files for name, case in json.loads(path.read_text()).items()]


def cases() -> list[Case]:
    """Return one case per vector."""
    return [Case(name, partial(_check, case)) for name, case in vectors()]
