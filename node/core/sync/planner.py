"""Decides how one chain catches up: by ranges of blocks, by a state sync, or by a checkpoint.

See docs/contributing/decisions/catching-up.md.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from node.core.effects import Peer
from node.core.sync.fetch import Fetcher, PendingRequest
from node.core.sync.needs import RangeNeed
from node.core.sync.patience import TIMEOUT_MS, TRANSFER_MS_MAX
from node.core.sync.range_requests import RangeRequests
from node.core.sync.ranges import RangeQueue, is_far
from node.core.sync.search import SEARCH_MS_MIN, Search
from node.core.sync.sources import Source, Sources
from p2p.messages import BLOCKS_PER_RESPONSE_MAX, BLOCKS_RESPONSE_BYTES_MAX, BlocksByRange, BlocksByRoot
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
DISPUTED_WAIT_MS = 600_000
"""Time in ms without a block after which peers are scanned for blocks that nothing proves, although other peers report no gap."""
DELIVERY_TRUST_MS = 8_000
"""Time in ms for which the height that a peer reports is trusted, after the peer has delivered a new certified block."""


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
    awaits_checkpoint: bool = False
    """True while the beacon chain expects a checkpoint that the operator has asked for. No range is requested meanwhile."""
    awaits_peer: bool = False
    """True while a peer that is not connected may have the missing blocks. It delays a skip as long as a silent peer does."""

    @property
    def lacks_proven(self) -> bool:
        return self.final < self.proven


@dataclass(frozen=True, slots=True)
class FetchRange:
    """The decision to request final blocks from a peer. `need` is the request's key."""

    peer: Peer
    need: RangeNeed
    request: BlocksByRange | BlocksByRoot


def _refuses(source: Source, at: Position) -> bool:
    # Failures mean little while a shard's committees are unknown.
    return source.has_pruned if at.awaits_beacon else source.is_refusing


class SyncPlanner:
    """Decides how one chain catches up with its peers.

    It requests block ranges, and sets `must_skip` if that fails. The chain then skips ahead: a shard downloads a recent state, and the
    beacon chain downloads a checkpoint.
    """

    def __init__(
        self,
        fetcher: Fetcher,
        chain: int,
        parameters: Parameters,
        replay_blocks_max: int | None = None,
        has_finalization: Callable[[int], bool] = lambda height: False,
    ) -> None:
        """Create the planner. A shard at genesis uses state sync if it is more than `replay_blocks_max` blocks behind.

        `has_finalization` says whether a crosslink has given all nodes the finalization of the block at a height.
        """
        self._has_finalization = has_finalization
        self._fitting_blocks = min(BLOCKS_RESPONSE_BYTES_MAX // parameters.block_bytes_max, BLOCKS_PER_RESPONSE_MAX)
        """Number of blocks that always fit a response."""
        self._fetcher = fetcher
        self._chain = chain
        self._replay_blocks_max = replay_blocks_max
        self._is_beacon = chain == parameters.beacon
        slowest_ms = max(1, parameters.block_time_ms // 2)
        self.sources = Sources(fetcher, chain, slowest_ms)
        self.ranges = RangeQueue()
        self.requests = RangeRequests(fetcher, chain)
        self.search = Search(slowest_ms)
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
        self._slow_data_ms = 0
        """Time by which slow links extend that wait."""

    # -- decisions

    def plan(self, at: Position, now_ms: int, *, has_slow_links: bool = False) -> FetchRange | None:
        """Return the next range of blocks to download, or None. Set `must_skip` if the chain should download a recent state instead."""
        first = self._follow_progress(at, now_ms)
        # A status may be old. So before the node gives up, it also asks the peers that have not reported the block.
        least = max(at.proven, first) if self.search.is_running else 0
        holders = {peer: max(height, least) for peer, height in self.sources.claims().items() if max(height, least) >= first}
        has_room = not self.ranges.is_full and (at.last is None or first <= at.last)
        is_wanted = bool(holders) and has_room and not at.awaits_checkpoint
        refusing = self._count_refusing(at, first, list(holders), now_ms)
        is_paused = not is_wanted or (at.awaits_beacon and bool(self.ranges))
        is_stalled = is_wanted and not self.ranges and (refusing == len(holders) or now_ms - self._missing_ms >= SEARCH_MS_MIN)
        if is_stalled and self.search.is_ending(now_ms, refusing=refusing, candidates=len(holders)):
            self._start_scans(at, first, now_ms)
        candidates = len(holders) + 1 if at.awaits_peer else len(holders)
        is_over = self.search.update(now_ms, refusing=refusing, candidates=candidates, is_paused=is_paused, is_busy=self._is_busy())
        is_unserved = is_over and not self.ranges
        is_stuck = self._give_up_ms is not None and now_ms >= self._give_up_ms + (self._slow_data_ms if has_slow_links else 0)
        self.must_skip = (is_unserved or is_stuck or self._is_long(at, at.proven)) and self._may_skip(at, now_ms)
        self.is_active = bool(holders) or bool(self.ranges) or self._give_up_ms is not None
        if not is_wanted:
            self._missing_ms = now_ms
            return None
        newest = max(holders.values())
        if newest - at.final <= NEAR_BLOCKS_MAX and now_ms - self._missing_ms < NEAR_WAIT_MS:
            return None
        is_walking = has_slow_links and not is_far(newest, at.final) and self._fetcher.blocks_in_flight(self._chain) > 0
        if is_walking and now_ms - self._missing_ms < TIMEOUT_MS:
            return None  # A range would repeat the blocks that consensus is downloading.
        if self._is_long(at, newest if at.awaits_beacon else at.proven):
            return None
        chosen = self._choose(list(holders), now_ms, has_slow_links=has_slow_links)
        if chosen is None:
            return None
        last = holders[chosen] if at.last is None else min(holders[chosen], at.last)
        need = RangeNeed(self._chain, chosen, self.requests.is_scanning(chosen))
        return FetchRange(chosen, need, self.requests.request(chosen, last, now_ms))

    def _choose(self, holders: list[Peer], now_ms: int, *, has_slow_links: bool) -> Peer | None:
        pending = self.sources.pending()
        is_slow = has_slow_links or any(sent.is_overdue for sent in pending)
        if is_slow and not self.requests.may_send([sent for sent in pending if self.requests.is_current(sent)], now_ms):
            return None
        scanned = [peer for peer in holders if self.requests.has_turn(peer) and all(sent.peer != peer for sent in pending)]
        return self.sources.choose(scanned or holders, now_ms, is_slow=is_slow)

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
        expiry_ms = max([connected_ms, *delivered]) + CLAIM_MS_MAX
        is_arriving = any(sent.is_overdue and sent.sent_ms < expiry_ms for sent in self.sources.pending())
        is_expired = now_ms >= expiry_ms and not is_arriving and len(ahead) < len(claims)
        return not at.is_live and not is_expired and (bool(ahead) or self._fetcher.is_greeting)

    def is_downloading(self, now_ms: int) -> bool:
        """Return whether a range is in flight, or one has just arrived."""
        delivered = [self.sources.of(peer).delivered_ms for peer in self.sources.claims()]
        return bool(self.sources.pending()) or any(ms is not None and now_ms - ms < NEAR_WAIT_MS for ms in delivered)

    def is_refused(self, at: Position) -> bool:
        """Return whether every connected peer of this chain has refused the next range. Later timeouts do not change that."""
        peers = self._fetcher.followers(self._chain)
        return bool(peers) and not self.ranges and all(_refuses(self.sources.of(peer), at) for peer in peers)

    def pruned_peers(self) -> list[Peer]:
        """Return the peers that have reported the next blocks as pruned. They offer a beacon checkpoint instead."""
        return [peer for peer in self.sources.claims() if self.sources.of(peer).has_pruned]

    def obstacle(self, final: int) -> str:
        """Return a message that tells the operator why the chain is not catching up. `final` is the local final height."""
        if self.ranges:
            return f"the downloaded block {max(self._executed, final) + 1} has not been executed"
        holders = [self.sources.of(peer) for peer, height in self.sources.claims().items() if height > final]
        if not holders:
            return f"no connected peer has block {final + 1}: connect a node that has it, or else restore all nodes from one backup"
        if self._is_busy():
            return f"block {final + 1} is being fetched, but slowly: check the bandwidth to its peers"
        if any(source.is_refusing for source in holders):
            return f"no peer serves block {final + 1} or a newer state: connect a node that is at the head"
        return f"requests for block {final + 1} time out: check the connections to its peers"

    # -- observations

    def on_failure(self, sent: PendingRequest, now_ms: int, *, has_pruned: bool, has_slow_links: bool) -> None:
        """Record a request that has delivered no usable block. It is no refusal if it was overtaken, or cut off while it can shrink."""
        can_shrink = isinstance(sent.request, BlocksByRange) and sent.request.count > 1
        if has_pruned or not sent.is_overdue or (self.requests.is_current(sent) and not can_shrink):
            self.sources.on_failure(sent.peer, now_ms, has_pruned=has_pruned)
        if has_slow_links or sent.is_overdue:
            self.sources.on_wasted(sent.peer, now_ms - sent.sent_ms)
        self.requests.on_failure(sent.peer)

    def on_executed(self, height: int, now_ms: int) -> None:
        """Record that sync has executed the finalized blocks up to `height`. If that is progress, cancel the `on_blocked` timeout."""
        if height > self._executed:
            self._executed = height
            self.executed_ms = now_ms
            self._give_up_ms = None

    def on_blocked(self, wait_ms: int, now_ms: int) -> None:
        """Record that the next finalized block cannot execute because data is missing. Fall back to state sync if this lasts `wait_ms`."""
        self._slow_data_ms = TRANSFER_MS_MAX if wait_ms >= DATA_WAIT_MS else 0
        self._give_up_ms = now_ms + wait_ms if self._give_up_ms is None else min(self._give_up_ms, now_ms + wait_ms)

    def on_unblocked(self) -> None:
        self._give_up_ms = None

    def restart(self, final: int) -> None:
        """Discard the downloaded block ranges, because the chain has been reset to another block or has a new committee."""
        self.ranges.clear()
        self.requests.restart(final + 1)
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
            self.search.credit(reached - self._reached)
            self._reached = reached
            self._missing_ms = now_ms
        for peer, height in claims.items():
            if height <= at.final and at.proven <= reached and not self.search.is_running:
                self.sources.forgive(peer)
        self.requests.follow(reached + 1, at.last, now_ms, at.proven)
        return reached + 1

    def _is_busy(self) -> bool:
        """Return whether a slow response is arriving, or a peer is being scanned for the first time."""
        return any(sent.is_overdue for sent in self.sources.pending()) or self.requests.is_promising

    def _start_scans(self, at: Position, first: int, now_ms: int) -> None:
        """Scan the refusing peers, if the next finalization may lie beyond what fits a response.

        At first, one peer's claim is not enough. Where others prune, a peer must also have shown that it has old blocks.
        """
        beyond = first + min(self._fitting_blocks, self.requests.count)
        claims = self.sources.claims()
        ahead = {peer: self.sources.of(peer) for peer, height in claims.items() if height >= beyond}
        is_credible = at.proven >= beyond or len(ahead) > max(1, len(claims) // 2)
        is_last_resort = now_ms - self._missing_ms >= (CLAIM_MS_MAX if len(ahead) == len(claims) else DISPUTED_WAIT_MS)
        is_pruned = bool(self.pruned_peers())
        if any(map(self._has_finalization, range(first, beyond))):
            return
        for peer, source in ahead.items():
            is_likely = is_credible and (source.delivered_ms is not None or not is_pruned)
            if source.is_refusing and not source.has_pruned and (is_likely or is_last_resort):
                self.requests.start_scan(peer)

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
        return self._is_beacon or (not at.awaits_beacon and at.lacks_proven and is_offered)

    def _is_long(self, at: Position, height: int) -> bool:
        return at.final == 0 and self._replay_blocks_max is not None and height > self._replay_blocks_max
