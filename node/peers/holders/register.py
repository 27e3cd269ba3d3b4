"""Stores where each peer's history of each chain begins, and remembers that for a while after a trusted peer has disconnected."""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import dataclass, field

from node.core.core import Core
from node.core.sync.ranges import is_far
from node.peers.holders.periods import Claim, Periods
from p2p.network import Observe

ABSENT_HOLDERS_MAX = 256
"""Maximum number of disconnected peers that a node remembers. One validator can connect under many peer ids."""
LAG_BLOCKS = 1024
"""A peer that has reported a height this far behind holds no copy of the chain yet. The last status of a peer can be minutes old."""


@dataclass(slots=True)
class _Copy:
    begins: int
    """Height of the peer's oldest block, or 1 if it has the whole history."""
    is_away: bool = False
    """Whether the peer has disconnected. It stays set until the peer serves this chain again and has caught up with it."""


@dataclass(slots=True)
class _Holder:
    validator: int | None = None
    """Index of the validator whose key the peer has proved to have."""
    copies: dict[int, _Copy] = field(default_factory=dict)


class Register:
    """The known histories of a node's peers."""

    def __init__(self, core: Core, connections: Callable[[], Collection[str]], observe: Observe) -> None:
        self._core = core
        self._connections = connections
        self._observe = observe
        self._holders: dict[str, _Holder] = {}
        self._periods = Periods()

    def connected(self) -> list[str]:
        """Return the peers to which calls can be forwarded, oldest connection first."""
        connections = set(self._connections())
        return [peer for peer in self._core.context.fetcher.peers if peer in connections]

    def record(self, peer: str, chain: int, begins: int) -> bool:
        """Store the height at which a connected peer's history of a chain begins. Return False if the peer still counts as away."""
        copy = self._holders.setdefault(peer, _Holder()).copies.setdefault(chain, _Copy(begins))
        copy.begins = max(1, begins)
        if not is_far(self._head(chain), self._core.context.fetcher.height_of(peer, chain) or 0):
            copy.is_away = False
        return not copy.is_away

    def forget(self, peer: str, chain: int) -> None:
        """Delete the recorded history of a peer, because it has turned out to be wrong."""
        del self._holders[peer].copies[chain]

    def _head(self, chain: int) -> int:
        """Return a chain's height according to the final beacon state."""
        state = self._core.beacon.final_state
        return state.shards[chain].height if chain < len(state.shards) else state.height

    def begins(self, peer: str, chain: int) -> int | None:
        """Return the height at which a peer's history of a chain begins, or None if that is unknown."""
        copy = self._holders.get(peer, _Holder()).copies.get(chain)
        return None if copy is None else copy.begins

    def trust(self, peer: str, validator: int) -> None:
        """Note that a connected peer has proved that it runs a validator."""
        self._holders.setdefault(peer, _Holder()).validator = validator

    def is_trusted(self, peer: str) -> bool:
        """Return whether a peer is configured, or runs a validator."""
        return peer in (self._core.context.expected_peers or ()) or self._holders.get(peer, _Holder()).validator is not None

    def _claim(self, peer: str, chain: int) -> Claim:
        validator = self._holders[peer].validator
        return peer if validator is None else validator, chain

    def followers(self, chain: int) -> list[str]:
        """Return the peers that have reported a recent height of a chain, oldest connection first."""
        head = self._head(chain)
        return [peer for peer, height in self._core.context.fetcher.heights(chain).items() if height + LAG_BLOCKS >= head]

    def is_awaited(self, chain: int, height: int) -> bool:
        """Return whether a trusted peer has a block, but is away."""
        connected = set(self.connected())
        for peer, holder in self._holders.items():
            copy = holder.copies.get(chain)
            if copy is None or max(1, height) < copy.begins or not self.is_trusted(peer):
                continue
            if (peer not in connected or copy.is_away) and not self._periods.is_over(self._claim(peer, chain)):
                return True
        return False

    def review(self) -> None:
        """Note which peers have disconnected. Forget strangers, peers that have been away for too long, and shards that peers have left."""
        self._periods.count(away=self._claims(are_away=True), present=self._claims(are_away=False))
        connected = set(self.connected())
        absent = 0
        for peer, holder in list(self._holders.items()):
            for chain, copy in list(holder.copies.items()):
                if peer not in connected:
                    copy.is_away = True
                if self._is_gone(peer, chain, copy):
                    del holder.copies[chain]
            if peer in connected:
                continue
            if not holder.copies or not self.is_trusted(peer):
                del self._holders[peer]
            elif (absent := absent + 1) > ABSENT_HOLDERS_MAX:
                self._observe("limit_hits", {"limit": "absent_holders_max"}, 1)
                del self._holders[peer]

    def _claims(self, *, are_away: bool) -> set[Claim]:
        return {
            self._claim(peer, chain)
            for peer, holder in self._holders.items()
            for chain, copy in holder.copies.items()
            if copy.is_away == are_away and self.is_trusted(peer)
        }

    def _is_gone(self, peer: str, chain: int, copy: _Copy) -> bool:
        if not copy.is_away:
            return peer not in self._core.context.fetcher.followers(chain)
        is_overdue = self._periods.is_over(self._claim(peer, chain))
        if is_overdue:
            self._observe("limit_hits", {"limit": "holder_absence_seconds_max"}, 1)
        return is_overdue
