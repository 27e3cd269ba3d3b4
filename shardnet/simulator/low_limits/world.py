"""A simulated network that can lose all votes of one kind."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace

from node.core import effects as fx
from p2p.messages import ConsensusBatch
from primitives.votes import VoteKind
from shardnet.simulator.checks.repeats import Repeats
from shardnet.simulator.low_limits.plan import LowLimitsPlan
from shardnet.simulator.upgrades import WALLETS
from shardnet.simulator.world import World


class LowLimitsWorld(World):
    """The network of a `LowLimitsPlan`, without its limits and faults."""

    def __init__(self, seed: int, plan: LowLimitsPlan, faults: str) -> None:
        drawn = plan.network
        super().__init__(
            seed,
            plan.nodes,
            plan.shards,
            faults,
            executors="stand-in",
            parameters=drawn.parameters(plan.shards),
            second_epoch=drawn.second_epoch,
            personas=drawn.personas,
            wallets=0 if drawn.upgrades is None else WALLETS,
        )
        self.checks.repeats = Repeats(self.checks.report)
        self.lost_votes: dict[int, VoteKind] = {}
        """The kind of votes that no node receives, by chain."""
        for node in self.nodes:
            node.settings.follows_seats = drawn.is_sampled

    def gossip(self, source: int, event: fx.GossipReceived, targets: Collection[int] | None = None, extra_ms: int = 0) -> None:
        lost = self.lost_votes.get(event.topic.chain)
        if lost is not None and isinstance(event.message, ConsensusBatch):
            votes = tuple(vote for vote in event.message.votes if vote.kind != lost)
            event = replace(event, message=replace(event.message, votes=votes))
        super().gossip(source, event, targets, extra_ms)
