"""Gives the chains of a development node their policies, and applies the developer's controls to them."""

from __future__ import annotations

from collections.abc import Mapping
from typing import assert_never

from node.core.chains.beacon_chain import BeaconChain
from node.core.chains.shard_chain import ShardChain
from node.core.context import Context
from node.core.effects import Control
from node.core.production.developer.beacon import DeveloperBeacon
from node.core.production.developer.events import DeveloperControl, SetSpacing, SetTimestamp
from node.core.production.developer.pacing import DeveloperPacing
from node.core.production.developer.settings import MiningSettings
from node.core.production.developer.shard import DeveloperShard
from node.core.production.interface import Production


class DeveloperProduction(Production):
    """The production of a node that runs every validator of a network with developer controls."""

    def __init__(self, settings: MiningSettings, context: Context, shards: Mapping[int, ShardChain]) -> None:
        self.settings = settings
        self._context = context
        self._chains = shards
        self.shards: dict[int, DeveloperShard] = {}
        """The policy of each hosted shard."""
        self._beacon = self._create_beacon_policy()

    @property
    def beacon(self) -> DeveloperBeacon:
        return self._beacon

    def _create_beacon_policy(self) -> DeveloperBeacon:
        return DeveloperBeacon(DeveloperPacing(self._context))

    def _create_shard_policy(self, shard: int) -> DeveloperShard:
        return DeveloperShard(self._context, shard, self.settings, DeveloperPacing(self._context), self._chains)

    def create_shard_policy(self, shard: int) -> DeveloperShard:
        self.shards[shard] = self._create_shard_policy(shard)
        return self.shards[shard]

    def handle(self, control: Control, beacon: BeaconChain) -> None:
        assert isinstance(control, DeveloperControl), f"this node has no control {control}"
        match control:
            case SetTimestamp(shard, timestamp):
                self.shards[shard].times.reserve(self._context, shard, timestamp)
            case SetSpacing():
                self.settings.spacing = control
            case _:
                assert_never(control)
