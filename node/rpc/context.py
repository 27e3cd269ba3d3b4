"""Defines `Context`, which every JSON-RPC handler receives, and `Method`, which the dispatcher calls."""

from __future__ import annotations

from collections.abc import Callable, Coroutine, Iterator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import Any

from node.backend.call_gate import CallGate
from node.backend.interface import NetworkBackend, RpcObserver, ShardBackend
from node.executors.requests.base import ClientRequest, Result
from node.rpc.errors import BUSY, SERVER, RpcError
from node.rpc.faucet import Faucet
from node.rpc.forwarding.shown import Shown
from node.rpc.limits import CLIENT_EXECUTIONS_MAX, EXECUTIONS_QUEUED_MAX
from node.rpc.public_accounts import PublicAccounts
from node.rpc.rate_limits import ClientUsage
from node.rpc.remote_shards import RemoteShards
from node.rpc.render import DeliveryFormat
from node.rpc.subscriptions.hub import SubscriptionHub
from node.rpc.subscriptions.session import Notifier
from primitives.forks import ChainConfig

CLIENT_USAGE: ContextVar[ClientUsage | None] = ContextVar("asker", default=None)
"""Resource usage of the client whose request is being handled. None for local clients and for peers."""
USER_AGENT: ContextVar[bytes] = ContextVar("user_agent", default=b"")
"""The User-Agent header of the current HTTP request or WebSocket handshake. Empty for peers."""
IS_FROM_WEBSITE = ContextVar("is_from_website", default=False)
"""True if a web page sent the request, unless that page is served from this machine or is the one that `allow_origin` names."""
Handler = Callable[["Context", list[object]], Coroutine[Any, Any, object]]
"""A function that serves a JSON-RPC method and may raise `RpcError`. Omitted optional arguments are passed to it as None."""

ManyHandler = Callable[["Context", list[list[object]]], Coroutine[Any, Any, list[object]]]
"""A function that serves several calls of one JSON-RPC method at once. It returns each call's result or exception, in order."""


@dataclass(frozen=True, slots=True)
class Method:
    """A JSON-RPC method: its handler and its numbers of required and optional arguments."""

    handler: Handler
    required: int = 0
    optional: int = 0
    many: ManyHandler | None = None
    """Optional handler that serves consecutive calls of this method in a JSON-RPC batch together, which is faster than one by one."""
    joins: Callable[[Context], bool] = lambda context: True
    """Returns whether batched calls of this method may run together, through the `many` handler. If not, they run one by one."""
    is_control: bool = False
    """True for a developer control such as dev_revert. Controls run one at a time, and ordinary calls are paused while one runs."""
    reads_history: bool = True
    """True if a null result may mean that the data is in pruned blocks. The call is then repeated at peers with a longer history."""


@dataclass(slots=True)
class ShardCache:
    """Per-shard data that the JSON-RPC server keeps between requests."""

    executions: int = 0
    """Number of expensive calls, such as eth_call and traces, that are running or queued on this shard."""
    starting_block: int | None = None
    """The shard's block height when eth_syncing was first called. That method reports it as `startingBlock`."""
    shown: Shown | None = None
    """The record of what clients have been shown of the shard, if peers may serve its calls."""


@dataclass(frozen=True, slots=True)
class Context:
    """Everything a handler needs to serve one endpoint: a shard or the beacon chain."""

    backend: NetworkBackend
    observe: RpcObserver
    version: str
    chain: int
    """Number of the chain that this endpoint serves, which is a shard or the beacon chain."""
    cache: ShardCache
    faucet: Faucet
    public_accounts: PublicAccounts
    hub: SubscriptionHub
    """The node's subscriptions and filters, shared by all endpoints."""
    call_gate: CallGate
    """Pauses ordinary calls on all endpoints while a developer control, such as dev_revert, changes the chains."""
    remote: RemoteShards | None = None
    """Access to peers that host other shards. None if calls must not be forwarded."""
    notifier: Notifier | None = None
    """Creates subscriptions on the caller's WebSocket connection. None over HTTP."""
    nonce_base: int = 0
    """Offset added to the `nonce` that clients see for a delivered cross-shard message. Only a rollup's server sets it."""
    has_short_nonces: bool = False
    """True if the setting `delivery_nonces` is `short`."""
    is_dev: bool = False
    """True in `shardnet dev`."""
    is_anvil: bool = False
    """True for a development chain that was started in place of anvil."""
    methods: Mapping[str, Method] = field(default_factory=dict)
    """The endpoint's methods, for a handler that is composed of others. The dispatcher sets them."""

    @property
    def chain_id(self) -> int:
        return self.backend.genesis.parameters.chain_id(self.chain)

    @property
    def chain_config(self) -> ChainConfig:
        """The chain id and the fork schedule of this endpoint's chain."""
        return self.backend.genesis.parameters.chain_config(self.chain)

    @property
    def deliveries(self) -> DeliveryFormat:
        return DeliveryFormat(self.backend.genesis.parameters, self.nonce_base, self.has_short_nonces)

    def shard(self) -> ShardBackend:
        """Return the backend of this endpoint's shard. Raise `RpcError` if this node does not host it, or on the beacon endpoint."""
        shard = self.backend.shard(self.chain)
        if shard is None:
            if self.chain == self.backend.genesis.parameters.beacon:
                raise RpcError(SERVER, "this method is not available on the beacon chain: call it at /shard/N")
            raise RpcError(SERVER, f"shard {self.chain} is not hosted by this node: use a node that hosts it")
        return shard

    def hosted(self) -> Sequence[tuple[int, ShardBackend | None]]:
        """Return every shard's number with its backend, or with None if this node does not host it or is still joining it."""
        return [(s, self.backend.shard(s)) for s in range(self.backend.genesis.parameters.shard_count)]

    async def execute(self, request: ClientRequest[Result]) -> Result:
        """Run an expensive request on this endpoint's shard and return its result. Raise `RpcError` if too many are already in progress."""
        with self.execution():
            return await self.shard().request(request)

    @contextmanager
    def execution(self) -> Iterator[None]:
        """Hold a slot for an expensive call, such as eth_call, during the block. Raise `RpcError` if the shard or client has none free."""
        usage = CLIENT_USAGE.get()
        if usage is not None and usage.executions >= CLIENT_EXECUTIONS_MAX:
            self.observe.limit_hit("client_executions_max")
            raise RpcError(BUSY, f"busy: {CLIENT_EXECUTIONS_MAX} calls from this client are running, try again")
        if self.cache.executions >= EXECUTIONS_QUEUED_MAX:
            self.observe.limit_hit("executions_queued_max")
            raise RpcError(BUSY, f"busy: {EXECUTIONS_QUEUED_MAX} calls are queued on this shard, try again")
        counted: tuple[ShardCache | ClientUsage, ...] = (self.cache,) if usage is None else (self.cache, usage)
        for each in counted:
            each.executions += 1
        try:
            yield
        finally:
            for each in counted:
                each.executions -= 1
