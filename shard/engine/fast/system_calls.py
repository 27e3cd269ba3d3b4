"""Shortcuts for the three system calls of every block."""

from __future__ import annotations

from shard.contracts import BEACON_ROOTS, BEACON_ROOTS_CODE, BLOCK_HASHES, BLOCK_HASHES_CODE, OUTBOX, OUTBOX_CONTRACT
from shard.engine.fast.outbox import DELIVERY_TYPES
from shard.engine.reference.block import ReferenceBlock

_RING_SLOTS = 8191
"""Length of the ring buffers of EIP-4788 and EIP-2935."""
_BURNED = OUTBOX_CONTRACT.slots["burned"]
_FEES = OUTBOX_CONTRACT.slots["fees"]


class DirectSystemCalls(ReferenceBlock):
    """A block whose system calls need no EVM if their contracts have the known code. Those calls only store words."""

    def _record_beacon_root(self, root: bytes) -> None:
        if self._accounts.get_code(BEACON_ROOTS) != BEACON_ROOTS_CODE:
            super()._record_beacon_root(root)
            return
        timestamp = self._context.timestamp
        slot = timestamp % _RING_SLOTS
        self._store(BEACON_ROOTS, {slot: timestamp, slot + _RING_SLOTS: int.from_bytes(root, "big")})

    def _record_parent_hash(self) -> None:
        if self._accounts.get_code(BLOCK_HASHES) != BLOCK_HASHES_CODE:
            super()._record_parent_hash()
            return
        self._store(BLOCK_HASHES, {(self._context.number - 1) % _RING_SLOTS: int.from_bytes(self._context.parent_hash, "big")})

    def _record_fees(self, burned: int, fees: int) -> None:
        read = self._accounts.get_storage
        words = {_BURNED: read(OUTBOX, _BURNED) + burned, _FEES: read(OUTBOX, _FEES) + fees}
        if self._accounts.get_code_hash(OUTBOX) in DELIVERY_TYPES and max(words.values()) < 2**256:
            self._store(OUTBOX, words)
        else:
            super()._record_fees(burned, fees)

    def _store(self, address: bytes, words: dict[int, int]) -> None:
        for slot, word in words.items():
            self._accounts.set_storage(address, slot, word)
        self._accounts.end_transaction()
