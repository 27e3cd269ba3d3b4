"""Decides when a shard that has come with a committee seat is complete enough to answer from."""

from __future__ import annotations

from node.core.chains.shard.chain import ShardChain
from node.core.core import Core
from node.core.sync.ranges import is_far


class JoinedShards:
    """The followed shards that have caught up. A new database shows the state of genesis until then."""

    def __init__(self, core: Core, kept: frozenset[int]) -> None:
        """`kept` lists the shards that the node hosts permanently. They always answer, and the node is not ready while they lag."""
        self._core = core
        self._kept = kept
        self._joined: dict[int, ShardChain] = {}
        """The chains that have joined. A shard that is followed anew has another chain object."""

    def update(self) -> None:
        """Check each followed shard. It must reach its crosslink once, and may then lag by a few blocks."""
        self._joined = {shard: chain for shard, chain in self._core.shards.items() if shard not in self._kept and self._is_current(chain)}

    def _is_current(self, chain: ShardChain) -> bool:
        height = chain.tree.head.info.height
        crosslinked = self._core.beacon.final_state.shards[chain.number].height
        if self._joined.get(chain.number) is chain:
            return not is_far(crosslinked, height)
        return height >= crosslinked and not chain.is_behind

    def has(self, shard: int) -> bool:
        return shard in self._kept or shard in self._joined
