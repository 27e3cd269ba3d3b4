"""Copies contract storage between shards. Lists the contracts about to leave this shard, and downloads arriving ones."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial

from primitives.errors import InvalidEncoding
from primitives.forks import GENESIS_VERSION
from shard.executor.executor import ShardExecutor
from shard.executor.store.stamps import is_whole
from shard.executor.store.store import state_root_of
from shard.moving.records import GROUP_MAX, Stage, pending_moves, required_storage
from shard.results import CopyStep, Leaving, MovingStorage, RequiredStorage
from shard.sync.nodes import Part, split
from shard.sync.storage import CODE_BYTES_MAX, StorageCopy

ARRIVED_LISTED_MAX = 65_536
"""Maximum number of arrived contracts in one `MovingStorage`. Further ones are listed once earlier ones have been downloaded."""
COPIES_MAX = 4 * GROUP_MAX
"""Maximum number of contract storage downloads kept in memory. Finished ones are kept so that a later download fetches only changes."""


def leaving(executor: ShardExecutor) -> tuple[Leaving, ...]:
    """Return the contracts that are about to leave the shard, as of its newest final block."""
    block = executor.latest
    engine = executor.engine
    root = state_root_of(block)
    found = []
    for move in pending_moves(partial(engine.storage, root)):
        for contract in move.group if move.stage == Stage.REQUESTED else ():
            account = engine.account(root, contract)
            here = RequiredStorage(contract, account.code_hash, account.storage_root, executor.shard)
            found.append(Leaving(move.shard, max(0, move.due - block.result.number), here))
    return tuple(found)


class StorageCopies:
    """Manages the storage downloads for all contracts that are moving to one shard."""

    def __init__(self, executor: ShardExecutor) -> None:
        self._executor = executor
        self._copies: dict[RequiredStorage, StorageCopy] = {}
        """Storage downloads in LRU order, one per contract and storage root. A contract's root can change, and peers can misreport it."""

    def under_way(self, block_hash: bytes | None) -> MovingStorage:
        """List the contracts that have moved to this shard as of block `block_hash`, but whose storage this node has not yet downloaded.

        If `block_hash` is None, check the newest finalized block. In that case, also list the contracts that are about to leave.
        """
        block = self._executor.latest if block_hash is None else self._executor.store.block(block_hash)
        if block is None:
            return MovingStorage((), ())
        database = self._executor.store.database
        read = partial(self._executor.engine.storage, state_root_of(block))
        # Callers name a block only when its child could not be executed because storage was missing.
        closed = required_storage(read, is_complete=block_hash is not None)
        arrived = tuple(one for one in closed if not is_whole(database, one.storage_root, one.code_hash))
        return MovingStorage(arrived[:ARRIVED_LISTED_MAX], leaving(self._executor) if block_hash is None else ())

    def step(self, wanted: RequiredStorage, asked: Sequence[Part], nodes: bytes, requests: int, begins: bool) -> CopyStep:
        """Store `nodes`, a peer's response to the request `asked`, in the download of `wanted`. Return up to `requests` new requests.

        Pass `begins=True` to start or restart the download. A restart repeats all unanswered requests.

        Raises:
            InvalidEncoding: the response contains a trie node that was not requested.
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
        return copy.step(asked, found if copy.has_found(asked) else (), requests)

    def _new_copy(self, wanted: RequiredStorage) -> StorageCopy:
        """Create a download of a contract's storage. It skips the trie nodes that an earlier download of the same contract has verified."""
        before = next((one for one, copy in self._copies.items() if one.contract == wanted.contract and copy.is_done), None)
        finished = None if before is None else self._copies.pop(before)
        store = self._executor.store
        # `shardnet dev` can allow more code than any hard fork.
        own = self._executor.parameters.chain_config(self._executor.shard).fork_at(0, GENESIS_VERSION).prices.code_bytes_max
        return StorageCopy(store.database, wanted.storage_root, wanted.code_hash, finished, store.stamps, max(CODE_BYTES_MAX, own))

    def forget_until(self, base: int) -> None:
        """Discard the contract storage downloads that pruning up to height `base` could damage. They restart if still needed."""
        self._copies = {wanted: copy for wanted, copy in self._copies.items() if copy.stamp > base}
