"""Gives the chains of a network's node their policies."""

from __future__ import annotations

from collections.abc import Mapping

from node.core.chains.beacon.chain import BeaconChain
from node.core.chains.shard.chain import ShardChain
from node.core.context import Context
from node.core.effects import Control
from node.core.production.interface import Production
from node.core.production.network.beacon import NetworkBeacon
from node.core.production.network.shard import NetworkShard


class NetworkProduction(Production):
    """The production of a node that shares its chains with other validators, or only observes them."""

    is_sole_producer = False
    is_on_demand = False
    keeps_block_time = True
    holds_messages = False

    def __init__(self, context: Context, shards: Mapping[int, ShardChain]) -> None:
        self._context = context
        self._beacon = NetworkBeacon(context)

    @property
    def beacon(self) -> NetworkBeacon:
        return self._beacon

    def create_shard_policy(self, shard: int) -> NetworkShard:
        return NetworkShard(self._context)

    def handle(self, control: Control, beacon: BeaconChain) -> None:
        raise AssertionError(f"a network has no controls, but got {control}")
