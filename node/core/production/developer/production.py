"""Gives the chains of a development node their policies, and applies the developer's controls to them."""

from __future__ import annotations

from collections.abc import Mapping

from node.core.chains.shard_chain import ShardChain
from node.core.context import Context
from node.core.production.developer.beacon import DeveloperBeacon
from node.core.production.developer.pacing import DeveloperPacing
from node.core.production.developer.shard import DeveloperShard
from node.core.production.interface import Production


class DeveloperProduction(Production):
    """The production of a node that runs every validator of a network with developer controls."""

    def __init__(self, context: Context, shards: Mapping[int, ShardChain]) -> None:
        self._context = context
        self._chains = shards
        self._beacon = self._create_beacon_policy()

    @property
    def beacon(self) -> DeveloperBeacon:
        return self._beacon

    def _create_beacon_policy(self) -> DeveloperBeacon:
        return DeveloperBeacon(DeveloperPacing(self._context))

    def create_shard_policy(self, shard: int) -> DeveloperShard:
        return DeveloperShard(self._context, shard, DeveloperPacing(self._context))
