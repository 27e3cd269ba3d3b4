"""Copies the storage words that native code has changed to the host's accounts."""

from __future__ import annotations

from shard.engine.native.host.execution import EPOCH, Execution
from shard.engine.native.machine.records import Slot
from shard.engine.state.storage import Storage

_read_changed = Slot.layout("value", "key", "next_changed").unpack_from


def write_all(execution: Execution) -> None:
    """Copy every changed slot when the message has ended. A slot whose change was undone is copied too, because it counts as changed."""
    cells = execution.cells
    for storage, at in execution.places.items():
        if cells[at // 8]:
            _write(execution, storage, cells[at // 8])


def write_early(execution: Execution, address: bytes) -> None:
    """Copy the changed slots of one account while the message runs, so that the host's code can use its storage."""
    storage = execution.accounts.peek_storage(address)
    at = execution.places.get(storage)
    if at is not None and execution.cells[at // 8]:
        before = set(storage.changed)
        _write(execution, storage, execution.cells[at // 8])
        execution.written_early += [(storage, slot) for slot in storage.changed - before]


def _write(execution: Execution, storage: Storage, at: int) -> None:
    accounts = execution.accounts
    # The undo log finds a storage by its address, so only the account's current one may get entries. One that was deleted or replaced
    # also needs its old words if the whole message is undone. In the first epoch, the host has only touched accounts.
    is_replaced = execution.cells[EPOCH] > 1 and accounts.peek_storage(storage.address) is not storage
    while at:
        value, key, at = _read_changed(execution.memory, at)
        slot = int.from_bytes(key)
        if is_replaced:
            accounts.mark_changed(storage, slot)
        else:
            accounts.change_word(storage, slot, storage.words[slot], int.from_bytes(value))
