"""Storage of contracts that move, at both ends: what of it is on its way, and copying it here."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial

from primitives.errors import InvalidEncoding
from primitives.headers import ShardHeader
from shard.executor.executor import ShardExecutor
from shard.executor.schema import StoredBlock
from shard.moving.records import GROUP_MAX, RequiredStorage, Stage, pending_moves, required_storage
from shard.results import CopyStep, Leaving, MovingStorage
from shard.sync.nodes import Part, split
from shard.sync.storage import StorageCopy, is_whole

COPIES_MAX = 4 * GROUP_MAX
"""Contracts whose copies are remembered, so that the next copy of one costs only what has changed."""


def leaving(executor: ShardExecutor) -> tuple[Leaving, ...]:
    """Contracts that are about to leave a shard, as its newest final block has them."""
    block, engine = executor.latest, executor.engine
    root = _state_root(block)
    found = []
    for move in pending_moves(partial(engine.storage, root)):
        for contract in move.group if move.stage == Stage.REQUESTED else ():
            account = engine.account(root, contract)
            here = RequiredStorage(contract, account.code_hash, account.storage_root, executor.shard)
            found.append(Leaving(move.shard, max(0, move.due - block.result.number), here))
    return tuple(found)


def _state_root(block: StoredBlock) -> bytes:
    return ShardHeader.decode(block.result.header).state_root


class StorageCopies:
    """Of one shard's executor."""

    def __init__(self, executor: ShardExecutor) -> None:
        self._executor = executor
        self._copies: dict[RequiredStorage, StorageCopy] = {}
        """The newest last. A contract can have several at a time: its storage changes, and peers may name one that it never had."""

    def under_way(self, block_hash: bytes | None) -> MovingStorage:
        """What the shard lacks after a block. None: after the newest final one, and what is about to leave it then."""
        block = self._executor.latest if block_hash is None else self._executor.store.block(block_hash)
        if block is None:
            return MovingStorage((), ())
        database, read = self._executor.store.database, partial(self._executor.engine.storage, _state_root(block))
        # a block is named only when its child could not be executed for lack of storage
        closed = required_storage(read, is_complete=block_hash is not None)
        arrived = tuple(one for one in closed if not is_whole(database, one.storage_root, one.code_hash))
        return MovingStorage(arrived, leaving(self._executor) if block_hash is None else ())

    def step(self, wanted: RequiredStorage, asked: Sequence[Part], nodes: bytes, requests: int, begins: bool) -> CopyStep:
        """Takes in an answer about a contract, and says what to ask for next. See `StorageCopy.step`.

        Args:
            wanted: the contract.
            asked: what the answer is for; empty: there is none.
            nodes: the answer, as `shard.sync.nodes.join` makes it.
            requests: how many more may be sent.
            begins: nothing is under way any more.

        Raises:
            InvalidEncoding: the answer has something that nobody asked for.
        """
        copy = self._copies.pop(wanted, None) or self._new_copy(wanted)
        self._copies[wanted] = copy
        if len(self._copies) > COPIES_MAX:
            del self._copies[next(iter(self._copies))]
        if begins:
            copy.reset_requests()
        try:
            found = split(nodes)
        except InvalidEncoding:
            copy.end_request(asked)
            raise
        return copy.step(asked, found, requests)

    def _new_copy(self, wanted: RequiredStorage) -> StorageCopy:
        """A new copy. It takes the place of a finished one of the same contract."""
        before = next((one for one, copy in self._copies.items() if one.contract == wanted.contract and copy.is_done), None)
        finished = None if before is None else self._copies.pop(before)
        return StorageCopy(self._executor.store.database, wanted.storage_root, wanted.code_hash, finished)
