"""Gives the chains of a development node their policies, and applies the developer's controls to them."""

from __future__ import annotations

from collections.abc import Mapping
from typing import assert_never

from consensus.simplex import events as simplex
from consensus.simplex.pacing import Rhythm
from node.core.building.builder import Builder
from node.core.chains.beacon.chain import BeaconChain
from node.core.chains.shard.chain import ShardChain
from node.core.context import Context
from node.core.effects import Control
from node.core.production.developer.beacon import DeveloperBeacon
from node.core.production.developer.events import AwaitWork, DeveloperControl, DropTransaction, Mine, SetMining, SetSpacing, SetTimestamp
from node.core.production.developer.pacing import DeveloperPacing
from node.core.production.developer.settings import MiningSettings
from node.core.production.developer.shard import DeveloperShard
from node.core.production.interface import Production
from node.core.receipts.release import Release
from shard.pool import DropReason


class DeveloperProduction(Production):
    """The production of the node that runs the genesis validators of a network with developer controls."""

    is_on_demand = False

    def __init__(
        self, settings: MiningSettings, context: Context, shards: Mapping[int, ShardChain], beacon: DeveloperBeacon | None = None
    ) -> None:
        """Create the policies. A subclass passes its own policy for the `beacon` chain."""
        self.settings = settings
        self._context = context
        self._chains = shards
        self._beacon = beacon or DeveloperBeacon(settings, DeveloperPacing(context, settings, is_beacon=True))
        self.shards: dict[int, DeveloperShard] = {}
        """The policy of each hosted shard."""

    @property
    def is_sole_producer(self) -> bool:
        return self._context.runs_all_validators

    @property
    def keeps_block_time(self) -> bool:
        return not self.is_on_demand and (self.settings.mining.pace is Rhythm.BLOCK_TIME or not self.is_sole_producer)

    @property
    def holds_messages(self) -> bool:
        return False

    @property
    def beacon(self) -> DeveloperBeacon:
        return self._beacon

    def create_shard_policy(self, shard: int) -> DeveloperShard:
        self.shards[shard] = self._new_shard_policy(shard)
        return self.shards[shard]

    def _new_shard_policy(self, shard: int) -> DeveloperShard:
        pacing = DeveloperPacing(self._context, self.settings, is_beacon=False)
        return DeveloperShard(self._context, shard, self.settings, pacing, Release())

    def handle(self, control: Control, beacon: BeaconChain) -> None:
        assert isinstance(control, DeveloperControl), f"this node has no control {control}"
        match control:
            case Mine():
                self._mine(control, beacon)
            case SetMining():
                self.settings.mining = control
                self._wake_shards()
                beacon.post(simplex.ChainChanged())
            case AwaitWork(shard):
                self.shards[shard].pacing.idle_on = self._chains[shard].tree.head.info.height
                self._chains[shard].post(simplex.ChainChanged())
            case DropTransaction(shard, transaction_hash):
                chain = self._chains[shard]
                if chain.pool.discard(transaction_hash, DropReason.DROPPED, self._context.now.monotonic_ms):
                    self._abandon_block(chain.builder)
            case SetTimestamp(shard, timestamp):
                self.shards[shard].times.reserve(self._context, shard, timestamp)
            case SetSpacing():
                self.settings.spacing = control
            case _:
                assert_never(control)

    def _mine(self, request: Mine, beacon: BeaconChain) -> None:
        if request.chain == beacon.number:
            self._beacon.pacing.mine(request.until)
            beacon.post(simplex.ChainChanged())
            beacon.has_more = True  # One block per turn, so that other events are handled between blocks.
        elif (chain := self._chains.get(request.chain)) is not None:
            policy = self.shards[request.chain]
            policy.times.on_mine(request, max(chain.tree.head.info.height, chain.started_height))
            policy.pacing.mine(request.until)
            chain.post(simplex.ChainChanged())

    def _abandon_block(self, builder: Builder) -> None:
        """Discard the block under construction, which may contain a dropped transaction."""
        builder.close()

    def _wake_shards(self) -> None:
        for chain in self._chains.values():
            chain.post(simplex.ChainChanged())
