"""Public transaction vectors whose result differs under this network's rules. tests/conformance runs all the others.

test_checks.py checks the same rules on transactions of our own.
"""

import pytest

from primitives.errors import InvalidTransaction, TransactionReason
from shard.transactions import check_stateless, decode_transaction
from tests.conformance.transactions import MAINNET, accept, expected, vectors
from tests.needs import NEEDS_VECTORS

pytestmark = NEEDS_VECTORS


def test_pre_prague_test_vector_is_rejected_for_gas_below_the_calldata_floor() -> None:
    case = dict(vectors())["ttEIP2028/DataTestSufficientGas2028"]
    assert "Prague" not in case["result"]
    with pytest.raises(InvalidTransaction) as caught:
        accept(bytes.fromhex(case["txbytes"][2:]))
    assert caught.value.reason is TransactionReason.INTRINSIC_GAS


def test_vectors_without_chain_id_are_rejected() -> None:
    unprotected = []
    for _, case in vectors():
        if "exception" in expected(case):
            continue
        transaction = decode_transaction(bytes.fromhex(case["txbytes"][2:]))
        if transaction.chain_id is None:
            unprotected.append(transaction)
    assert unprotected
    for transaction in unprotected:
        with pytest.raises(InvalidTransaction) as caught:
            check_stateless(transaction, **MAINNET)
        assert caught.value.reason is TransactionReason.WRONG_CHAIN_ID
