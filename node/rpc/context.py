"""The context that every JSON-RPC handler receives, and the declaration of methods."""

from __future__ import annotations

from collections.abc import Callable, Coroutine, Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from typing import Any

from node.backend.call_gate import CallGate
from node.backend.interface import NetworkBackend, RpcObserver, ShardBackend
from node.rpc.errors import BUSY, SERVER, RpcError
from node.rpc.faucet import Faucet
from node.rpc.limits import CLIENT_EXECUTIONS_MAX, EXECUTIONS_QUEUED_MAX
from node.rpc.rate_limits import ClientUsage
from node.rpc.remote_shards import RemoteShards
from node.rpc.subscriptions.hub import SubscriptionHub
from node.rpc.subscriptions.session import Notifier

CLIENT_USAGE: ContextVar[ClientUsage | None] = ContextVar("asker", default=None)
"""Resource usage of the client whose request is being handled. None for local clients and for peers."""
Handler = Callable[["Context", list[object]], Coroutine[Any, Any, object]]
"""A method's handler. It takes the arguments, padded with None to the maximum count, and may raise `RpcError`."""

ManyHandler = Callable[["Context", list[list[object]]], Coroutine[Any, Any, list[object]]]
"""A handler for several calls at once. It returns each call's result or exception, in order."""


@dataclass(frozen=True, slots=True)
class Method:
    """A JSON-RPC method: its handler and its numbers of required and optional arguments."""

    handler: Handler
    required: int = 0
    optional: int = 0
    many: ManyHandler | None = None
    """Optional handler for consecutive calls of this method in a batch, where that is faster than one call at a time."""
    joins: Callable[[Context], bool] = lambda context: True
    """Returns whether the `many` handler is faster right now. If not, each call runs alone, with its own timeout check and error."""
    is_control: bool = False
    """True for a developer control such as dev_revert. Controls run in turn and skip the gate with which they pause ordinary calls."""


@dataclass(slots=True)
class ShardCache:
    """Per-shard state that the server keeps between calls."""

    executions: int = 0
    """Number of simulated calls that are running or queued."""
    tip: tuple[bytes, int] | None = None
    """Cached tip suggestion: the hash of the head it was computed at, and the tip in wei per gas."""
    starting_block: int | None = None
    """Height of the head at the first eth_syncing call."""


@dataclass(frozen=True, slots=True)
class Context:
    """Everything a handler needs to serve one endpoint: a shard or the beacon chain."""

    backend: NetworkBackend
    observe: RpcObserver
    version: str
    chain: int
    """Number of the chain that this endpoint serves."""
    cache: ShardCache
    faucet: Faucet
    hub: SubscriptionHub
    """The node's subscriptions and filters, shared by all endpoints."""
    call_gate: CallGate
    """Pauses ordinary calls on all endpoints while a developer control, such as dev_revert, changes the chains."""
    remote: RemoteShards | None = None
    """Access to peers that host other shards. None if calls must not be forwarded."""
    notifier: Notifier | None = None
    """Creates subscriptions on the caller's WebSocket connection. None over HTTP."""
    nonce_base: int = 0
    """Offset added to the nonce of a delivered message when it is shown as a transaction. It is 0 on shards; only rollups set it."""

    @property
    def chain_id(self) -> int:
        """The chain id of this endpoint's chain."""
        return self.backend.genesis.parameters.chain_id(self.chain)

    def shard(self) -> ShardBackend:
        """Return the backend of this endpoint's shard. Raise `RpcError` if this node does not host it."""
        shard = self.backend.shard(self.chain)
        if shard is None:
            raise RpcError(SERVER, f"shard {self.chain} is not hosted by this node: ask a node that hosts it")
        return shard

    def hosted(self) -> Sequence[tuple[int, ShardBackend | None]]:
        """Return every shard's number with its backend, or with None if this node does not host it."""
        return [(s, self.backend.shard(s)) for s in range(self.backend.genesis.parameters.shard_count)]

    @contextmanager
    def execution(self) -> Iterator[None]:
        """Hold a slot in the shard's queue of simulated calls. Raise `RpcError` if the queue is full or the client is at its limit."""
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
