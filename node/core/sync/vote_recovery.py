"""Validators that come back without their votes must not contradict them (PROTOCOL 8, Restart).

A store without a beacon block is that of a new network, or was lost. Until peers have told which, and this node has caught up, its
validators are silent. Where votes may be lost, they cast only nullify votes until the views are over in which they may have voted.

Sampled committees begin one by one. So a validator that starts late can find blocks on one chain, while another one waits for its votes.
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
"""A validator has voted at most in the view after the newest one that any other is in. So this many views are passed over."""
CLAIMED_VIEWS_MAX = 16
"""Peers may tell of so many views above the one that certificates prove here. They prove nothing."""
CLAIM_TIMEOUT_MS = 120_000
"""How long a claim of a peer is believed without proof. The slowest nodes send their certificates again after 64 s (PROTOCOL 2)."""
STATUS_TIMEOUT_MS = 6_000
"""How long peers are awaited that answer nothing, where another one tells that the network is new."""
NOTHING_LOST = -1
"""Every vote of this node's validators is on record."""
EPOCH_KEY = b"l"
"""Highest epoch in whose instances votes may be lost, plus 1: 8 bytes; 0 if none are."""


class ChainProgress(NamedTuple):
    """Position of this node on one chain: its running instance, consensus view and final height."""

    instance: Instance
    view: int
    height: int
    is_behind: bool


class VoteRecovery:
    """What this node knows of votes that it may have lost."""

    def __init__(
        self,
        genesis: Genesis,
        local: Sequence[int],
        read: Callable[[bytes], bytes | None],
        persist: Callable[[bytes, bytes], None],
        peers: Sequence[Peer],
    ) -> None:
        """Load the recovery state. `local` lists this node's validators, and `peers` is the live list of connected peers."""
        self._read, self._persist, self._peers, self._beacon = read, persist, peers, genesis.parameters.beacon
        stored = read(EPOCH_KEY)
        self._until: int | None = None
        """Votes may be lost in instances of epochs up to this one. None: that is not known yet."""
        if stored is not None:
            self._until = int.from_bytes(stored, "big") - 1
        elif read(head_key(self._beacon)) is not None or not local or _has_genesis_quorum(genesis, local):
            self._until = NOTHING_LOST
        self._statuses: dict[Peer, tuple[ChainStatus, ...]] = {}
        """How far each connected peer is."""
        self._since_ms: dict[Instance | str, int] = {}
        """Since when peers are awaited that have not answered, or the proof of their blocks, or of the views of an instance.

        Their names do not matter: whoever connects with another one does not begin anew.
        """
        self._careful: dict[Instance, int] = {}
        """The view from which on all votes may be cast."""

    @property
    def needs_status(self) -> bool:
        """Whether it waits for what peers tell."""
        return self._until is None

    @property
    def is_active(self) -> bool:
        """True unless all votes of the local validators are known to be on disk."""
        return self._until != NOTHING_LOST

    def is_silent(self, instance: Instance) -> bool:
        """Whether nothing may be voted for in an instance, for now."""
        if self._until is None:
            return True
        return instance.epoch <= self._until and not self.careful_below(instance)

    def careful_below(self, instance: Instance) -> int:
        """The view from which on all votes may be cast in an instance."""
        if instance not in self._careful and self._until != NOTHING_LOST:
            stored = self._read(careful_key(instance.chain, instance.epoch))
            if stored is not None:
                self._careful[instance] = int.from_bytes(stored, "big")
        return self._careful.get(instance, 0)

    def on_peer_status(self, peer: Peer, rows: Iterable[ChainStatus]) -> None:
        """A peer tells how far it is."""
        if self._until != NOTHING_LOST and peer in self._peers:
            self._statuses[peer] = tuple(rows)

    def _is_overdue(self, awaited: Instance | str, now_ms: int, timeout_ms: int = CLAIM_TIMEOUT_MS) -> bool:
        """Whether it has been waited long enough for an answer or a proof."""
        return now_ms - self._since_ms.setdefault(awaited, now_ms) >= timeout_ms

    def _is_new(self, chain: int, now_ms: int) -> bool:
        """Whether a chain has no final block yet, as far as peers tell."""
        is_awaited = any(peer not in self._statuses for peer in self._peers)
        heights = [row.height for rows in self._statuses.values() for row in rows if row.chain == chain]
        if is_awaited and not self._is_overdue(f"answers {chain}", now_ms, STATUS_TIMEOUT_MS if 0 in heights else CLAIM_TIMEOUT_MS):
            return False
        return not any(heights) or self._is_overdue(f"blocks {chain}", now_ms)

    def update(self, chains: Sequence[ChainProgress], state: BeaconState, now_ms: int) -> list[int]:
        """Looks at what peers have told.

        Args:
            chains: that this node follows.
            state: of its final beacon head.

        Returns:
            The chains whose validators need no longer be silent. Their engines must begin anew.
        """
        if self._until == NOTHING_LOST or not self._peers:
            return []
        self._statuses = {peer: self._statuses[peer] for peer in self._peers if peer in self._statuses}
        if self._until is None:
            beacon = next(chain for chain in chains if chain.instance.chain == self._beacon)
            started = {row.chain for rows in self._statuses.values() for row in rows if row.height}
            if beacon.height:
                if beacon.is_behind or not started:
                    return []
                self._set_until(state.epoch)
            elif not self._is_new(self._beacon, now_ms):
                return []
            elif started - {self._beacon}:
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
        """Whether a chain whose validators are silent has caught up; then it is known which views to be careful in."""
        instance = chain.instance
        if not self.is_silent(instance) or not self._has_caught_up(chain, state, now_ms):
            return False
        views = [row.view for rows in self._statuses.values() for row in rows if (row.chain, row.epoch) == (instance.chain, instance.epoch)]
        proven = chain.view
        if not views or (max(views) > proven + CLAIMED_VIEWS_MAX and not self._is_overdue(instance, now_ms)):
            return False
        view = self._careful[instance] = max(proven, min(max(views), proven + CLAIMED_VIEWS_MAX)) + CAREFUL_VIEWS
        self._persist(careful_key(instance.chain, instance.epoch), view.to_bytes(8, "big"))
        return True


def _has_genesis_quorum(genesis: Genesis, local: Iterable[int]) -> bool:
    """Whether some validators decide alone. Then nobody has a vote of theirs that they have not."""
    own = sum(genesis.validators[index].stake for index in local if index < len(genesis.validators))
    return 3 * own > 2 * sum(validator.stake for validator in genesis.validators)
