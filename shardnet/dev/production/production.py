"""Gives the chains of `shardnet dev` their policies, and applies its own controls to them."""

from __future__ import annotations

from collections.abc import Mapping

from node.core.chains.shard_chain import ShardChain
from node.core.context import Context
from node.core.production.developer.beacon import DeveloperBeacon
from node.core.production.developer.production import DeveloperProduction
from node.core.production.developer.settings import MiningSettings
from shardnet.dev.production.pacing import DevPacing
from shardnet.dev.production.shard import DevShard


class DevProduction(DeveloperProduction):
    """The production of `shardnet dev`."""

    is_on_demand = True

    def __init__(self, settings: MiningSettings, context: Context, shards: Mapping[int, ShardChain]) -> None:
        super().__init__(settings, context, shards, DeveloperBeacon(settings, DevPacing(context, settings, is_beacon=True)))

    def _new_shard_policy(self, shard: int) -> DevShard:
        return DevShard(self._context, shard, self.settings, DevPacing(self._context, self.settings, is_beacon=False))
