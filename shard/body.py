"""Check that a shard block's body matches its header.

Validators vote on the header alone, so a peer that relays a block could alter its body. A mismatch therefore does not prove that the header
is invalid.
"""

from __future__ import annotations

from collections.abc import Sequence

from primitives.blocks import ShardBlock
from primitives.errors import BlockReason, InvalidBlock
from primitives.headers import ShardHeader
from primitives.receipts import ReceiptForm
from shard.edits import split_edits
from shard.engine.list_root import list_root


def check_edits(header: ShardHeader, edits: Sequence[bytes]) -> None:
    """Raise `InvalidBlock` (BAD_BODY) unless the header commits to these account edits."""
    if list_root(edits) != header.withdrawals_root:
        raise InvalidBlock(BlockReason.BAD_BODY, "the block's account edits (developer changes to the state) do not match its header")


def check_body(header: ShardHeader, block: ShardBlock, form: ReceiptForm, *, has_edits: bool = False) -> None:
    """Raise `InvalidBlock` (BAD_BODY) unless the block's inbound receipts, transactions and account edits match the header's roots."""
    transactions, edits = split_edits(block.transactions, has_edits=has_edits)
    if has_edits:
        check_edits(header, edits)
    if any(raw[:1] == bytes([form.transaction_type]) for raw in block.transactions):
        # A receipt listed as a user transaction would give the same root as one listed as inbound.
        raise InvalidBlock(BlockReason.BAD_BODY, "the block lists a cross-shard message as a user transaction")
    inbound = (receipt.transaction_bytes(form) for receipt in block.inbound)
    if list_root([*inbound, *transactions]) != header.transactions_root:
        raise InvalidBlock(BlockReason.BAD_BODY, "the block's body does not match its header")
