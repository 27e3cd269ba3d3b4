"""Gives the chains of `shardnet dev` their policies, and applies its own controls to them."""

from __future__ import annotations

from node.core.production.developer.beacon import DeveloperBeacon
from node.core.production.developer.production import DeveloperProduction
from node.core.production.developer.shard import DeveloperShard
from shardnet.dev.production.pacing import DevPacing
from shardnet.dev.production.shard import DevShard


class DevProduction(DeveloperProduction):
    """The production of `shardnet dev`."""

    def _create_beacon_policy(self) -> DeveloperBeacon:
        return DeveloperBeacon(DevPacing(self._context))

    def _create_shard_policy(self, shard: int) -> DeveloperShard:
        return DevShard(self._context, shard, self.settings, DevPacing(self._context), self._chains)
