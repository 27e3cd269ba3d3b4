"""The host's view of the message that the native interpreter is running."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, NamedTuple

from eth.abc import MessageAPI

from shard.engine.native.host.arena import Arena, RegionFull, register
from shard.engine.native.machine import layout, records
from shard.engine.reference.effects import RIPEMD
from shard.engine.reference.state import ShardState
from shard.engine.reference.tracing.tracer import FrameTracer
from shard.engine.state.accesses import AccessRecorder
from shard.engine.state.storage import Storage

SUBJECT = register("subject")
EPOCH = register("epoch")
FRAME = register("frame")
RETURNED_SIZE = register("returned_size")
RESERVOIR = register("reservoir")
_HOST_CHANGES = register("host_changes")


@dataclass(slots=True)
class Counts:
    """Counters of the native interpreter's work for one engine."""

    messages: int = 0
    """Messages that ended in native code."""
    reruns: int = 0
    """Messages that reached a limit of the arena, and were left to the reference engine."""
    evictions: int = 0
    """Contracts that were dropped from the code cache."""


class BlockRead(NamedTuple):
    """A contract's read of a value that differs between blocks, such as the timestamp or a balance."""

    state: ShardState
    opcode: int
    address: bytes
    """The account on whose storage the code runs. For BALANCE, the account whose balance was read."""
    origin: bytes


OnBlockRead = Callable[[BlockRead], None]


class Inputs(NamedTuple):
    """An outermost message, whose value has already been transferred, and the setting in which it runs."""

    state: ShardState
    message: MessageAPI
    context: Any
    """The transaction's context. Only its `origin`, its `gas_price` and its identity matter."""
    block: bytes
    """The block's values for contracts, from `encode_block`."""
    is_mandatory: bool = False
    tracer: FrameTracer | None = None
    recorder: AccessRecorder | None = None
    on_block_read: OnBlockRead | None = None


class Execution:
    """The host's state while one message runs. Native code has the slots and the logs, and the host has the changes to accounts."""

    __slots__ = (
        "accounts",
        "arena",
        "calls_outbox",
        "cells",
        "created",
        "destroyed",
        "inputs",
        "marks",
        "memory",
        "meter",
        "pauses",
        "places",
        "state",
        "storages",
        "touched",
        "touches_ripemd",
        "written_early",
    )

    def __init__(self, arena: Arena, inputs: Inputs) -> None:
        self.arena = arena
        self.memory = arena.memory
        self.cells = arena.cells
        self.inputs = inputs
        self.state = inputs.state
        self.accounts = inputs.state.accounts
        self.meter = inputs.state.meter or _never_stop
        self.pauses = 0
        self.calls_outbox = False
        self.places: dict[Storage, int] = {}
        """The address of the native record that stands for each storage cache."""
        self.storages: dict[int, Storage] = {}
        """The reverse of `places`."""
        self.marks: list[tuple[int, int, int]] = []
        """The snapshot of the accounts, and the lengths of `touched` and `destroyed`, before each change of the host."""
        self.touched: list[bytes] = []
        self.touches_ripemd = False
        self.destroyed: list[bytes] = []
        self.created: set[bytes] = set()
        """Accounts whose creation has begun in this message. Only they can destroy themselves (EIP-6780)."""
        self.written_early: list[tuple[Storage, int]] = []
        """Slots that were marked as changed before the message ended. An abandoned message must not leave those marks."""

    def add_storage(self, storage: Storage) -> int:
        """Create the native record that stands for a storage cache, and return its address."""
        at = layout.STORAGES + records.Storage.SIZE * len(self.places)
        if at == layout.STORAGES_END:
            raise RegionFull
        self.cells[at // 8] = 0
        self.places[storage] = at
        self.storages[at] = storage
        return at

    def begin_change(self) -> None:
        """Prepare to change accounts. If the current frame fails, native code asks to undo the change."""
        self.begin_touch()
        self.cells[EPOCH] += 1

    def begin_touch(self) -> None:
        """Prepare a change that only touches an account. Native code treats an empty account as a missing one, so the epoch goes on."""
        self.meter()
        self.marks.append((self.accounts.snapshot(), len(self.touched), len(self.destroyed)))
        self.cells[_HOST_CHANGES] = len(self.marks)

    def undo_changes(self, count: int) -> None:
        """Undo all but the first `count` changes."""
        snapshot, touched, destroyed = self.marks[count]
        self.accounts.revert(snapshot)
        del self.marks[count:]
        del self.touched[touched:]
        del self.destroyed[destroyed:]
        self.cells[_HOST_CHANGES] = count
        self.cells[EPOCH] += 1

    def touch(self, address: bytes) -> None:
        """Note an account that is deleted if it is empty when the transaction ends (EIP-161)."""
        self.touched.append(address)
        self.touches_ripemd |= address == RIPEMD

    def set_output(self, output: bytes) -> None:
        """Give the current frame its output, before the host ends that frame."""
        if len(output) > layout.FRAME_MEMORY_BYTES_MAX:
            raise RegionFull
        self.memory[layout.RETURNED : layout.RETURNED + len(output)] = output
        self.cells[RETURNED_SIZE] = len(output)

    def output(self) -> bytes:
        return self.memory[layout.RETURNED : layout.RETURNED + self.cells[RETURNED_SIZE]]


def _never_stop() -> None:
    """Do nothing. This is the interrupt check of execution without a time limit."""
