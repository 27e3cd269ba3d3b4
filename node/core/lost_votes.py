"""Notices that a node's store has lost votes, and tells `VoteRecovery` how far the chains have caught up since."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from node.core.chains.beacon.chain import BeaconChain
from node.core.chains.chain import Chain
from node.core.chains.shard.chain import ShardChain
from node.core.context import Context, KeyUse
from node.core.records import CAREFUL_PREFIX
from node.core.sync.older_store import is_store_older
from node.core.sync.vote_recovery import ChainProgress
from primitives.headers import ShardHeader
from shard.results import HeadInfo

WITNESSES_MIN = 2
"""Number of configured peers that must report before a node believes that a chain has stopped growing. One peer may be stale, or lie."""


class LostVotes:
    """Stops and resumes the voting on all chains after a loss (docs/reference/protocol/beacon.md#lost-votes)."""

    def __init__(
        self, context: Context, beacon: BeaconChain, shards: Mapping[int, ShardChain], *, is_sole_producer: Callable[[], bool]
    ) -> None:
        self._is_sole_producer = is_sole_producer
        self._context = context
        self._beacon = beacon
        self._shards = shards
        self._since_wall_ms = context.now.wall_ms
        """A time by which all lost votes had been cast."""

    @property
    def _chains(self) -> dict[int, Chain[Any]]:
        return {**self._shards, self._beacon.number: self._beacon}

    def check_shard(self, shard: int, head: HeadInfo) -> None:
        """Stop voting if the newest block in a shard's database proves that the node's store is older."""
        if self._is_sole_producer() or head.result.header == head.genesis_header:
            return
        if is_store_older(self._context.read, self._beacon.final_state, shard, ShardHeader.decode(head.result.header)):
            self.on_loss()

    def on_loss(self) -> None:
        """Stop voting until peers have shown that it is safe. The sole producer has nothing to wait for."""
        if self._is_sole_producer():
            return
        self._since_wall_ms = self._context.now.wall_ms
        self._context.vote_recovery.on_loss(self._context.scan(CAREFUL_PREFIX))
        for chain in self._chains.values():
            chain.engine.abstain()

    def on_keys_checked(self, *, are_in_use: bool) -> None:
        """Start voting, unless another node votes with the same keys. Its votes count as lost ones, also after a restart."""
        self._context.keys = KeyUse.IN_USE if are_in_use else KeyUse.FREE
        if are_in_use:
            self.on_loss()
            return
        for chain in self._chains.values():
            chain.restart_engine()

    def advance(self) -> None:
        """Restart the consensus engine of each chain on which voting has become safe."""
        context = self._context
        recovery = context.vote_recovery
        if not recovery.is_active or context.is_withheld:
            return
        state = self._beacon.final_state
        if not state.height and context.trusted is not None and context.trusted.height:
            return  # The trusted root proves that the network is not new, however long its blocks or checkpoint take.
        if not recovery.has_bound and any(shard.validation.lacks_head_reference for shard in self._shards.values()):
            return  # The beacon chain had more blocks than this node has. A vote could replace them.
        chains = self._chains
        progress = [self._progress(shard, shard.tree.head.executed.result.timestamp) for shard in self._shards.values()]
        for number in recovery.update([*progress, self._progress(self._beacon, state.timestamp)], state, context.now.monotonic_ms):
            chains[number].restart_engine()

    def _progress(self, chain: Chain[Any], timestamp: int) -> ChainProgress:
        context = self._context
        head = chain.tree.head.info
        lacks_certificate = (head.epoch, head.view) >= (chain.instance.epoch, chain.engine.view)
        is_behind = chain.is_behind or (chain is not self._beacon and (lacks_certificate or head.height < chain.position().proven))
        has_grown = 1000 * timestamp > self._since_wall_ms + context.parameters.clock_drift_max_ms
        is_confirmed = has_grown or (bool(context.expected_peers) and context.is_assembled)
        expected = context.expected_peers or ()
        reports = sum(context.fetcher.height_of(peer, self._beacon.number) is not None for peer in expected)
        has_witnesses = reports >= min(WITNESSES_MIN, len(expected))
        return ChainProgress(chain.instance, chain.engine.view, head.height, is_behind, is_confirmed, has_witnesses)
