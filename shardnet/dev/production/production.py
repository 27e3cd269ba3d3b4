"""Gives the chains of `shardnet dev` their policies, and applies its own controls to them."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import assert_never

from msgspec import structs

from consensus.simplex import events as simplex
from node.core.building.builder import Builder
from node.core.chains.beacon.chain import BeaconChain
from node.core.chains.shard.chain import ShardChain
from node.core.chains.shard.observed_load import block_labels
from node.core.context import Context
from node.core.effects import Control, Observe
from node.core.production.developer.production import DeveloperProduction
from node.core.production.developer.settings import MiningSettings
from primitives.types import Address, View
from shard.results import Edited
from shard.views import small
from shardnet.dev.production.beacon import DevBeacon
from shardnet.dev.production.events import AccountsEdited, BlocksMined, BlocksSkipped, DevControl, HoldMessages, RequestCrosslinks
from shardnet.dev.production.release import Hold
from shardnet.dev.production.shard import DevShard


class DevProduction(DeveloperProduction):
    """The production of `shardnet dev`."""

    is_on_demand = True

    def __init__(self, settings: MiningSettings, context: Context, shards: Mapping[int, ShardChain]) -> None:
        self._dev_beacon = DevBeacon(context, settings, shards)
        self._hold = Hold(context)
        super().__init__(settings, context, shards, self._dev_beacon)

    @property
    def holds_messages(self) -> bool:
        return self._hold.is_on

    def _new_shard_policy(self, shard: int) -> DevShard:
        return DevShard(self._context, shard, self.settings, self._dev_beacon.deferral, self._hold)

    def handle(self, control: Control, beacon: BeaconChain) -> None:
        if not isinstance(control, DevControl):
            super().handle(control, beacon)
            return
        match control:
            case HoldMessages():
                self._hold.apply(control)
                self._wake_shards()
            case RequestCrosslinks():
                self._dev_beacon.request_crosslinks()
                beacon.post(simplex.ChainChanged())
            case AccountsEdited(shard, edited):
                self._on_edited(self._chains[shard], edited)
            case BlocksMined():
                self._on_mined(self._chains[control.shard], control)
                beacon.post(simplex.ChainChanged())
            case BlocksSkipped(shard, head):
                self._chains[shard].restart_at(head)  # `Sequencer` certifies it.
            case _:
                assert_never(control)

    def _on_mined(self, chain: ShardChain, run: BlocksMined) -> None:
        """Move a shard to the end of a run of empty blocks, which `Sequencer` then certifies. Report each block as usual."""
        for result in run.blocks:
            self._context.observe("block_final", **block_labels(chain.number, result))
        self._context.emit(Observe("simplex_views_total", {"outcome": "finalized", "chain": str(chain.number)}, len(run.blocks) - 1))
        chain.run_built(View(run.view), run.blocks[-1])

    def _on_edited(self, chain: ShardChain, edited: Edited) -> None:
        """Update a shard's head and transaction pool after the developer has edited its state."""
        head = chain.tree.head
        # A new `outcome` object invalidates the cached account data.
        head.outcome = replace(head.executed, result=structs.replace(head.executed.result, next_base_fee=edited.next_base_fee))
        if len(chain.pool):
            for address, (nonce, balance) in edited.accounts.items():
                chain.pool.update(Address(address), nonce, small(balance), self._context.now.monotonic_ms)
            chain.post(simplex.ChainChanged())

    def _abandon_block(self, builder: Builder) -> None:
        # `Sequencer` has no timeout, and would wait for ever for a block that it has requested.
        if builder.pending_block is None or not builder.pending_block.is_due:
            builder.close()
