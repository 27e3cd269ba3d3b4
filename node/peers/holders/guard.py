"""Tells clients to retry, instead of calling blocks pruned, while a peer that holds those blocks is away."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from node.peers.forwarding.lagging import is_incomplete
from node.peers.holders.register import Register
from node.rpc.errors import METHOD_NOT_FOUND, HolderAway, RpcError, Unhosted
from node.rpc.forwarding.heights import oldest_height
from node.rpc.remote_shards import RemoteShards


@dataclass(frozen=True, slots=True)
class HistoryGuard:
    """A `RemoteShards` that returns `HolderAway` for calls that only an absent peer could serve."""

    remote: RemoteShards
    register: Register
    epoch_length: int

    @property
    def has_slow_links(self) -> bool:
        return self.remote.has_slow_links

    async def call(self, shard: int, name: str, calls: Sequence[Sequence[object]], *, is_pruned_here: bool = False) -> list[object]:
        try:
            outcomes = await self.remote.call(shard, name, calls, is_pruned_here=is_pruned_here)
        except Unhosted as error:
            if is_pruned_here and all(self._is_awaited(shard, name, arguments, exists=True) for arguments in calls):
                return [HolderAway(error) for _ in calls]
            raise
        for place, outcome in enumerate(outcomes):
            # This includes a search whose end the holder has not reached yet, because it is catching up after its restart.
            if not isinstance(outcome, RpcError) or not is_incomplete(outcome) or outcome.code == METHOD_NOT_FOUND:
                continue
            # A peer's error has data if that peer cannot tell a pruned item from one that never existed.
            if self._is_awaited(shard, name, calls[place], exists=is_pruned_here or outcome.data is None):
                outcomes[place] = HolderAway(outcome)
        return outcomes

    def _is_awaited(self, chain: int, name: str, arguments: Sequence[object], *, exists: bool) -> bool:
        """Return whether an absent peer has the data for a call. `exists` says that the data is known to exist, unlike an unknown hash."""
        height = oldest_height(name, arguments, self.epoch_length)
        if height is None:
            # Only a peer with the whole history certainly has it.
            return exists and self.register.is_awaited(chain, 0)
        return self.register.is_awaited(chain, height)
