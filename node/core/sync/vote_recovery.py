"""Validators that come back without their votes must not contradict them (PROTOCOL 8, Restart).

A store without a beacon block is that of a new network, or was lost. Until peers have told which, and this node has caught up, its
validators are silent. Where votes may be lost, they cast only nullify votes until the views are over in which they may have voted.

Sampled committees begin one by one. So a validator that starts late can find blocks on one chain, while another one waits for its votes.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, Any

from node.core.effects import Peer
from node.core.records import careful_key, head_key
from p2p.messages import ChainStatus
from primitives.genesis import Genesis
from primitives.votes import Instance

if TYPE_CHECKING:
    from consensus.beacon.state import BeaconState
    from node.core.chains.chain import Chain
    from node.core.context import Context

CAREFUL_VIEWS = 2
"""A validator has voted at most in the view after the newest one that any other is in. So this many views are passed over."""
CLAIMED_VIEWS_MAX = 16
"""Peers may tell of so many views above the one that certificates prove here. They prove nothing."""
CLAIM_MS_MAX = 120_000
"""How long a claim of a peer is believed without proof. The slowest nodes send their certificates again after 64 s (PROTOCOL 2)."""
ANSWER_MS_MAX = 6_000
"""How long peers are awaited that answer nothing, where another one tells that the network is new."""
NOTHING_LOST = -1
"""Every vote of this node's validators is on record."""
EPOCH_KEY = b"l"
"""Highest epoch in whose instances votes may be lost, plus 1: 8 bytes; 0 if none are."""


class Returning:
    """What this node knows of votes that it may have lost."""

    def __init__(self, context: Context) -> None:
        self._context = context
        stored, beacon = context.read(EPOCH_KEY), context.parameters.beacon
        self._until: int | None = None
        """Votes may be lost in instances of epochs up to this one. None: that is not known yet."""
        if stored is not None:
            self._until = int.from_bytes(stored, "big") - 1
        elif context.read(head_key(beacon)) is not None or not context.local or _hold_quorum(context.genesis, context.local):
            self._until = NOTHING_LOST
        self._told: dict[Peer, tuple[ChainStatus, ...]] = {}
        """How far each connected peer is."""
        self._since_ms: dict[Instance | str, int] = {}
        """Since when peers are awaited that have not answered, or the proof of their blocks, or of the views of an instance.

        Their names do not matter: whoever connects with another one does not begin anew.
        """
        self._careful: dict[Instance, int] = {}
        """The view from which on all votes may be cast."""

    @property
    def asks(self) -> bool:
        """Whether it waits for what peers tell."""
        return self._until is None

    def is_silent(self, instance: Instance) -> bool:
        """Whether nothing may be voted for in an instance, for now."""
        if self._until is None:
            return True
        return instance.epoch <= self._until and not self.careful_below(instance)

    def careful_below(self, instance: Instance) -> int:
        """The view from which on all votes may be cast in an instance."""
        if instance not in self._careful and self._until != NOTHING_LOST:
            stored = self._context.read(careful_key(instance.chain, instance.epoch))
            if stored is not None:
                self._careful[instance] = int.from_bytes(stored, "big")
        return self._careful.get(instance, 0)

    def hear(self, peer: Peer, rows: Iterable[ChainStatus]) -> None:
        """A peer tells how far it is."""
        if self._until != NOTHING_LOST and peer in self._context.fetcher.peers:
            self._told[peer] = tuple(rows)

    def _is_overdue(self, awaited: Instance | str, most_ms: int = CLAIM_MS_MAX) -> bool:
        """Whether it has been waited long enough for an answer or a proof."""
        now_ms = self._context.now.monotonic_ms
        return now_ms - self._since_ms.setdefault(awaited, now_ms) >= most_ms

    def _is_new(self, chain: int) -> bool:
        """Whether a chain has no final block yet, as far as peers tell."""
        is_awaited = any(peer not in self._told for peer in self._context.fetcher.peers)
        heights = [row.height for rows in self._told.values() for row in rows if row.chain == chain]
        if is_awaited and not self._is_overdue(f"answers {chain}", ANSWER_MS_MAX if 0 in heights else CLAIM_MS_MAX):
            return False
        return not any(heights) or self._is_overdue(f"blocks {chain}")

    def decide(self, chains: Iterable[Chain[Any]], state: BeaconState) -> list[Chain[Any]]:
        """Looks at what peers have told.

        Args:
            chains: that this node follows.
            state: of its final beacon head.

        Returns:
            The chains whose validators need no longer be silent. Their engines must begin anew.
        """
        peers = self._context.fetcher.peers
        if self._until == NOTHING_LOST or not peers:
            return []
        chains = tuple(chains)
        self._told = {peer: self._told[peer] for peer in peers if peer in self._told}
        if self._until is None:
            beacon = next(chain for chain in chains if chain.number == self._context.parameters.beacon)
            begun = {row.chain for rows in self._told.values() for row in rows if row.height}
            if beacon.tree.head.info.height:
                if beacon.is_behind or not begun:
                    return []
                self._note(state.epoch)
            elif not self._is_new(beacon.number):
                return []
            elif begun - {beacon.number}:
                self._note(state.epoch)
            else:
                self._note(NOTHING_LOST)
                return list(chains)
        return [chain for chain in chains if self._is_over(chain, state)]

    def _note(self, until: int) -> None:
        self._until = until
        self._context.persist(EPOCH_KEY, (until + 1).to_bytes(8, "big"))

    def _has_caught_up(self, chain: Chain[Any], state: BeaconState) -> bool:
        if chain.tree.head.info.height:
            return not chain.is_behind
        is_recorded = chain.number != self._context.parameters.beacon and state.shards[chain.number].height > 0
        return not is_recorded and self._is_new(chain.number)

    def _is_over(self, chain: Chain[Any], state: BeaconState) -> bool:
        """Whether a chain whose validators are silent has caught up; then it is known which views to be careful in."""
        instance = chain.instance
        if not self.is_silent(instance) or not self._has_caught_up(chain, state):
            return False
        views = [row.view for rows in self._told.values() for row in rows if (row.chain, row.epoch) == (instance.chain, instance.epoch)]
        proven = chain.engine.view
        if not views or (max(views) > proven + CLAIMED_VIEWS_MAX and not self._is_overdue(instance)):
            return False
        view = self._careful[instance] = max(proven, min(max(views), proven + CLAIMED_VIEWS_MAX)) + CAREFUL_VIEWS
        self._context.persist(careful_key(instance.chain, instance.epoch), view.to_bytes(8, "big"))
        return True


def _hold_quorum(genesis: Genesis, local: Iterable[int]) -> bool:
    """Whether some validators decide alone. Then nobody has a vote of theirs that they have not."""
    own = sum(genesis.validators[index].stake for index in local if index < len(genesis.validators))
    return 3 * own > 2 * sum(validator.stake for validator in genesis.validators)
