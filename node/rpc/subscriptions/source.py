"""Reads a shard's data for subscriptions and filters. If this node does not serve the shard, the data comes from a peer.

The shard's forwarded JSON-RPC calls go to the same peer, so a client can always fetch a block that it was notified of.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from typing import TypeVar

from node.backend.interface import NetworkBackend, ShardBackend
from node.backend.values import PooledTransaction
from node.executors.requests.base import ClientRequest, Request, Result
from node.executors.requests.reads import Header, Receipt, StoredHeights
from node.rpc.errors import BUSY, PRUNED, RpcError, Unhosted
from node.rpc.remote_shards import RemoteShards, fetch_pooled, request_remote
from primitives.errors import InvalidQuery, QueryReason
from primitives.headers import ShardHeader
from shard.views import ReceiptView

T = TypeVar("T")


class ShardSource:
    """Reads one shard's blocks and pool, locally or from a peer."""

    def __init__(self, backend: NetworkBackend, number: int, peers: RemoteShards | None) -> None:
        self._backend = backend
        self.number = number
        self._peers = peers
        self.is_permanent = backend.always_hosts(number)
        """True if this node hosts the shard permanently. False if hosting it depends on being on the shard's committee."""

    @property
    def _local(self) -> ShardBackend | None:
        return self._backend.shard(self.number) if self._backend.serves(self.number) else None

    @property
    def is_here(self) -> bool:
        """True if this node serves the shard's calls itself."""
        return self._local is not None

    @property
    def known_height(self) -> int:
        """Height of the newest block that this node knows of without contacting a peer."""
        local = self._local
        return self._backend.beacon_head().crosslinks[self.number].block.number if local is None else local.heads().latest.number

    async def latest(self) -> int:
        """Return the height that the tag `latest` resolves to for clients. Raise `RpcError` if no node can serve the shard."""
        local = self._local
        if local is not None:
            return local.heads().latest.number
        header = await self.request(Header("latest"))
        if header is None:
            raise RpcError(BUSY, f"busy: the peer that hosts shard {self.number} has no blocks for that shard yet, try again")
        return ShardHeader.decode(header).number

    async def heights(self, first: int, count: int) -> Sequence[int]:
        """Return up to `count` heights from `first` to `latest`. Leave out those that `shardnet dev` has skipped."""
        latest = await self.latest()
        if self._backend.genesis.parameters.rules.allows_skipped_blocks:
            return [height for height in await self.request(StoredHeights(first, count)) if height <= latest]
        return range(first, min(latest + 1, first + count))

    async def request(self, request: ClientRequest[Result]) -> Result:
        """Run a request on the shard's executor, locally or at a peer.

        Raise `InvalidQuery` if it is rejected, `Unavailable` or `Interrupted` if the local executor fails, `RpcError` if no peer responds.
        """
        return await self._request(request, lambda shard: shard.request(request))

    async def receipt(self, hash: bytes) -> ReceiptView | None:
        """Return a transaction's receipt, locally or from a peer, or None if it is unknown. Errors are as in `ShardSource.request`."""
        return await self._request(Receipt(hash), lambda shard: shard.receipt(hash))

    async def _request(self, request: Request[Result], local: Callable[[ShardBackend], Awaitable[Result]]) -> Result:
        shard = self._local
        if shard is not None:
            try:
                return await local(shard)
            except InvalidQuery as error:
                if error.reason is not QueryReason.HISTORY_BEGINS or self._peers is None:
                    raise
                try:
                    return await request_remote(self._peers, self.number, request, is_pruned_here=True)
                except RpcError as refusal:
                    if isinstance(refusal, Unhosted) or refusal.code == PRUNED:
                        raise error from None
                    raise
        return await self._remote_or_local(lambda peers: request_remote(peers, self.number, request), local)

    async def pooled(self, age_ms: int) -> tuple[PooledTransaction, ...]:
        """Fetch the transactions that entered a peer's pool in the last `age_ms`. If no peer responds, a local shard returns ()."""

        async def nothing(shard: ShardBackend) -> tuple[PooledTransaction, ...]:
            return ()  # the local pool reports its transactions itself

        return await self._remote_or_local(lambda peers: fetch_pooled(peers, self.number, age_ms), nothing)

    async def _remote_or_local(self, request: Callable[[RemoteShards], Awaitable[T]], local: Callable[[ShardBackend], Awaitable[T]]) -> T:
        try:
            if self._peers is None:
                raise Unhosted(f"shard {self.number} is not hosted by this node: use a node that hosts it")
            return await request(self._peers)
        except Unhosted:
            shard = self._backend.shard(self.number)
            if shard is None:
                raise
            return await local(shard)
