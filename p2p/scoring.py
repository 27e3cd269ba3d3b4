"""Peer scoring. Violations add penalty points, which decay over time. Thresholds decide when to disconnect or ban.

The module is pure: time is an argument. It replaces libp2p's scorer, whose weights are all zero.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from enum import Enum

from p2p.network import PeerId
from primitives.errors import Fault, PeerReason, Reason

POINTS = 10.0
"""Penalty for one rejected message that was the peer's fault."""
DROP_POINTS = 20.0
"""Extra penalty points that a peer gets each time we disconnect it for misbehaving, so that repeated disconnects lead to a ban."""
POINTS_OF_REASON: Mapping[Reason, float] = {
    PeerReason.OVER_RATE: 1.0,  # a ban takes a hundred messages over a limit that is already generous
    PeerReason.MALFORMED_FRAME: 50.0,
    PeerReason.FORGED_MESSAGE: 50.0,
}
"""Penalty points by kind of violation. Kinds that are not listed cost the default, `POINTS`."""


def points_of(reason: Reason) -> float:
    """Return the penalty for one violation of this kind."""
    return POINTS_OF_REASON.get(reason, POINTS)


class Verdict(Enum):
    """The action to take against a peer after a violation."""

    KEEP = "keep"
    DROP = "drop"
    """Disconnect the peer. It may reconnect."""
    BAN = "ban"
    """Disconnect the peer, and refuse it for `ScoringParameters.ban_seconds`."""


@dataclass(frozen=True)
class ScoringParameters:
    """Thresholds and decay of peer scoring. Points are penalties, so a good peer has none."""

    drop_points: float = 50.0
    ban_points: float = 100.0
    half_life_seconds: float = 120.0
    """A peer's penalty points decay by half in this time."""
    ban_seconds: float = 600.0
    peers_max: int = 4096
    """Maximum number of peers whose penalty points are stored. When the table is full, the peer with the fewest points is evicted."""
    forgiven_points: float = 0.5
    """When the table of scores is full, peers with fewer penalty points than this are removed from it."""


@dataclass(frozen=True)
class _Penalty:
    points: float
    at_seconds: float


class PeerScores:
    """The penalties of all peers that misbehaved recently."""

    def __init__(self, parameters: ScoringParameters | None = None) -> None:
        self.parameters = parameters or ScoringParameters()
        self._penalties: dict[PeerId, _Penalty] = {}

    def __len__(self) -> int:
        return len(self._penalties)

    def points(self, peer: PeerId, now_seconds: float) -> float:
        """Return the peer's penalty at `now_seconds`, decayed since its last violation."""
        penalty = self._penalties.get(peer)
        if penalty is None:
            return 0.0
        elapsed = max(0.0, now_seconds - penalty.at_seconds)
        decayed: float = penalty.points * 0.5 ** (elapsed / self.parameters.half_life_seconds)
        return decayed

    def on_fault(self, peer: PeerId, fault: Fault, weight: float, now_seconds: float) -> Verdict:
        """Record that a peer sent an invalid message, and return the action to take against it.

        The peer is penalized only if it is to blame (`Fault.PEER`).
        """
        assert weight >= 0, "a penalty takes points, it never gives them"
        if fault is not Fault.PEER or weight == 0:
            return Verdict.KEEP
        last = self._penalties.get(peer)
        at_seconds = now_seconds if last is None else max(now_seconds, last.at_seconds)
        points = self.points(peer, now_seconds) + weight
        self._penalties.pop(peer, None)
        if len(self._penalties) >= self.parameters.peers_max:
            self._make_room(at_seconds)
        self._penalties[peer] = _Penalty(points, at_seconds)
        if points >= self.parameters.ban_points:
            return Verdict.BAN
        if points >= self.parameters.drop_points:
            return Verdict.DROP
        return Verdict.KEEP

    def _make_room(self, now_seconds: float) -> None:
        """Free space in the penalty table by evicting the peers with negligible penalties, or else the least penalized peer."""
        points = {peer: self.points(peer, now_seconds) for peer in self._penalties}
        forgiven = [peer for peer, value in points.items() if value < self.parameters.forgiven_points]
        for peer in forgiven or [min(points, key=points.__getitem__)]:
            del self._penalties[peer]
