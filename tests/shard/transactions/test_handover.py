"""A decoded transaction reaches the executor unchanged, or not at all."""

import msgspec
import pytest

from shard.transactions import decode_transaction
from shard.transactions.handover import CheckedTransaction, hand_over
from tests.shard.transactions.signing import TO, transaction

ACCESS_LIST = [{"address": TO, "storageKeys": ["0x" + "01" * 32]}]
LARGEST = 2**64 - 1


def through_pipe(*transactions):
    sent = msgspec.msgpack.encode(hand_over(transactions))
    return [each.restore() for each in msgspec.msgpack.decode(sent, type=tuple[CheckedTransaction, ...])]


@pytest.mark.parametrize(
    ("kind", "changes"),
    [
        (0, {}),
        (0, {"chainId": None}),
        (1, {"accessList": ACCESS_LIST}),
        (2, {"data": b"\0\1\2", "value": 5}),
        (2, {"to": b"", "data": b"\0"}),
        (2, {"value": LARGEST, "maxFeePerGas": LARGEST, "maxPriorityFeePerGas": LARGEST, "gas": LARGEST, "nonce": LARGEST - 1}),
    ],
)
def test_restored_transaction_equals_the_decoded_one(kind, changes):
    sent = transaction(kind, **changes)
    assert through_pipe(sent) == [decode_transaction(sent.raw)]


def test_transactions_that_do_not_fit_the_form_are_left_out():
    plain = transaction()
    assert through_pipe(transaction(4), transaction(value=LARGEST + 1), plain, transaction(maxFeePerGas=LARGEST + 1)) == [plain]
