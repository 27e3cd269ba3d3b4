"""Applies and stores the account edits of a development chain (shard/edits.py)."""

from __future__ import annotations

from collections.abc import Sequence

import msgspec

from primitives.errors import BlockReason, InvalidBlock, InvalidControl
from primitives.headers import ShardHeader
from primitives.parameters import Parameters
from shard.edits import decode_edit
from shard.engine.interface import Engine
from shard.executor.building.capacity import SSZ_OFFSET_BYTES
from shard.executor.store.schema import EDITS_TABLE, StoredBlock
from shard.executor.store.store import BlockStore
from shard.operations import BlockField, OperationKind
from shard.results import BlockResult, Edited, EditStatus
from shard.views import big


class _Record(msgspec.Struct, frozen=True, array_like=True):
    """Summarizes the account edits that a developer made after a block: the new state root, and their count and size."""

    state_root: bytes
    count: int
    size_bytes: int


_decode_record = msgspec.msgpack.Decoder(_Record).decode


class EditStore:
    """Stores a developer's account edits, such as setBalance. Queries see them before the next block is mined, as in anvil."""

    def __init__(self, store: BlockStore, engine: Engine, parameters: Parameters) -> None:
        self._store = store
        self._database = store.database
        self._engine = engine
        self._is_enabled = parameters.has_edits
        self._bytes_max = (parameters.block_bytes_max - parameters.inbound_bytes_max) // 2
        """Size limit of the edits in one block. It leaves room for inbound receipts and transactions."""

    def _record(self, block_hash: bytes) -> _Record | None:
        stored = self._database.get(EDITS_TABLE + block_hash) if self._is_enabled else None
        return None if stored is None else _decode_record(stored)

    def edited_root(self, block_hash: bytes) -> bytes | None:
        """Return a block's state root including later developer edits, such as setBalance. Return None if there are no edits."""
        record = self._record(block_hash)
        return None if record is None else record.state_root

    def state_root(self, block: BlockResult, header: ShardHeader | None = None) -> bytes:
        """Return the state root after a block, including any state edits that a developer applied on top of it."""
        return self.edited_root(block.hash) or (header or ShardHeader.decode(block.header)).state_root

    def after(self, block_hash: bytes) -> tuple[bytes, ...]:
        """Return the encoded account edits that a developer has queued on top of a block. The next block must include them."""
        record = self._record(block_hash)
        count = 0 if record is None else record.count
        return tuple(self._database.get(_edit_key(block_hash, index)) or b"" for index in range(count))

    def add(self, block: StoredBlock, edits: Sequence[bytes]) -> Edited:
        """Apply as many of a developer's account edits as will fit in the next block. If one is invalid, apply none."""
        result = block.result
        record = self._record(result.hash) or _Record(self.state_root(result), 0, 0)
        size = record.size_bytes
        taken = list[bytes]()
        for edit in edits:
            if size + len(edit) + SSZ_OFFSET_BYTES > self._bytes_max:
                break
            size += len(edit) + SSZ_OFFSET_BYTES
            taken.append(edit)
        # An edit that does not fit is checked too. Otherwise the caller would mine a block to make room for an invalid one.
        operations = [decode_edit(edit) for edit in taken or edits[:1]]
        try:
            state = self._engine.edit(record.state_root, result.number, operations)
        except InvalidControl as error:
            return Edited(EditStatus.INVALID, error=error.message)
        if not taken:
            if record.size_bytes or not edits:
                return Edited(EditStatus.FULL)
            return Edited(EditStatus.INVALID, error=f"a block holds only {self._bytes_max} bytes of edits: set less code")
        items = self._store.stamps.items(state.writes.items())
        items += [(_edit_key(result.hash, index), edit) for index, edit in enumerate(taken, record.count)]
        items.append((EDITS_TABLE + result.hash, msgspec.msgpack.encode(_Record(state.state_root, record.count + len(taken), size))))
        self._database.write_batch(items, sync=False)
        for operation in operations:
            if operation.kind is OperationKind.BLOCK and operation.slot == BlockField.BASE_FEE:
                result = msgspec.structs.replace(result, next_base_fee=big(operation.value))
                self._store.replace_block(msgspec.structs.replace(block, result=result))
        accounts = {address: (account.nonce, big(account.balance)) for address, account in state.accounts.items()}
        return Edited(EditStatus.APPLIED, len(taken), result.next_base_fee, accounts)

    def replay(self, parent: ShardHeader, edits: Sequence[bytes]) -> bytes:
        """Apply a received block's edits to its parent's state and return the new root. Raise `InvalidBlock` if an edit is invalid."""
        if not edits:
            return parent.state_root
        try:
            state = self._engine.edit(parent.state_root, parent.number, [decode_edit(edit) for edit in edits])
        except InvalidControl as error:
            raise InvalidBlock(BlockReason.BAD_TRANSACTION, f"an account edit in the block is invalid: {error.message}") from error
        self._database.write_batch(self._store.stamps.items(state.writes.items()), sync=False)
        return state.state_root

    def accept(self, parent_hash: bytes, state_root: bytes) -> None:
        """Store the state root after a developer has edited accounts on top of block `parent_hash`."""
        self._database.write_batch([(EDITS_TABLE + parent_hash, msgspec.msgpack.encode(_Record(state_root, 0, 0)))], sync=False)


def _edit_key(block_hash: bytes, index: int) -> bytes:
    return EDITS_TABLE + block_hash + index.to_bytes(4, "big")
