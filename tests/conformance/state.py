"""State tests of ethereum/execution-spec-tests, run on our engine. They compare state root, logs and rejection reason."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Iterator
from functools import cache, partial
from typing import Any

from tests.conformance.archives import read_archive
from tests.conformance.cases import VECTORS, Case
from tests.shard.engine.state_tests import Result, data, kind_of, run, run_fast

REASONS = {
    "INSUFFICIENT_ACCOUNT_FUNDS": "insufficient_funds",
    "SENDER_NOT_EOA": "sender_has_code",
    "INSUFFICIENT_MAX_FEE_PER_GAS": "fee_below_base",
    "GAS_ALLOWANCE_EXCEEDED": "exceeds_block_gas_limit",
    "GAS_LIMIT_EXCEEDS_MAXIMUM": "exceeds_transaction_gas_cap",
    "GASLIMIT_PRICE_PRODUCT_OVERFLOW": "fee_overflow",
    "INTRINSIC_GAS_TOO_LOW": "intrinsic_gas",
    "INTRINSIC_GAS_BELOW_FLOOR_GAS_COST": "intrinsic_gas",
    "TYPE_4_EMPTY_AUTHORIZATION_LIST": "authorization_list",
    "PRIORITY_GREATER_THAN_MAX_FEE_PER_GAS": "tip_above_fee",
    "NONCE_IS_MAX": "nonce_max",
    "NONCE_MISMATCH_TOO_LOW": "nonce_too_low",
    "NONCE_MISMATCH_TOO_HIGH": "nonce_too_high",
    "INITCODE_SIZE_EXCEEDED": "init_code_size",
    "TYPE_4_TX_CONTRACT_CREATION": "authorization_list",
}
"""Maps the suite's name of a transaction error to our rejection code. For any other name, every rejection passes."""
BLOB_TRANSACTION = 3
NATIVE_CASES = {"Prague": 657, "Osaka": 247}
"""Number of cases that run in the native interpreter. The others are rejected, or run only a precompile or no code at all."""
FOLDERS = {"Prague": "eest", "Osaka": "eest_osaka"}


def _check(execute: Callable[[dict[str, Any], dict[str, Any]], Result], test: dict[str, Any], post: dict[str, Any]) -> None:
    result = execute(test, post)
    names = [name.removeprefix("TransactionException.") for name in post.get("expectException", "").split("|") if name]
    if names:
        # There are no blobs here: the first thing wrong with such a transaction is its type.
        expected = {"unsupported_type"} if kind_of(post) == BLOB_TRANSACTION else {REASONS.get(name) for name in names}
        is_right = result.rejected in expected or (result.rejected and None in expected)
        assert is_right, f"refused as {result.rejected!r}, not as {expected}"
    else:
        assert not result.rejected, f"refused: {result.rejected}"
        assert result.logs_hash == data(post["logs"]), "logs"
    assert result.state_root == data(post["hash"]), "state root"


def cases(fork: str) -> list[Case]:
    """Return one case per test and post-state, for the reference engine."""
    return _cases(fork, run)


def fast_cases(fork: str) -> list[Case]:
    """Return one case per test and post-state, for the fast engine."""
    return _cases(fork, run_fast)


def _cases(fork: str, execute: Callable[[dict[str, Any], dict[str, Any]], Result]) -> list[Case]:
    return [Case(name, partial(_check, execute, test, post)) for name, test, post in posts_of(fork)]


@cache
def _amsterdam_files() -> list[tuple[str, dict[str, Any]]]:
    """Return the tests of each file in Amsterdam's archive, with the name of the file's EIP and topic."""
    files = sorted(read_archive("amsterdam"))
    return [(f"{path.parts[0].partition('_')[0]}/{path.stem}", json.loads(text)) for path, text in files if path.suffix == ".json"]


def _files(fork: str) -> Iterable[tuple[str, dict[str, Any]]]:
    if fork == "Amsterdam":
        return _amsterdam_files()
    return ((path.stem, json.loads(path.read_text())) for path in sorted((VECTORS / FOLDERS[fork]).rglob("*.json")))


def posts_of(fork: str) -> Iterator[tuple[str, dict[str, Any], dict[str, Any]]]:
    """Yield each post-state of a fork as (name of the case, test, post-state). Upstream files also have those of other forks."""
    for file, tests in _files(fork):
        for name, test in tests.items():
            for i, post in enumerate(test["post"].get(fork, ())):
                yield f"{file}/{name}#{i}" if i else f"{file}/{name}", test, post
