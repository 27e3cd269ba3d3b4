"""Account edits, which let a developer change the state between two blocks (docs/contributing/decisions/development-controls.md).

The next block includes the edits, so that other nodes can apply them too. This is allowed only if `Parameters.has_edits` is true.
Edits are stored at the end of `ShardBlock.transactions`, but they run before the block, use no gas, and have no index or receipt.
The header commits to them in `withdrawals_root`.
"""

from __future__ import annotations

from collections.abc import Sequence

from primitives.errors import BlockReason, InvalidBlock
from shard.operations import Operation, OperationKind

EDIT_TYPE = b"\x5e"
"""First byte of an encoded edit. No transaction has this type."""
_KINDS = (OperationKind.BALANCE, OperationKind.NONCE, OperationKind.CODE, OperationKind.STORAGE, OperationKind.BLOCK, OperationKind.FAILURE)
_FIXED_BYTES = 86


def encode_edit(operation: Operation) -> bytes:
    """Encode an account edit: the marker `EDIT_TYPE`, then kind (1 byte), address (20), slot (32), value (32) and code."""
    words = operation.slot.to_bytes(32, "big") + operation.value.to_bytes(32, "big")
    return EDIT_TYPE + bytes([_KINDS.index(operation.kind)]) + operation.address + words + operation.code


def decode_edit(raw: bytes) -> Operation:
    """Decode a developer's change to an account, as a block stores it. Raise `InvalidBlock` (BAD_TRANSACTION) if it is malformed."""
    if len(raw) < _FIXED_BYTES or raw[1] >= len(_KINDS):
        raise InvalidBlock(BlockReason.BAD_TRANSACTION, "an account edit in the block is truncated or of an unknown kind")
    slot = int.from_bytes(raw[22:54], "big")
    value = int.from_bytes(raw[54:_FIXED_BYTES], "big")
    return Operation(_KINDS[raw[1]], raw[2:22], value, slot, raw[_FIXED_BYTES:])


def split_edits(entries: Sequence[bytes], *, has_edits: bool) -> tuple[Sequence[bytes], Sequence[bytes]]:
    """Split a block's transaction list into (user transactions, developer account edits). Any edits come last in the list."""
    end = len(entries)
    while has_edits and end and entries[end - 1][:1] == EDIT_TYPE:
        end -= 1
    return entries[:end], entries[end:]
