"""Decides how one chain catches up: by ranges of blocks, by a state sync, or by a checkpoint (docs/decisions/0032-catching-up.md)."""

from __future__ import annotations

from dataclasses import dataclass

from node.core.effects import Peer
from node.core.sync.fetch import Fetcher
from node.core.sync.ranges import RangeQueue, is_far
from node.core.sync.sources import Source, Sources
from p2p.messages import BLOCKS_PER_RESPONSE_MAX, BlocksByRange
from primitives.parameters import Parameters

NEAR_BLOCKS_MAX = 2
"""A gap of at most this many blocks is requested only after `NEAR_WAIT_MS`."""
NEAR_WAIT_MS = 1_000
"""Delay before a gap of at most `NEAR_BLOCKS_MAX` blocks is requested. Consensus usually fills such a gap sooner."""
REFERENCE_WAIT_MS = 1_000
"""Time in ms that a crosslinked shard block may wait for the beacon block it refers to. After that, the shard starts a state sync."""
DATA_WAIT_MS = 90_000
"""Time in ms that a final block may wait for its body or for a moved contract's storage. After that, the chain syncs a newer state."""
CLAIM_MS_MAX = 120_000
"""Time in ms for which a peer's unproven height makes a chain count as behind. It runs from connecting, or the peer's last delivery."""
DELIVERY_TRUST_MS = 8_000
"""Time in ms for which the height that a peer reports is trusted, after the peer has delivered a new certified block."""
SEARCH_MS_MIN = 5_000
"""Range sync gives up after all peers have refused the next block range for this many ms. The wait lets more peers connect."""
SEARCH_MS_MAX = 60_000
"""Range sync gives up after this many ms if only some peers refuse the next block range, and the rest are silent or too slow."""


@dataclass(frozen=True, slots=True)
class Position:
    """The sync status of a local chain, which is the input of `SyncPlanner`."""

    final: int
    proven: int
    """A height that is known to be final: from the shard's crosslink, or from a certificate of the beacon chain."""
    is_live: bool
    """True if the final head is so recent that no peer can be far ahead."""
    last: int | None = None
    """Height at which the next committee takes over, if one is announced. A range never spans two committees."""
    awaits_beacon: bool = False
    """True for a shard while the beacon chain is still syncing. The shard's current committee and crosslink are then unknown."""

    @property
    def lacks_proven(self) -> bool:
        return self.final < self.proven


@dataclass(frozen=True, slots=True)
class FetchRange:
    """The decision to request a range of blocks from a peer."""

    peer: Peer
    request: BlocksByRange


def _refuses(source: Source, at: Position) -> bool:
    # Failures mean little while a shard's committees are unknown.
    return source.has_pruned if at.awaits_beacon else source.is_refusing


class Search:
    """Tracks how long peers have failed to serve the blocks we need, so the node knows when to switch to state sync."""

    def __init__(self, credit_ms_per_block: int) -> None:
        self._credit_ms = credit_ms_per_block
        self._elapsed_ms = 0
        self._updated_ms = 0
        self.is_running = False

    def credit(self, blocks: int) -> None:
        self._elapsed_ms = max(0, self._elapsed_ms - blocks * self._credit_ms)

    def update(self, now_ms: int, *, refusing: int, candidates: int, is_paused: bool) -> bool:
        """Update the timer, and return whether peers have refused to serve the next block range for too long.

        `candidates` is the number of peers that should have the range, and `refusing` is how many of them refuse. The timeout is shorter
        if all refuse. The timer stops while `is_paused` is true.
        """
        if not refusing:
            self._elapsed_ms = 0
        elif self.is_running and not is_paused:
            # With the cap, a peer that serves the blocks at last ends the search at once, however long it has run.
            self._elapsed_ms = min(SEARCH_MS_MAX, self._elapsed_ms + now_ms - self._updated_ms)
        self.is_running = refusing > 0
        self._updated_ms = now_ms
        return not is_paused and self._elapsed_ms >= (SEARCH_MS_MIN if refusing == candidates else SEARCH_MS_MAX)


class SyncPlanner:
    """Decides how one chain catches up with its peers.

    It requests block ranges, and sets `must_skip` if that fails. The chain then skips ahead: a shard downloads a recent state, and the
    beacon chain downloads a checkpoint.
    """

    def __init__(self, fetcher: Fetcher, chain: int, parameters: Parameters, replay_blocks_max: int | None = None) -> None:
        """Create the planner. A shard at genesis uses state sync if it is more than `replay_blocks_max` blocks behind."""
        self._fetcher = fetcher
        self._chain = chain
        self._replay_blocks_max = replay_blocks_max
        self._is_beacon = chain == parameters.beacon
        slowest_ms = max(1, parameters.block_time_ms // 2)
        self.sources = Sources(fetcher, chain, slowest_ms)
        self.ranges = RangeQueue()
        self._search = Search(slowest_ms)
        self.must_skip = False
        self.is_active = False
        """True while blocks are missing or queued, so that `plan` must be called again soon."""
        self._reached = 0
        """Height of the highest final or downloaded block."""
        self._missing_ms = 0
        """Time since which the block after `_reached` has been missing."""
        self._executed = 0
        """Height of the highest executed block of the final chain."""
        self.executed_ms = 0
        """Time at which the highest executed block of the final chain was executed."""
        self._give_up_ms: int | None = None
        """Time at which the chain stops waiting for data that its next block needs, or None if it is not waiting."""

    # -- decisions

    def plan(self, at: Position, now_ms: int) -> FetchRange | None:
        """Return the next range of blocks to download, or None. Set `must_skip` if the chain should download a recent state instead."""
        first = self._follow_progress(at, now_ms)
        # A status may be old. So before the node gives up, it also asks the peers that have not reported the block.
        least = max(at.proven, first) if self._search.is_running else 0
        holders = {peer: max(height, least) for peer, height in self.sources.claims().items() if max(height, least) >= first}
        is_wanted = bool(holders) and not self.ranges.is_full and (at.last is None or first <= at.last)
        refusing = self._count_refusing(at, first, list(holders), now_ms)
        is_paused = not is_wanted or (at.awaits_beacon and bool(self.ranges))
        is_unserved = self._search.update(now_ms, refusing=refusing, candidates=len(holders), is_paused=is_paused) and not self.ranges
        is_stuck = self._give_up_ms is not None and now_ms >= self._give_up_ms
        self.must_skip = (is_unserved or is_stuck or self._is_long(at, at.proven)) and self._may_skip(at, now_ms)
        self.is_active = bool(holders) or bool(self.ranges) or self._give_up_ms is not None
        if not is_wanted:
            self._missing_ms = now_ms
            return None
        newest = max(holders.values())
        if newest - at.final <= NEAR_BLOCKS_MAX and now_ms - self._missing_ms < NEAR_WAIT_MS:
            return None
        if self._is_long(at, newest if at.awaits_beacon else at.proven):
            return None
        chosen = self.sources.choose(list(holders), now_ms)
        if chosen is None:
            return None
        last = holders[chosen] if at.last is None else min(holders[chosen], at.last)
        return FetchRange(chosen, BlocksByRange(self._chain, first, min(last - first + 1, BLOCKS_PER_RESPONSE_MAX)))

    def is_behind(self, at: Position, now_ms: int) -> bool:
        """Return whether the local chain is far behind the network.

        Peers may lie about their height. If only some peers claim to be ahead, their claims expire unless they deliver blocks in time.
        """
        if is_far(max(at.proven, self.ranges.last), at.final):
            return True
        claims = self.sources.claims()
        ahead = [self.sources.of(peer) for peer, height in claims.items() if is_far(height, at.final)]
        delivered = [source.delivered_ms for source in ahead if source.delivered_ms is not None]
        if any(now_ms - delivered_ms < DELIVERY_TRUST_MS for delivered_ms in delivered):
            return True
        connected_ms = now_ms if self.sources.connected_ms is None else self.sources.connected_ms
        is_expired = now_ms - max([connected_ms, *delivered]) >= CLAIM_MS_MAX and len(ahead) < len(claims)
        return not at.is_live and not is_expired and (bool(ahead) or self._fetcher.is_greeting)

    def is_refused(self, at: Position) -> bool:
        """Return whether every connected peer of this chain has refused the next range. Later timeouts do not change that."""
        peers = self._fetcher.followers(self._chain)
        return bool(peers) and not self.ranges and all(_refuses(self.sources.of(peer), at) for peer in peers)

    def checkpoint_peers(self) -> list[Peer]:
        """Return the peers to ask for a beacon checkpoint, or an empty list if this node does not need one to catch up."""
        return [peer for peer in self.sources.claims() if self.sources.of(peer).has_pruned] if self.must_skip else []

    def obstacle(self, final: int) -> str:
        """Return a message that tells the operator why the chain is not catching up. `final` is the local final height."""
        if self.ranges:
            return f"the downloaded block {max(self._executed, final) + 1} has not been executed"
        holders = [self.sources.of(peer) for peer, height in self.sources.claims().items() if height > final]
        if not holders:
            return f"no connected peer has block {final + 1}: connect a node that has it, or else restore all nodes from one backup"
        if any(source.is_refusing for source in holders):
            return f"no peer serves block {final + 1} or a newer state: connect a node that is at the head"
        return f"requests for block {final + 1} time out: check the connections to its peers"

    # -- observations

    def on_executed(self, height: int, now_ms: int) -> None:
        """Record that sync has executed the finalized blocks up to `height`. If that is progress, cancel the `on_blocked` timeout."""
        if height > self._executed:
            self._executed = height
            self.executed_ms = now_ms
            self._give_up_ms = None

    def on_blocked(self, wait_ms: int, now_ms: int) -> None:
        """Record that the next finalized block cannot execute because data is missing. Fall back to state sync if this lasts `wait_ms`."""
        self._give_up_ms = now_ms + wait_ms if self._give_up_ms is None else min(self._give_up_ms, now_ms + wait_ms)

    def on_unblocked(self) -> None:
        self._give_up_ms = None

    def restart(self, final: int) -> None:
        """Discard the downloaded block ranges, because the chain has been reset to another block or has a new committee."""
        self.ranges.clear()
        self._executed = final
        self._give_up_ms = None
        self.must_skip = False

    # -- reasons to skip

    def _follow_progress(self, at: Position, now_ms: int) -> int:
        """Update the sync progress. Return the height of the next block to download."""
        self.on_executed(at.final, now_ms)
        self.ranges.front(at.final)
        reached = max(at.final, self.ranges.last)
        claims = self.sources.claims()
        if reached > self._reached:
            self._search.credit(reached - self._reached)
            self._reached = reached
            self._missing_ms = now_ms
        for peer, height in claims.items():
            if height <= at.final and at.proven <= reached and not self._search.is_running:
                self.sources.forgive(peer)
        return reached + 1

    def _count_refusing(self, at: Position, first: int, holders: list[Peer], now_ms: int) -> int:
        """Count the peers that refuse to send the blocks we lack. The count helps decide whether to switch to state sync."""
        if at.proven <= first and (at.is_live or not (self._is_beacon or at.awaits_beacon or at.proven == first)):
            return 0
        return len([source for source in map(self.sources.of, holders) if source.is_reachable(now_ms) and _refuses(source, at)])

    def _may_skip(self, at: Position, now_ms: int) -> bool:
        """Return whether state sync could help this chain catch up.

        For a shard, it helps only if a block above the local final head is crosslinked, and a reachable peer is ahead of this node.
        """
        is_offered = any(height > at.final and self.sources.of(peer).is_reachable(now_ms) for peer, height in self.sources.claims().items())
        return self._is_beacon or (not at.awaits_beacon and at.final < at.proven and is_offered)

    def _is_long(self, at: Position, height: int) -> bool:
        return at.final == 0 and self._replay_blocks_max is not None and height > self._replay_blocks_max
