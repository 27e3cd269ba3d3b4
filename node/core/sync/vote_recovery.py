"""Prevents double votes after a restart without the vote log (docs/reference/protocol/beacon.md#lost-votes).

A node with an empty store may be on a new network, or may have lost its data. It asks its peers and catches up before it votes.
After data loss, it casts only skip votes until the chain is past every view in which it might already have voted.
Each chain is handled separately: on a new network, one shard may have blocks while another needs this node's votes to start.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import NamedTuple

from consensus.beacon.state import BeaconState
from node.core.effects import Peer
from node.core.records import careful_key, head_key
from p2p.messages import ChainStatus
from primitives.genesis import Genesis
from primitives.votes import Instance

CAREFUL_VIEWS = 2
"""After losing its vote log, a node votes only to skip views ("nullify") for this many views, starting at its peers' newest view.

Two views are enough, because the node cannot have voted more than one view ahead of its peers.
"""
CLAIMED_VIEWS_MAX = 16
"""A node that has lost its vote log heeds a peer's view that stays unproven for at most this many views above its own."""
CLAIM_TIMEOUT_MS = 120_000
"""Timeout in ms for a peer to prove its claim of being ahead. A node that has lost its vote log does not vote during this wait.

An honest peer needs less time, because it resends its certificates at least every 64 s.
"""
STATUS_TIMEOUT_MS = 6_000
"""Timeout in ms for status replies when a node starts with an empty store. It applies once one peer reports a chain at genesis."""
MORE_PEERS_WAIT_MS = 30_000
"""Time in ms for which a node that has lost votes waits for more peers, while those that it has may be hiding newer blocks."""
NOTHING_LOST = -1
"""Special epoch number which means that this node has not lost any of its past votes."""
EPOCH_KEY = b"l"
"""Store key for the last epoch that a lost vote log may have covered. The value is epoch + 1 (8 bytes), or 0 if nothing was lost."""
EMPTY_START_KEY = b"L"
"""Store key that is present if a validator started with an empty store. Blocks that it has synced since then do not prove its votes."""
KNOWN_LOSS = b"\2"
"""Value of `EMPTY_START_KEY` if the store is known to have lost records. An empty store alone may also be that of a new network."""


class ChainProgress(NamedTuple):
    """This node's progress on one chain: its current committee, view and final height, and whether it is still syncing."""

    instance: Instance
    view: int
    height: int
    is_behind: bool
    is_confirmed: bool = True
    """True if the chain has grown since the loss, or all configured peers have reported. Otherwise the first peers may be stale."""
    has_witnesses: bool = True
    """True if enough configured peers have reported. After a known loss, no wait makes up for them."""


class VoteRecovery:
    """Slashing protection after a lost vote log: abstains until voting is safe."""

    def __init__(
        self,
        genesis: Genesis,
        local: Sequence[int],
        read: Callable[[bytes], bytes | None],
        persist: Callable[[bytes, bytes | None], None],
        peers: Sequence[Peer],
    ) -> None:
        """Load the recovery state. `local` lists this node's validators, and `peers` is the live list of connected peers."""
        self._read = read
        self._persist = persist
        self._peers = peers
        self._beacon = genesis.parameters.beacon
        self._is_validator = bool(local)
        self._is_loss_known = read(EMPTY_START_KEY) == KNOWN_LOSS
        stored = read(EPOCH_KEY)
        self._until: int | None = None
        """Last epoch that this node's lost vote log may have covered. None until that is known."""
        if stored is not None:
            self._until = int.from_bytes(stored, "big") - 1
        elif not local:
            self._until = NOTHING_LOST
        elif self._is_loss_known:
            pass
        elif _has_genesis_quorum(genesis, local):
            self._until = NOTHING_LOST
        elif read(head_key(self._beacon)) is None:
            persist(EMPTY_START_KEY, b"\1")
        elif read(EMPTY_START_KEY) is None:
            self._until = NOTHING_LOST
        self._statuses: dict[Peer, tuple[ChainStatus, ...]] = {}
        self._since_ms: dict[Instance | str, int] = {}
        """Monotonic start times of the timeouts for peers' replies. No peer can reset one by reconnecting while another is connected."""
        self._synced_height = 0
        self._careful: dict[Instance, int] = {}
        """For each committee, the first view in which it is safe to vote for blocks again after this node lost its vote log."""

    def on_loss(self, careful_keys: Iterable[bytes]) -> None:
        """Start the recovery anew, because the store has lost records. `careful_keys` are the stored results of earlier recoveries."""
        self._is_loss_known = True
        self._until = None if self._is_validator else NOTHING_LOST
        self._statuses.clear()
        self._since_ms.clear()
        self._careful.clear()
        self._persist(EMPTY_START_KEY, KNOWN_LOSS)
        for key in (EPOCH_KEY, *careful_keys):
            self._persist(key, None)

    @property
    def is_active(self) -> bool:
        """True if the local validators may have cast votes that are not on disk."""
        return self._until != NOTHING_LOST

    @property
    def has_bound(self) -> bool:
        """True once the node knows the last epoch in which it may have cast a lost vote. Until then it votes on no chain."""
        return self._until is not None

    def is_silent_after_loss(self, instance: Instance) -> bool:
        """Return whether the node abstains in this committee because of a known loss, and not because its network may be new."""
        return self._is_loss_known and self.is_silent(instance)

    def is_silent(self, instance: Instance) -> bool:
        """Return whether local validators must abstain in this committee, because the record of their votes may have been lost."""
        if self._until is None:
            return True
        return instance.epoch <= self._until and not self.careful_below(instance)

    def careful_below(self, instance: Instance) -> int:
        """Return the first view in which this node may vote for a block. This is 0 unless the node has lost its vote log."""
        if instance not in self._careful and self._until not in (None, NOTHING_LOST):
            stored = self._read(careful_key(instance.chain, instance.epoch))
            if stored is not None:
                self._careful[instance] = int.from_bytes(stored, "big")
        return self._careful.get(instance, 0)

    def on_peer_status(self, peer: Peer, rows: Iterable[ChainStatus]) -> None:
        if self._until != NOTHING_LOST and peer in self._peers:
            self._statuses[peer] = tuple(rows)

    def _is_overdue(self, awaited: Instance | str, now_ms: int, timeout_ms: int = CLAIM_TIMEOUT_MS) -> bool:
        """Return whether we have waited too long for something. The timer for each `awaited` key starts at its first check."""
        return now_ms - self._since_ms.setdefault(awaited, now_ms) >= timeout_ms

    def _is_new(self, chain: int, now_ms: int) -> bool:
        """Return whether no peer reports blocks on this chain. Also return True if the blocks that peers report do not arrive in time."""
        is_awaited = any(peer not in self._statuses for peer in self._peers)
        heights = [row.height for rows in self._statuses.values() for row in rows if row.chain == chain]
        if is_awaited and not self._is_overdue(f"answers {chain}", now_ms, STATUS_TIMEOUT_MS if 0 in heights else CLAIM_TIMEOUT_MS):
            return False
        return not any(heights) or self._is_overdue("blocks", now_ms)

    def _awaits_more_peers(self, chain: ChainProgress, now_ms: int) -> bool:
        may_have_voted = self._is_loss_known or chain.height > 0
        has_waited = self._is_overdue("more peers", now_ms, MORE_PEERS_WAIT_MS) and (chain.has_witnesses or not self._is_loss_known)
        return not has_waited and may_have_voted and not chain.is_confirmed

    def _is_claimed_ahead(self, height: int, now_ms: int) -> bool:
        """Return whether a peer claims a beacon height above ours, which is a reason to delay voting.

        The peer may be lying. So return False once our beacon chain has made no progress for `CLAIM_TIMEOUT_MS`.
        """
        claimed = max((row.height for rows in self._statuses.values() for row in rows if row.chain == self._beacon), default=0)
        return claimed > height and not self._is_overdue("beacon head", now_ms)

    def update(self, chains: Sequence[ChainProgress], state: BeaconState, now_ms: int) -> list[int]:
        """Return the numbers of the chains on which voting has become safe again, after this node lost its vote log.

        The caller must restart their consensus engines. `state` must be the finalized beacon state, and `now_ms` a monotonic time.
        """
        if not self._peers:
            self._since_ms.clear()  # Time without peers says nothing about the network.
        if self._until == NOTHING_LOST or not self._peers:
            return []
        self._statuses = {peer: self._statuses[peer] for peer in self._peers if peer in self._statuses}
        if self._until is None:
            beacon = next(chain for chain in chains if chain.instance.chain == self._beacon)
            started = {row.chain for rows in self._statuses.values() for row in rows if row.height}
            if self._awaits_more_peers(beacon, now_ms):
                return []
            if beacon.height:
                if beacon.is_behind and beacon.height != self._synced_height:
                    self._since_ms["beacon head"] = now_ms  # claims expire only without progress
                    self._synced_height = beacon.height
                if self._is_claimed_ahead(beacon.height, now_ms) or beacon.is_behind or not started:
                    return []
                # After an epoch's last block, the next committee is running already, and the lost votes may include some of its own.
                self._set_until(max(state.epoch, *[chain.instance.epoch for chain in chains]))
            elif not self._is_new(self._beacon, now_ms):
                return []
            elif self._is_loss_known or started - {self._beacon}:
                self._set_until(state.epoch)
            else:
                self._set_until(NOTHING_LOST)
                return [chain.instance.chain for chain in chains]
        return [chain.instance.chain for chain in chains if self._try_resume(chain, state, now_ms)]

    def _set_until(self, until: int) -> None:
        self._until = until
        self._persist(EPOCH_KEY, (until + 1).to_bytes(8, "big"))

    def _has_caught_up(self, chain: ChainProgress, state: BeaconState, now_ms: int) -> bool:
        if chain.height:
            return not chain.is_behind
        is_recorded = chain.instance.chain != self._beacon and state.shards[chain.instance.chain].height > 0
        return not is_recorded and self._is_new(chain.instance.chain, now_ms)

    def _try_resume(self, chain: ChainProgress, state: BeaconState, now_ms: int) -> bool:
        """Resume voting on a chain if it is safe again after the loss of the vote log. Return whether voting resumed."""
        instance = chain.instance
        if not self.is_silent(instance) or not self._has_caught_up(chain, state, now_ms) or self._awaits_more_peers(chain, now_ms):
            return False
        views = [row.view for rows in self._statuses.values() for row in rows if (row.chain, row.epoch) == (instance.chain, instance.epoch)]
        proven = chain.view
        # In a view that has ended, even a skip vote may contradict a lost vote.
        if not views or (max(views) > proven and not self._is_overdue(instance, now_ms)):
            return False
        view = max(proven, min(max(views), proven + CLAIMED_VIEWS_MAX)) + CAREFUL_VIEWS
        self._careful[instance] = view
        self._persist(careful_key(instance.chain, instance.epoch), view.to_bytes(8, "big"))
        return True


def _has_genesis_quorum(genesis: Genesis, local: Iterable[int]) -> bool:
    """Return whether this node's own validators hold over two thirds of the genesis stake. If so, every quorum needs them."""
    own = sum(genesis.validators[index].stake for index in local if index < len(genesis.validators))
    return 3 * own > 2 * sum(validator.stake for validator in genesis.validators)
