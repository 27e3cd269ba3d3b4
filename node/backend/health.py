"""Health checks that watch the node over time, to detect stalled chains, missing peers and a slow clock."""

from __future__ import annotations

from typing import Any

from consensus.simplex.pacing import advance_timeout_ms, delta_ms
from node.core.chains.chain import Chain
from node.core.chains.shard.chain import ShardChain
from node.core.core import Core
from node.core.effects import Now
from node.core.history.bounds import beacon_begins
from node.core.history.checkpoint_start import NO_CHECKPOINT
from primitives.parameters import Parameters

STALL_VIEWS = 8
"""A chain counts as stalled after this many consensus views (rounds) in a row have produced no block.

That is unlikely to happen by chance: the odds are one in thousands while fewer than a third of the leaders are offline.
"""
NO_PEERS_TIMEOUT_MS = 10_000
"""Time without any peer after which a node that needs peers counts as unhealthy. It allows for the slowest dial and handshake."""

CLOCK_BEHIND_MS_MAX = 1_000
"""The node is unhealthy if its clock is more than this far behind the newest block's timestamp.

A smaller lag is noise, because timestamps are whole seconds. Twice the network's `clock_drift_max_ms` is used instead if it is
larger: a proposer may be that drift ahead of the voters' clocks, and this clock may be as far behind theirs.
"""


SKIPPED_REFERENCE = (
    "; its next block refers to a beacon block that this node has skipped, so it cannot vote: "
    "start one more validator of this shard until the shard has made a block"
)
LOST_VOTES = (
    "; this node has lost votes, and does not vote until it has caught up: "
    "start its configured peers and a node that has the newest blocks, or restore all nodes from one backup"
)
RESTORED_BY_COPY = (
    "if the network was restored by copying folders, stop all nodes and run shardnet restore --clear-conflicts on their folders"
)


def conflict_problems(core: Core) -> list[str]:
    """Return a sentence for each chain whose committee has finalized two histories."""
    return [f"chain {chain.number} has a conflict: {_conflict(chain)}; {RESTORED_BY_COPY}" for chain in core.chains if chain.has_conflict]


def _conflict(chain: Chain[Any]) -> str:
    found = chain.conflict.found
    if found is None:
        return "this node has given up final blocks for another history, and does not vote until the next committee"
    return f"a finalization of view {found.certificate.view} is from another history than this node's final block {found.height}"


def stall_timeout_ms(parameters: Parameters) -> int:
    """Return the time without a finalized block after which a chain counts as stalled. It allows for a few failed views."""
    views = (advance_timeout_ms(parameters, delta_ms(parameters, ended)) for ended in range(STALL_VIEWS))
    return parameters.idle_block_time_ms + sum(views)


def _unserved_finalization(chain: Chain[Any]) -> str:
    """Describe a finalization whose blocks no peer claims to have, or return "". It may be a conflict that cannot be proven yet."""
    certificate = chain.pending_finalization
    heights = chain.context.fetcher.heights(chain.number).values()
    if certificate is None or chain.tree.path(certificate.root)[1] is None or max(heights, default=0) > chain.tree.head.info.height:
        return ""
    return (
        f"no connected peer has the blocks that view {certificate.view} has finalized: connect a node that has them, or it may be "
        f"a conflict: {RESTORED_BY_COPY}"
    )


def _stall_cause(chain: Chain[Any], now: Now) -> str:
    """Return the likely cause of a stall as a suffix for its report: a missing beacon block, or lost, missing or late votes. Else ""."""
    silent = chain.engine.missing_voters(now.monotonic_ms)
    delta = chain.engine.delta_ms
    if isinstance(chain, ShardChain) and chain.validation.lacks_reference and beacon_begins(chain.context.read):
        return SKIPPED_REFERENCE
    if chain.context.vote_recovery.is_silent_after_loss(chain.instance):
        return LOST_VOTES
    if cause := _unserved_finalization(chain):
        return f"; {cause}"
    if silent:
        return f"; no vote has come from validator {', '.join(map(str, silent))}"
    if delta > chain.context.parameters.delta_ms:
        seconds = advance_timeout_ms(chain.context.parameters, delta) / 1000
        return f"; votes or blocks come too late, so a view now waits {seconds:.0f} seconds for them"
    return ""


class HealthMonitor:
    """Detects stalled chains, missing peers and a slow clock."""

    def __init__(self, core: Core, now: Now) -> None:
        """Start all timers at `now`, so that startup time does not count as a stall."""
        self._core = core
        self._heads: dict[int, tuple[bytes, int]] = {}
        self._peerless_since_ms: int | None = None
        self.update(now)

    def update(self, now: Now) -> None:
        """Record which chains have finalized a new block, and whether any peer is connected. Called after each batch of core events."""
        for chain in self._core.chains:
            root = chain.tree.head.info.root
            if chain.number not in self._heads or self._heads[chain.number][0] != root:
                self._heads[chain.number] = (root, now.monotonic_ms)
        if self._core.context.fetcher.peers or self._core.has_local_quorum:
            self._peerless_since_ms = None
        elif self._peerless_since_ms is None:
            self._peerless_since_ms = now.monotonic_ms

    def is_isolated(self, now: Now) -> bool:
        """Return whether the node needs peers and has had none for `NO_PEERS_TIMEOUT_MS`."""
        self.update(now)
        return self._peerless_since_ms is not None and now.monotonic_ms - self._peerless_since_ms >= NO_PEERS_TIMEOUT_MS

    def problems(self, now: Now) -> list[str]:
        """Return one sentence per detected problem, or an empty list if the node is healthy."""
        found = [self._lack_of_peers()] if self.is_isolated(now) else []
        found += self._late_clock(now)
        limit_ms = stall_timeout_ms(self._core.context.parameters)
        for chain in () if self._core.production.is_on_demand else self._core.chains:
            stalled_ms = now.monotonic_ms - self._heads[chain.number][1]
            if stalled_ms < limit_ms or chain.halted:
                continue
            if chain.is_behind or (isinstance(chain, ShardChain) and chain.tree.head.info.height < chain.position().proven):
                if (idle_ms := min(stalled_ms, now.monotonic_ms - chain.sync.executed_ms)) >= limit_ms:
                    found.append(self._lag(chain, idle_ms, now))
                continue
            # a block of slow transactions may take longer than the limit
            if stalled_ms < limit_ms + chain.extra_wait_ms(chain.engine.view):
                continue
            has_work = isinstance(chain, ShardChain) and chain.pool.counts()[0] > 0
            why = "transactions wait" if has_work else "idle blocks are due"
            found.append(f"chain {chain.number} has finalized nothing for {stalled_ms // 1000} s although {why}{_stall_cause(chain, now)}")
        return found

    def _lag(self, chain: Chain[Any], idle_ms: int, now: Now) -> str:
        """Describe a chain that is behind and has made no progress of its own."""
        beacon = self._core.beacon
        is_advancing = now.monotonic_ms - self._heads[beacon.number][1] < stall_timeout_ms(self._core.context.parameters)
        if chain is not beacon and beacon.is_behind and is_advancing:
            return f"chain {chain.number} is behind until the beacon chain has caught up; that replay is advancing, so just wait"
        return f"chain {chain.number} is behind, without progress for {idle_ms // 1000} s; {self._obstacle(chain)}"

    def _obstacle(self, chain: Chain[Any]) -> str:
        """Return a message that explains why a lagging chain is not catching up."""
        beacon = self._core.beacon
        trusted = self._core.context.trusted
        if chain is not beacon and beacon.is_behind:
            return "it waits for the beacon chain"
        if chain is beacon and beacon.checkpoint_start.skips_root(beacon.tree.head.info.height):
            if beacon.lineage_height and beacon.start_peers() and not beacon.checkpoint_start.is_missed:
                return f"it has verified the committees up to block {beacon.lineage_height}: wait, or use a newer trusted_root"
            return f"{NO_CHECKPOINT}; to replay instead, remove checkpoint_start"
        if chain is beacon and trusted is not None and max(beacon.lineage_height, beacon.tree.head.info.height) < trusted.height:
            remedy = "connect the node that printed it, or correct the setting"
            hint = "" if self._core.context.checkpoint_start else "; if that node started from a checkpoint, add checkpoint_start"
            return f"no peer proves block {trusted.height} of the trusted_root: {remedy}{hint}"
        return _unserved_finalization(chain) or chain.sync.obstacle(chain.tree.head.info.height)

    def _lack_of_peers(self) -> str:
        foreign_peers = len(self._core.context.fetcher.foreign_peers)
        if foreign_peers:
            return f"no peers of this network: {foreign_peers} connected with another genesis; compare genesis files, correct peers"
        return "no peers: this node is cut off; its log shows why dials fail"

    def _late_clock(self, now: Now) -> list[str]:
        """Report a problem if the local clock is behind the newest final block's timestamp.

        Either the proposer's clock is fast, or the local clock was set back. The check is skipped if developers can set timestamps.
        """
        if self._core.context.parameters.developer_controls:
            return []
        state = self._core.beacon.final_state
        heads = [shard.tree.head.outcome for shard in self._core.shards.values()]
        behind_ms = max([state.timestamp, *(head.result.timestamp for head in heads if head is not None)]) * 1000 - now.wall_ms
        if behind_ms <= max(CLOCK_BEHIND_MS_MAX, 2 * self._core.context.parameters.clock_drift_max_ms):
            return []
        late = f"this machine's clock is {behind_ms // 1000} s behind the newest block"
        return [f"{late}: correct it, or block timestamps stay frozen for that long"]
