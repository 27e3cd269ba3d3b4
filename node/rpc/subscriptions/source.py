"""A shard as subscriptions and filters read it: here if the node answers for it, otherwise at the peer that answers clients' calls.

So a client that is told of a block finds it, and nothing changes for it when the node takes the shard up or gives it up.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import TypeVar

from node.backend.interface import NetworkBackend, ShardBackend
from node.backend.values import PooledTransaction
from node.executors.requests.base import ClientRequest, Request, Result
from node.executors.requests.reads import Header, Receipt
from node.rpc.errors import BUSY, RpcError, Unhosted
from node.rpc.remote_shards import RemoteShards, fetch_pooled, request_remote
from primitives.errors import InvalidQuery, QueryReason
from primitives.headers import ShardHeader
from shard.views import ReceiptView

T = TypeVar("T")


class ShardSource:
    """One shard of the network."""

    def __init__(self, backend: NetworkBackend, number: int, peers: RemoteShards | None) -> None:
        self._backend, self.number, self._peers = backend, number, peers
        self.is_permanent = backend.always_hosts(number)
        """Whether the node runs the shard as long as it lives, but while it joins from a snapshot."""

    @property
    def _local(self) -> ShardBackend | None:
        return self._backend.shard(self.number) if self._backend.serves(self.number) else None

    @property
    def is_here(self) -> bool:
        """Whether this node answers for the shard."""
        return self._local is not None

    @property
    def known_height(self) -> int:
        """Height of the newest block that this node knows of without asking."""
        local = self._local
        return self._backend.beacon_head().crosslinks[self.number].block.number if local is None else local.heads().latest.number

    async def latest(self) -> int:
        """Height of `latest`, as calls of clients find it; raises as `ask`."""
        local = self._local
        if local is not None:
            return local.heads().latest.number
        header = await self.request(Header("latest"))
        if header is None:
            raise RpcError(BUSY, f"busy: the peer that was asked for shard {self.number} has no block of it yet, try again")
        return ShardHeader.decode(header).number

    async def request(self, request: ClientRequest[Result]) -> Result:
        """The shard's answer.

        Raises:
            InvalidQuery: the shard refuses the question.
            Unavailable, Interrupted: this node's executor has no answer now.
            RpcError: nobody else has.
        """
        return await self._request(request, lambda shard: shard.request(request))

    async def receipt(self, hash: bytes) -> ReceiptView | None:
        """As `ShardBackend.receipt`; raises as `ask`."""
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
                    return await request_remote(self._peers, self.number, request)
                except Unhosted:
                    raise error from None
        return await self._remote_or_local(lambda peers: request_remote(peers, self.number, request), local)

    async def pooled(self, age_ms: int) -> tuple[PooledTransaction, ...]:
        """Transactions that a peer's pool took within the last `age_ms`; none where this node alone runs the shard. Raises as `ask`."""

        async def nothing(shard: ShardBackend) -> tuple[PooledTransaction, ...]:
            return ()  # its own pool tells by itself

        return await self._remote_or_local(lambda peers: fetch_pooled(peers, self.number, age_ms), nothing)

    async def _remote_or_local(self, request: Callable[[RemoteShards], Awaitable[T]], local: Callable[[ShardBackend], Awaitable[T]]) -> T:
        try:
            if self._peers is None:
                raise Unhosted(f"shard {self.number} is not hosted by this node: ask a node that hosts it")
            return await request(self._peers)
        except Unhosted:
            shard = self._backend.shard(self.number)
            if shard is None:
                raise
            return await local(shard)
