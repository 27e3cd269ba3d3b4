"""Beacon chain reads for JSON-RPC: finalized blocks from the node's store, and the state at the final head."""

from __future__ import annotations

from collections.abc import Callable

from consensus.beacon.committees import committee, current_set, epoch_set
from consensus.beacon.staked import Accounts, CallResult, StakedState
from consensus.beacon.state import BeaconState
from node.backend.beacon_interface import BeaconBlockView, CommitteesView, CommitteeView, ValidatorView
from node.core.chains.beacon.chain import BeaconChain
from node.core.history.bounds import beacon_begins
from node.core.records import accounts_key, answer_key, beacon_block_key, beacon_root_key, crosslink_key
from node.driver.store import NodeStore
from primitives.blocks import BeaconBlock
from primitives.errors import InvalidQuery, QueryReason, SkippedCommittees
from shard.views import BlockSelector

BLOCKS_CACHED_MAX = 128
"""Maximum number of decoded beacon blocks in the cache."""


def pruned_error(begins: int) -> InvalidQuery:
    """Return the error for a request for pruned beacon records. `begins` is the height of the oldest stored block."""
    return InvalidQuery(QueryReason.HISTORY_BEGINS, f"the history of the beacon chain begins at block {begins} here")


def skipped_committees_error(epoch: int) -> InvalidQuery:
    """Return the error for a proof that needs the beacon committees before `epoch`, which a checkpoint start has skipped."""
    why = f"this node started from a checkpoint, and lacks the beacon committees before epoch {epoch}"
    return SkippedCommittees(QueryReason.HISTORY_BEGINS, why)


class BeaconReads:
    """The daemon's implementation of `node.backend.beacon_interface.BeaconBackend`."""

    def __init__(self, chain: BeaconChain, read: Callable[[bytes], bytes | None]) -> None:
        self._chain = chain
        self._read = read
        self._cached: dict[int, BeaconBlockView] = {}
        """Decoded blocks by height, evicted in insertion order. Final blocks never change, but they can be pruned."""

    def _state(self) -> BeaconState:
        return self._chain.final_state

    def begins(self) -> int:
        return beacon_begins(self._read)

    def block(self, selector: BlockSelector) -> BeaconBlockView | None:
        if isinstance(selector, bytes):
            height = self._read(beacon_root_key(self._chain.number, selector))
            if height is None:
                return None
            selector = int.from_bytes(height, "big")
        elif isinstance(selector, str):
            selector = 0 if selector == "earliest" else self._chain.tree.head.info.height
        view = self._cached.get(selector) if selector >= self.begins() else None
        if view is None:
            stored = self._read(beacon_block_key(self._chain.number, selector))
            if stored is None:
                if selector < self.begins():
                    raise pruned_error(self.begins())
                return None
            block = BeaconBlock.decode(stored)
            view = BeaconBlockView(block.hash_tree_root(), block, len(stored))
            if len(self._cached) >= BLOCKS_CACHED_MAX:
                del self._cached[next(iter(self._cached))]
            self._cached[selector] = view
        return view

    def validators(self) -> tuple[ValidatorView, ...]:
        state = self._state()
        active = {member.index for member in current_set(state).members}
        return tuple(
            ValidatorView(
                public_key=v.public_key,
                stake=v.stake,
                fee_address=v.fee_address,
                is_active=index in active,
                votes_due=state.votes_due[index],
                votes_seen=state.votes_seen[index],
                slashed_at=v.slashed_at,
            )
            for index, v in enumerate(state.validators)
        )

    def staked(self) -> StakedState | None:
        state = self._state()
        return state if isinstance(state, StakedState) else None

    def accounts(self, epoch: int) -> Accounts | None:
        state = self.staked()
        if state is not None and state.economy.accounts.epoch == epoch:
            return state.economy.accounts
        stored = self._read(accounts_key(epoch))
        if stored is not None:
            return Accounts.decode(stored)
        if state is None or epoch > state.economy.accounts.epoch or not self.begins():
            return None
        if epoch == state.economy.last_accounts.epoch:
            return state.economy.last_accounts
        raise pruned_error(self.begins())

    def answer(self, operation: bytes) -> CallResult | None:
        stored = self._read(answer_key(operation))
        return None if stored is None else CallResult.decode(stored)

    def epochs_known(self) -> tuple[int, ...]:
        return tuple(held.epoch for held in self._state().epoch_sets)

    def committees(self, epoch: int | None) -> CommitteesView | None:
        state = self._state()
        if epoch is not None and epoch not in self.epochs_known():
            return None
        members = current_set(state) if epoch is None else epoch_set(state, epoch)
        committees = tuple(
            CommitteeView(run, tuple((member.index, member.stake) for member in committee(state, chain, members.epoch).members))
            for chain, run in enumerate(members.runs)
        )
        return CommitteesView(members.epoch, members.seed, committees)


def find_crosslink(store: NodeStore, shard: int, height: int, crosslinked: int) -> tuple[int, int] | None:
    """Return the height and timestamp of the beacon block that crosslinked a shard block, or None if it is not crosslinked yet.

    Raise `InvalidQuery` (HISTORY_BEGINS) if that beacon block may have been pruned.
    """
    key = crosslink_key(shard, height)
    begins = beacon_begins(store.read)
    found = store.first_from(key, key[:-8])
    if begins and (found is not None or height <= crosslinked):
        # The next stored crosslink is the block's own only if none is missing between it and the one before.
        certain = found if found is not None and found[0] == key else store.last_below(key, key[:-8])
        if certain is None or int.from_bytes(certain[1][:8], "big") < begins:
            raise pruned_error(begins)
    if found is None:
        return None  # also while the newest crosslink is still being written
    return int.from_bytes(found[1][:8], "big"), int.from_bytes(found[1][8:], "big")
