"""The fast engine, with state roots that do not depend on the order that has led to a state.

A real state also has the hashes of recent blocks, and a running hash for each channel. Here the first are not written, and the others get a
stand-in. Code that reads one of them is refused.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import cache
from typing import Any

from eth_typing import Hash32

from primitives.evm.opcodes import Op
from primitives.parameters import Parameters
from shard.contracts import DEVELOPER, INBOX, INBOX_CONTRACT, OUTBOX, OUTBOX_CONTRACT, RINGS, SYSTEM_ADDRESS
from shard.engine.fast import FastEngine
from shard.engine.fast.accounts import FastAccounts
from shard.engine.fast.block import FastBlock
from shard.engine.fast.read_cache import CachedAccounts, ReadCache
from shard.engine.fast.state import FastState
from shard.engine.interface import BlockContext, EditedState, NodeReader
from shard.engine.native.host import BlockRead, OnBlockRead, Result
from shard.engine.reference.operations import apply_edits
from shard.engine.reference.tracing.tracer import FrameTracer
from shard.engine.state.accounts import Accounts
from shard.engines import replay_function
from shard.operations import Operation, failure_slot
from shardnet.dev.exploring.errors import Unsupported
from shardnet.dev.exploring.merging.calls import CallWatch
from shardnet.dev.exploring.merging.ledger import Ledger

_STAND_IN = 1 << 64
"""Replaces every word but 0, so that the next store costs the same gas. As Outbox's counter, it belongs to no later block."""
OnCommit = Callable[[Accounts], None]
"""A function that sees the changes of a block or an edit before they are written."""


@cache
def _stand_ins(shard_count: int) -> frozenset[tuple[bytes, int]]:
    """Return the account and slot of each running hash, and of Outbox's count of the messages in one block."""
    channels = range(shard_count + 1)
    sent = {(OUTBOX, OUTBOX_CONTRACT.slots["accumulators"] + chain) for chain in channels}
    taken = {(INBOX, INBOX_CONTRACT.slots["accumulators"] + chain) for chain in channels}
    return frozenset({*sent, *taken, (OUTBOX, OUTBOX_CONTRACT.slots["this_block"])})


def require_real_word(address: bytes, slot: int, shard_count: int) -> None:
    """Raise Unsupported if a storage word differs from that of the real chains."""
    if address in RINGS:
        raise Unsupported("the scenario reads the hash of a block or a beacon root")
    if (address, slot) in _stand_ins(shard_count):
        raise Unsupported("the scenario reads the running hash of a channel, as Inbox.taken does")


class _BlockAccounts(CachedAccounts, FastAccounts):
    """The state of a block. Sibling blocks read the same words, so it uses the cache of calls."""

    def __init__(self, reader: NodeReader, state_root: bytes, read_cache: ReadCache, shard_count: int) -> None:
        super().__init__(reader, state_root, read_cache)
        self._shard_count = shard_count
        self.on_commit: OnCommit | None = None

    def preimages(self) -> dict[bytes, bytes]:
        return {}  # Only a dump needs them.

    def commit(self, writes: dict[bytes, bytes], meter: Callable[[], None] | None = None) -> bytes:
        for address, slot in _stand_ins(self._shard_count):
            if self.get_storage(address, slot):
                self.set_storage(address, slot, _STAND_IN)
        for source in range(self._shard_count):
            # A mark for a forced failure is spent in the block that follows it.
            self.set_storage(DEVELOPER, failure_slot(source), 0)
        if self.on_commit is not None:
            self.on_commit(self)
        return super().commit(writes, meter)


class _BlockWithoutHashes(FastBlock):
    def _record_beacon_root(self, root: bytes) -> None:
        pass

    def _record_parent_hash(self) -> None:
        pass


class _GuardedState(FastState):
    """Raises Unsupported when a contract reads what only the real chains have. It is its own `AccessRecorder`."""

    shard_count: int
    real_height: int
    ledger: Ledger | None
    _calls: CallWatch | None = None

    def run_natively(self, message: Any, context: Any, is_mandatory: bool = False, tracer: FrameTracer | None = None) -> Result:
        # An `eth_call` may name the system as its sender too.
        is_system_call = message.sender == SYSTEM_ADDRESS and message.storage_address in (OUTBOX, INBOX, *RINGS)
        self.recorder = None if is_system_call else self
        if self.ledger is None or self.recorder is None:
            result = super().run_natively(message, context, is_mandatory, tracer)
        else:
            result = self._run_watched(self.ledger, message, context, is_mandatory)
        if result is None:
            # py-evm's interpreter does not report what a contract reads.
            raise Unsupported("the native interpreter does not run on this machine, or a call exceeds its limits")
        return result

    def _run_watched(self, ledger: Ledger, message: Any, context: Any, is_mandatory: bool) -> Result | None:
        """Run a message, and tell the ledger if it reads anything that the keys have forgotten."""
        calls = CallWatch(ledger)
        self._calls = calls
        calls.open_frame(kind="CALL", sender=message.sender, to=message.storage_address, value=message.value, gas=0, data=message.data)
        result = super().run_natively(message, context, is_mandatory, calls)
        self._calls = None
        if result is None:
            ledger.forgetting.remember_all("a transaction makes too many calls to watch")
            return super().run_natively(message, context, is_mandatory)
        calls.close_frame(0, result.error, result.output)
        calls.finish(self.accounts)
        return result

    def note_address(self, address: bytes, *, is_listed: bool, accessor: bytes | None = None) -> None:
        if self._calls is not None:
            self._calls.note_address(address, accessor)

    def note_slot(self, address: bytes, slot: int) -> None:
        if self.ledger is not None:
            self.ledger.footprint.slots.add((address, slot))
        if address != OUTBOX:  # It only extends its own hashes, and shows them to nobody.
            require_real_word(address, slot, self.shard_count)

    def get_ancestor_hash(self, block_number: int) -> Hash32:
        if block_number > self.real_height:
            raise Unsupported("a contract reads the hash of a block")
        return super().get_ancestor_hash(block_number)


class ModelEngine(FastEngine):
    """Executes the blocks and calls that follow the real block at `real_height`."""

    def __init__(self, parameters: Parameters, shard: int, reader: NodeReader, real_height: int, observer: OnBlockRead) -> None:
        super().__init__(parameters, shard, reader, replay_function(parameters))
        self._real_height = real_height
        self._observer = observer
        self.ledger: Ledger | None = None
        self.on_commit: OnCommit | None = None

    def begin(self, parent_state_root: bytes, context: BlockContext) -> FastBlock:
        accounts = _BlockAccounts(self._reader, parent_state_root, self._read_cache, self._parameters.shard_count)
        accounts.on_commit = self.on_commit
        return _BlockWithoutHashes(self._guarded(accounts, context), accounts, self._parameters, self._shard)

    def edit(self, state_root: bytes, number: int, operations: Sequence[Operation]) -> EditedState:
        if self.on_commit is not None:
            accounts = Accounts(self._reader, state_root)
            apply_edits(accounts, operations, number, self._parameters.rules)
            self.on_commit(accounts)
        return super().edit(state_root, number, operations)

    def accounts_at(self, state_root: bytes) -> Accounts:
        """Return a state for reading."""
        return self._read(state_root)

    def _call_state(self, state_root: bytes, context: BlockContext) -> FastState:
        return self._guarded(self._read(state_root), context)

    def _read(self, state_root: bytes) -> Accounts:
        return CachedAccounts(self._reader, state_root, self._read_cache)

    def _guarded(self, accounts: Accounts, context: BlockContext) -> FastState:
        state = _GuardedState(accounts, context, self._config, self._replay, self.counts)
        state.shard_count = self._parameters.shard_count
        state.real_height = self._real_height
        state.ledger = self.ledger
        state.on_block_read = self._note_block_read
        return state

    def _note_block_read(self, read: BlockRead) -> None:
        if read.opcode == Op.PREVRANDAO:
            raise Unsupported("a contract reads block.prevrandao, whose random values cannot be searched")
        if read.opcode == Op.BALANCE and self.ledger is not None:
            self.ledger.forgetting.remember_balance((self._shard, read.address), "a contract reads the balance of")
        if self.ledger is not None:
            self.ledger.footprint.block_reads.add((read.opcode, read.address))
        self._observer(read)
