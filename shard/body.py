"""Check that a shard block's body matches its header.

Validators vote on the header alone, so a peer that relays a block could alter its body. A mismatch therefore does not prove that the header
is invalid.
"""

from __future__ import annotations

from primitives.blocks import ShardBlock
from primitives.errors import BlockReason, InvalidBlock
from primitives.headers import ShardHeader
from primitives.receipts import ReceiptForm
from shard.engine.list_root import list_root


def check_body(header: ShardHeader, block: ShardBlock, form: ReceiptForm) -> None:
    """Raise `InvalidBlock` (BAD_BODY) unless the inbound receipts and user transactions give the header's transactions root."""
    if any(raw[:1] == bytes([form.transaction_type]) for raw in block.transactions):
        # A receipt listed as a user transaction would give the same root as one listed as inbound.
        raise InvalidBlock(BlockReason.BAD_BODY, "a receipt among the user transactions")
    inbound = (receipt.transaction_bytes(form) for receipt in block.inbound)
    if list_root([*inbound, *block.transactions]) != header.transactions_root:
        raise InvalidBlock(BlockReason.BAD_BODY, "the body is not the one that the header commits to")
