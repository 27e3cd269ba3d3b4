"""Reads a shard's data for subscriptions and filters. If this node does not serve the shard, the data comes from a peer.

Later forwarded calls need a peer that has the same blocks (`node.rpc.forwarding.shown`), so a client can fetch a notified block.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from typing import TypeVar

from node.backend.interface import NetworkBackend, ShardBackend
from node.backend.values import BlockRef, PooledTransaction
from node.executors.requests.base import ClientRequest, Result
from node.executors.requests.reads import BlockReceipts, Header, StoredHeights
from node.rpc.errors import BUSY, PRUNED, RpcError, Unhosted
from node.rpc.limits import REMOTE_STATUSES_MAX, SEPARATE_STATUSES_MAX
from node.rpc.remote_shards import RemoteShards, fetch_pooled, fetch_receipts, request_remote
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
    def known_head(self) -> BlockRef:
        """The newest block that this node knows of without contacting a peer."""
        local = self._local
        return self._backend.beacon_head().crosslinks[self.number].block if local is None else local.heads().latest

    @property
    def known_height(self) -> int:
        return self.known_head.number

    async def latest(self) -> int:
        """Return the height that the tag `latest` resolves to for clients. Raise `RpcError` if no node can serve the shard."""
        local = self._local
        if local is not None:
            return local.heads().latest.number
        header = await self.request(Header("latest"))
        if header is None:
            raise RpcError(BUSY, f"busy: the peer that hosts shard {self.number} has no blocks for that shard yet, try again")
        return ShardHeader.decode(header).number

    async def heights(self, first: int, count: int, last: int) -> Sequence[int]:
        """Return up to `count` heights from `first` to `last`, which must exist. Leave out those that `shardnet dev` has skipped."""
        if first < last and self._backend.genesis.parameters.rules.allows_skipped_blocks:
            return [height for height in await self.request(StoredHeights(first, count)) if height <= last]
        return range(first, min(last + 1, first + count))

    async def request(self, request: ClientRequest[Result]) -> Result:
        """Run a request on the shard's executor, locally or at a peer.

        Raise `InvalidQuery` if it is rejected, `Unavailable` or `Interrupted` if the local executor fails, `RpcError` if no peer responds.
        """
        shard = self._local
        if shard is not None:
            try:
                return await shard.request(request)
            except InvalidQuery as error:
                if error.reason is not QueryReason.HISTORY_BEGINS or self._peers is None:
                    raise
                try:
                    return await request_remote(self._peers, self.number, request, is_pruned_here=True)
                except RpcError as refusal:
                    if isinstance(refusal, Unhosted) or refusal.code == PRUNED:
                        raise error from None
                    raise
        return await self._remote_or_local(lambda peers: request_remote(peers, self.number, request), lambda here: here.request(request))

    async def statuses(self, block_hash: bytes, hashes: Sequence[bytes]) -> dict[bytes, int | None]:
        """Return the statuses of at least one of a block's transactions, None for an undone one. Errors are as in `request`."""

        async def of_local(shard: ShardBackend) -> dict[bytes, int | None]:
            if len(hashes) <= SEPARATE_STATUSES_MAX:
                return _statuses(hashes, [await shard.receipt(each) for each in hashes])
            views = {view.transaction.hash: view for view in await shard.request(BlockReceipts(block_hash)) or ()}
            return _statuses(hashes, [views.get(each) for each in hashes])

        async def of_peers(peers: RemoteShards) -> dict[bytes, int | None]:
            return _statuses(hashes, await fetch_receipts(peers, self.number, hashes[:REMOTE_STATUSES_MAX]))

        if (shard := self._local) is not None:
            try:
                return await of_local(shard)
            except InvalidQuery as error:
                if error.reason is not QueryReason.HISTORY_BEGINS:
                    raise
        return await self._remote_or_local(of_peers, of_local)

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


def _statuses(hashes: Sequence[bytes], views: Sequence[ReceiptView | None]) -> dict[bytes, int | None]:
    return {each: None if view is None else view.status for each, view in zip(hashes, views, strict=False)}
