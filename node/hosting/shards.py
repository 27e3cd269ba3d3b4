"""Decides which shards a node hosts, and computes all shards' genesis (docs/reference/protocol/beacon.md#sync-and-restart)."""

from __future__ import annotations

from collections.abc import Collection, Mapping

from consensus.beacon.genesis import ShardGenesis
from primitives.errors import InvalidConfig
from primitives.genesis import Genesis
from primitives.parameters import Committees
from shard.database import MemoryDatabase
from shard.engines import DEFAULT_ENGINE, make_engine
from shard.executor.executor import ShardExecutor
from shard.executor.store.schema import StateReader
from shard.results import HeadInfo
from shard.views import small


def hosted_shards(genesis: Genesis, listed: Collection[int] | None, *, has_validators: bool) -> tuple[int, ...]:
    """Return the shards that a node hosts permanently. `listed` is its `shards` setting. Raise InvalidConfig if it names an unknown shard.

    An observer hosts the listed shards, or all shards if `listed` is None. A validator node normally hosts all shards.
    The exception is a network with sampled or wide committees and no developer controls: there it hosts only the listed shards.
    """
    count = genesis.parameters.shard_count
    for shard in listed or ():
        if not 0 <= shard < count:
            raise InvalidConfig("shards", f"there is no shard {shard}: list only shards from 0 to {count - 1}")
    parameters = genesis.parameters
    if has_validators and parameters.committees is not Committees.EVERYONE and not parameters.developer_controls:
        return tuple(sorted(set(listed or ())))
    if listed is None or has_validators:
        return tuple(range(count))
    return tuple(sorted(set(listed)))


def genesis_of_shards(genesis: Genesis, heads: Mapping[int, HeadInfo]) -> list[ShardGenesis]:
    """Return each shard's genesis header and coin supply. Take them from the shard's entry in `heads`, or compute them if it has none."""
    return [_of_head(heads.get(shard) or _make_head(genesis, shard)) for shard in range(genesis.parameters.shard_count)]


def _of_head(head: HeadInfo) -> ShardGenesis:
    return ShardGenesis(head.genesis_header, small(head.genesis_supply))


def _make_head(genesis: Genesis, shard: int) -> HeadInfo:
    database = MemoryDatabase()
    engine = make_engine(DEFAULT_ENGINE, genesis.parameters, shard, StateReader(database))
    return ShardExecutor(database, genesis, shard, engine, lambda: 0.0).head()
