"""A block body that does not match its header is rejected without invalidating the header."""

import pytest

from primitives.blocks import ExtraData, ShardBlock
from primitives.errors import BlockReason, InvalidBlock
from primitives.hashing import keccak256
from primitives.headers import ShardHeader
from primitives.receipts import CrossShardReceipt, ReceiptForm
from shard.body import check_body
from shard.engine.list_root import list_root

FORM = ReceiptForm(0x7D, 735_700)
RECEIPT = CrossShardReceipt(0, 1, 0, 0, b"\1" * 20, b"\2" * 20, 5, 0, 0, b"\0" * 20, b"")
RAW = RECEIPT.transaction_bytes(FORM)


def header() -> ShardHeader:
    zero = b"\0" * 32
    return ShardHeader(
        zero,
        zero,
        b"\0" * 20,
        zero,
        list_root([RAW]),
        zero,
        b"\0" * 256,
        0,
        1,
        30_000_000,
        0,
        0,
        ExtraData(1, 0, 1, 0, 0).encode(),
        zero,
        b"\0" * 8,
        0,
        zero,
        0,
        0,
        zero,
        keccak256(b""),
    )


def test_body_with_the_committed_receipt_matches_its_header():
    check_body(header(), ShardBlock(b"", (RECEIPT,), ()), FORM)


@pytest.mark.parametrize("block", [ShardBlock(b"", (), (RAW,)), ShardBlock(b"", (), ()), ShardBlock(b"", (RECEIPT, RECEIPT), ())])
def test_altered_body_is_rejected_as_bad_body(block):
    with pytest.raises(InvalidBlock) as raised:
        check_body(header(), block, FORM)
    assert raised.value.reason is BlockReason.BAD_BODY
