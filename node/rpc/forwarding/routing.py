"""Forwards calls to peers: all calls for a shard that this node does not serve, and calls for blocks older than its history.

A forwarded method is an ordinary `Method`. The dispatcher still handles ids, batches and limits; only the outcome comes from a peer.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from node.rpc import history
from node.rpc.context import Context, Handler, ManyHandler, Method
from node.rpc.declarations import DECLARED, Forwarding
from node.rpc.earliest import from_earliest, with_earliest
from node.rpc.errors import SERVER, NotFound, PeerBusy, RpcError, Unhosted
from node.rpc.forwarding import sync_send
from node.rpc.forwarding.own_answers import in_step
from node.rpc.methods import peer_requests
from node.rpc.methods.registry import ALIASES, EVERYWHERE, SHARD
from node.rpc.remote_shards import SEARCH_PROOF, RemoteShards, ShortNonces
from primitives.errors import ExecutorLost, InvalidQuery, QueryReason

_NAMES = {kind: frozenset(name for name in SHARD if DECLARED[ALIASES.get(name, name)].forwarding is kind) for kind in Forwarding}
LOCAL_ONLY = SHARD.keys() - _NAMES[Forwarding.TO_HOST]
"""Methods that are never forwarded to a shard's host."""
_BEACON_HISTORY = _NAMES[Forwarding.IF_PRUNED]
_FROM_EARLIEST = frozenset({"trace_filter"})
"""Methods whose `fromBlock` defaults to `earliest`."""


def with_forwarding(methods: Mapping[str, Method]) -> dict[str, Method]:
    """Wrap a shard's methods so that they are forwarded to a peer when this node cannot serve them."""
    table = {name: method if name in LOCAL_ONLY else with_earliest(_local_or_forwarded(name, method)) for name, method in methods.items()}
    if sync_send.NAME in methods:
        table[sync_send.NAME] = sync_send.in_two_steps(methods[sync_send.NAME])
    return table | {name: from_earliest(table[name]) for name in _FROM_EARLIEST & table.keys()}


def with_beacon_history(methods: Mapping[str, Method]) -> dict[str, Method]:
    """Wrap the methods that read beacon history. A call for records that this node has pruned is forwarded to a peer."""
    wrapped = {name: _beacon_reader(name, method) if name in _BEACON_HISTORY else method for name, method in methods.items()}
    return wrapped | {"beacon_getBlock": with_earliest(wrapped["beacon_getBlock"], is_beacon=True)}


def _beacon_reader(name: str, method: Method, *, is_for_peers: bool = False) -> Method:
    async def one(context: Context, arguments: list[object]) -> object:
        outcome = await history.outcome_of(method.handler(context, arguments))
        if history.is_older_than_beacon(context, arguments, outcome):
            if is_for_peers:
                outcome = history.for_peer(outcome)
            elif context.remote is not None:
                beacon = context.backend.genesis.parameters.beacon
                outcome = await history.fetch_older(context.remote, beacon, name, trimmed(arguments), outcome)
        return history.unwrap(outcome)

    return Method(one, method.required, method.optional)


def _forwarded(name: str, method: Method) -> Method:
    async def local(context: Context, arguments: list[object]) -> object:
        """Serve a call from a shard that is still catching up, because no peer hosts it. An absent peer may have its older blocks."""
        try:
            return await method.handler(context, arguments)
        except InvalidQuery as error:
            if error.reason is not QueryReason.HISTORY_BEGINS:
                raise
            return history.unwrap(await history.fetch_older(_remote(context), context.chain, name, trimmed(arguments), error))

    async def one(context: Context, arguments: list[object]) -> object:
        try:
            outcome = (await _remote(context).call(context.chain, name, [trimmed(arguments)]))[0]
        except Unhosted:
            if context.backend.shard(context.chain) is None:
                raise
            return await local(context, arguments)
        return history.unwrap(history.for_client(outcome))

    async def many(context: Context, calls: list[list[object]]) -> list[object]:
        try:
            outcomes = await _remote(context).call(context.chain, name, [trimmed(arguments) for arguments in calls])
        except PeerBusy as error:
            return [error] * len(calls)
        except Unhosted:
            if context.backend.shard(context.chain) is None:
                raise
            return await history.one_by_one(local, context, calls)
        return [history.for_client(outcome) for outcome in outcomes]

    return Method(one, method.required, method.optional, many)


def _local_or_forwarded(name: str, method: Method) -> Method:
    """Wrap a method to run locally, or at a peer if this node does not serve the shard or lacks the history."""
    method = in_step(name, method)
    forwarded = _forwarded(name, method)

    async def one(context: Context, arguments: list[object]) -> object:
        if _is_remote(context):
            return await forwarded.handler(context, arguments)
        outcome = await history.outcome_of(method.handler(context, arguments))
        if context.backend.shard(context.chain) is None and context.remote is not None:
            return await forwarded.handler(context, arguments)
        if context.remote is not None and method.reads_history and await history.is_older(context, arguments, outcome):
            outcome = await history.fetch_older(_remote(context), context.chain, name, trimmed(arguments), outcome)
        return history.unwrap(outcome)

    at_once = _many(method, one)

    async def many(context: Context, calls: list[list[object]]) -> list[object]:
        assert forwarded.many is not None, "calls are passed on together"
        return await (forwarded.many if at_once is None or _is_remote(context) else at_once)(context, calls)

    return Method(one, method.required, method.optional, many, lambda context: at_once is not None or _is_remote(context))


def _is_remote(context: Context) -> bool:
    return context.remote is not None and not context.backend.serves(context.chain)


def _many(method: Method, one: Handler) -> ManyHandler | None:
    """Return a handler that runs a batch of calls to `method` on this node, or None if the method has no batch handler.

    Calls that fail for lack of local data are retried with `one`, the handler for a single call, which can forward them to a peer.
    """
    at_once = method.many
    if at_once is None:
        return None

    async def many(context: Context, calls: list[list[object]]) -> list[object]:
        try:
            outcomes = await at_once(context, calls)
        except (InvalidQuery, RpcError, ExecutorLost) as error:
            outcomes = [error] * len(calls)
        is_here = context.backend.shard(context.chain) is not None
        again = (InvalidQuery, NotFound) if is_here else (Exception,)
        places = [place for place, outcome in enumerate(outcomes) if isinstance(outcome, again)]
        repeated = dict(zip(places, await history.one_by_one(one, context, [calls[place] for place in places]), strict=True))
        return [repeated.get(place, outcome) for place, outcome in enumerate(outcomes)]

    return many


def _for_peers(method: Method) -> Method:
    async def one(context: Context, arguments: list[object]) -> object:
        outcome = await history.outcome_of(method.handler(context, arguments))
        if method.reads_history and await history.is_older(context, arguments, outcome):
            outcome = history.for_peer(outcome)
        return history.unwrap(outcome)

    return Method(one, method.required, method.optional, _many(method, one))


PEER_METHODS: dict[str, Method] = (
    peer_requests.METHODS
    | {name: _for_peers(method) for name, method in SHARD.items() if name not in LOCAL_ONLY}
    | {name: SHARD[name] for name in _NAMES[Forwarding.FROM_PEERS]}
    | {"shard_getCrossShardTransaction": _for_peers(SHARD["shard_getCrossShardTransaction"])}
    | {SEARCH_PROOF: _for_peers(SHARD["shard_getReceiptProof"])}
)
"""The methods that peers may forward to this node. This node serves such a call itself and never forwards it to a third node."""
BEACON_PEER_METHODS = {name: _beacon_reader(name, EVERYWHERE[name], is_for_peers=True) for name in _BEACON_HISTORY}
"""The methods that peers may forward to this node's beacon chain."""


def _remote(context: Context) -> RemoteShards:
    if context.remote is None:
        raise RpcError(SERVER, f"shard {context.chain} is not hosted by this node: use a node that hosts it")
    return ShortNonces(context.remote) if context.has_short_nonces else context.remote


def trimmed(arguments: Sequence[object]) -> list[object]:
    """Return a call's arguments without the trailing None values that stand for omitted optional arguments."""
    end = len(arguments)
    while end and arguments[end - 1] is None:
        end -= 1
    return list(arguments[:end])
