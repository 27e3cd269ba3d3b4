"""Decoding receipts from Outbox's logs."""

from eth_abi import encode as abi_encode
from hypothesis import given

from primitives.receipts import ReceiptForm
from shard import system
from tests.primitives.test_ssz import receipts


@given(receipts)
def test_receipt_round_trips_through_its_log(receipt) -> None:
    assert system.receipt_of_log(system.sent_log(receipt, receipt.identity(ReceiptForm(0x7D, 735_700))), receipt.source) == receipt


@given(receipts)
def test_log_data_is_the_abi_encoding_of_the_event(receipt) -> None:
    types = ("uint8", "address", "address", "uint256", "uint64", "uint256", "address", "bytes")
    values = (receipt.kind, receipt.sender, receipt.to, receipt.amount, receipt.gas_limit, receipt.fee, receipt.refund_to, receipt.data)
    assert system.sent_log(receipt, receipt.identity(ReceiptForm(0x7D, 735_700))).data == abi_encode(types, values)
