"""The interface between `Core` and the production policies of its chains."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Protocol

from node.core.chains.beacon.chain import BeaconChain
from node.core.chains.policy import BeaconPolicy, ShardPolicy
from node.core.chains.shard.chain import ShardChain
from node.core.context import Context
from node.core.effects import Control


class Production(Protocol):
    """Gives each of a node's chains its policy, and holds what those policies share."""

    @property
    def is_sole_producer(self) -> bool:
        """True while no other node can build a block. This node is then never behind, and has nothing to sync or to wait for."""

    @property
    def is_on_demand(self) -> bool:
        """True if the chains build no idle blocks unless told to. An old head then says nothing about their health."""

    @property
    def keeps_block_time(self) -> bool:
        """True if every chain now builds a block at least once per idle block time."""

    @property
    def holds_messages(self) -> bool:
        """True while the shards deliver each other's messages only on request."""

    @property
    def beacon(self) -> BeaconPolicy: ...

    def create_shard_policy(self, shard: int) -> ShardPolicy:
        """Return the policy for a shard that the node starts to follow."""

    def handle(self, control: Control, beacon: BeaconChain) -> None:
        """Apply a control. Sending one that this production does not define is a bug."""


ProductionFactory = Callable[[Context, Mapping[int, ShardChain]], Production]
"""Creates the `Production` at each `Core.reset`. The mapping has the hosted shards, and changes with them."""
