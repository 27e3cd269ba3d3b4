"""Liveness and memory checks: blocks become final once the faults end, and no collection outgrows its limit."""

from __future__ import annotations

from collections.abc import Callable, Container, Iterable

from consensus.simplex import Simplex, limits
from node.core.chains import blocks, instances, tree
from node.core.chains.chain import Chain
from node.core.receipts import channels
from node.core.sync import fetch, ranges
from primitives.votes import Instance
from shardnet.simulator.node import SimulatedNode

VIEWS_WITHOUT_FINALITY_MAX = 24
"""Maximum number of consensus views that a chain may go without finalizing a block, once fault injection has ended."""
SIZE_CHECK_TURNS = 16
"""Memory limits are checked once per this many event batches. The batches of all nodes count together."""


class Progress:
    """Checks that chains keep finalizing and that nodes' memory stays bounded."""

    def __init__(self, report: Callable[[str], None], corrupted: Container[int] = ()) -> None:
        self._report = report
        self._corrupted = corrupted
        self._from: dict[Instance, int] | None = None
        """The consensus view that each chain's committee had reached when fault injection ended. None while faults are active."""
        self._finalized: dict[Instance, int] = {}
        """The newest view of each committee that any node has seen finalized since the faults ended."""
        self._turns = 0

    def heal(self, nodes: Iterable[SimulatedNode]) -> None:
        """Start the liveness checks, counting from each chain's current consensus view. Called when fault injection ends."""
        self._from = {}
        for node in nodes:
            for chain in node.core.chains if node.is_alive else ():
                self._from[chain.instance] = max(self._from.get(chain.instance, 0), chain.engine.view)

    def after_turn(self, node: SimulatedNode) -> None:
        """Check that a node's chains keep finalizing, and periodically check its memory limits."""
        self._turns += 1
        if self._from is not None:
            for chain in node.core.chains:
                view = chain.engine.view
                newest = chain.engine.newest_finalization
                # A node that has just joined may learn the current view before it receives any finalization.
                known = self._finalized.get(chain.instance, 0)
                finalized = known if newest is None else newest.view
                if finalized > known:
                    self._finalized[chain.instance] = finalized
                if view <= finalized + VIEWS_WITHOUT_FINALITY_MAX or chain.number in self._corrupted:
                    continue
                if newest is None and chain.tree.head.info.height > chain.instances.running.base_height:
                    continue  # the node has just downloaded a state of this committee, without a finalization
                if view > self._from.get(chain.instance, 0) + VIEWS_WITHOUT_FINALITY_MAX:
                    self._report(f"nothing became final on chain {chain.number} in {VIEWS_WITHOUT_FINALITY_MAX} views of a whole network")
        if self._turns % SIZE_CHECK_TURNS == 0:
            self.measure(node)

    def measure(self, node: SimulatedNode) -> None:
        """Check the sizes of a node's internal collections against their limits."""
        fetcher = node.core.context.fetcher
        state = node.core.beacon.final_state
        found = [
            ("requests in flight", len(fetcher._in_flight), fetch.IN_FLIGHT_MAX),
            ("needs remembered", len(fetcher._last_ms), fetch.NEEDS_REMEMBERED_MAX),
            ("pieces of evidence", len(node.core.beacon.evidence._by_validator), len(state.validators)),
        ]
        for chain in node.core.chains:
            found += _sizes(chain)
        for shard in node.core.shards.values():
            for channel in shard.inbound.channels.values():
                found += [
                    ("pages kept for later", len(channel._pending), channel.pending_factor * channels.PENDING_BUNDLES_MAX),
                    ("bytes of messages", channel.held.size_bytes, channel.bytes_max),
                    ("ends of channels", len(channel._checkpoints), channel.checkpoint_factor * channels.CHECKPOINTS_MAX),
                ]
        for name, size, limit in found:
            if size > limit:
                self._report(f"node {node.index} keeps {size} {name}, at most {limit} are allowed")


def _sizes(chain: Chain[object]) -> list[tuple[str, int, int]]:
    assert isinstance(chain.engine, Simplex), "simulated nodes have peers"
    state = chain.engine._state
    members = len(state.committee.members)
    views = limits.VIEWS_AHEAD_MAX + limits.VOTE_VIEWS_BEHIND_MAX + 2
    bodies = [entry.body for entry in chain.tree if isinstance(entry.body, bytes)]
    book = state.certificates
    older = [view for views in (book.notarized, book.nullified) for view in views if view < book.newest and view != book.final]
    return [
        ("votes", len(state.votes), members * (2 * limits.ROOTS_PER_VOTER_MAX + 1) * views),
        ("views with votes", len(state.votes._votes), views),
        ("views with proposals", len(state.proposals._entries), limits.VIEWS_AHEAD_MAX + 2),
        ("bytes of proposals", state.proposals._bytes, limits.PROPOSAL_BYTES_HELD_MAX),
        ("wakes", len(state.woken), limits.VIEWS_AHEAD_MAX + 2),
        ("answered peers", len(state._responded), limits.RESPONDED_PEERS_MAX),
        ("requests remembered", len(state._requested), limits.RECENT_REQUESTS_MAX),
        ("certificates", len(older), limits.CERTIFIED_VIEWS_MAX),
        ("open checks", len(chain.blocks._checks), blocks.CHECKS_WAITING_MAX),
        ("wanted blocks", len(chain.blocks._required), blocks.REQUIRED_BLOCKS_MAX),
        ("blocks", len(bodies), tree.BLOCKS_HELD_MAX),
        ("bytes of blocks", sum(map(len, bodies)), tree.BLOCK_BYTES_HELD_MAX),
        ("early messages", len(chain.instances._early), instances.EARLY_MESSAGES_MAX),
        ("ranges", len(chain.sync.ranges), ranges.RANGES_HELD_MAX),
    ]
