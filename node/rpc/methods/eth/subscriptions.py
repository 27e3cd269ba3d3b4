"""The eth_subscribe and shard_subscribe methods, and their counterparts for unsubscribing. They need a WebSocket connection."""

from __future__ import annotations

from node.rpc.context import Context
from node.rpc.declarations import Forwarding, network_method, shard_method
from node.rpc.errors import METHOD_NOT_FOUND, SERVER, RpcError, invalid_params
from node.rpc.params.forms import check_fields, parse_address, parse_bool, parse_filter, parse_hash, parse_options, parse_quantity
from node.rpc.subscriptions.cross_shard import ReceiptFilter
from node.rpc.subscriptions.filters import count_choices
from node.rpc.subscriptions.session import Notifier
from shard.executor.store.index import LogMatcher
from shard.views import LogFilter

SHARD_BITS = 32


def _notifier(context: Context) -> Notifier:
    if context.notifier is None:
        raise RpcError(METHOD_NOT_FOUND, "notifications not supported")
    return context.notifier


@shard_method("eth_subscribe(topic, options?) -> string", forwarding=Forwarding.NEVER)
async def subscribe(context: Context, arguments: list[object]) -> object:
    """Id of a subscription to blocks, logs, pool transactions or sync status (WebSocket)."""
    notifier = _notifier(context)
    name = arguments[0]
    options = arguments[1]
    stream = context.hub.streams[context.chain]
    latest = await stream.source.latest()  # fails early if no node serves the shard
    if name in ("newHeads", "syncing"):
        check_fields(parse_options(options or None, "argument 1"), (), "argument 1")
    match name:
        case "newHeads":
            return notifier.subscribe(stream.heads, "eth_subscription", None)
        case "logs":
            log_filter = parse_filter({} if options is None else options, "argument 1")
            _check_range(log_filter, latest)
            return notifier.subscribe(stream.logs, "eth_subscription", LogMatcher(log_filter), count_choices(log_filter))
        case "newPendingTransactions":
            topic = stream.pooled_whole if parse_bool(options, "argument 1") else stream.pooled_hashes
            # Earlier transactions of a peer's pool, and any gap among them, do not concern the new subscriber.
            await stream.remote_pool.refresh()
            await stream.remote_pool.refresh()
            id = notifier.subscribe(topic, "eth_subscription", None)
            stream.on_pool_subscribed()
            return id
        case "syncing":
            return notifier.subscribe(stream.syncing, "eth_subscription", None)
        case _:
            raise _no_such(name, "eth")


def _check_range(log_filter: LogFilter, latest: int) -> None:
    """Reject a filter that leaves out future blocks. A past `fromBlock` is accepted, because go-ethereum's client always sends one."""
    first = log_filter.first
    is_limiting = {
        "blockHash": log_filter.block_hash is not None,
        "fromBlock": isinstance(first, int) and first > latest + 1,
        "toBlock": log_filter.last != "latest",
    }
    for name, limits in is_limiting.items():
        if limits:
            raise invalid_params(f"invalid argument 1, field {name}: not supported, because subscriptions cover all future blocks")


@network_method("shard_subscribe(topic, options?) -> string")
async def shard_subscribe(context: Context, arguments: list[object]) -> str:
    """Id of a subscription to finalized shard blocks or cross-shard messages (WebSocket)."""
    notifier = _notifier(context)
    name = arguments[0]
    cross_shard = context.hub.cross_shard
    options = {} if arguments[1] is None else arguments[1]
    if not isinstance(options, dict):
        raise invalid_params("invalid argument 1: want a filter object")
    match name:
        case "finalized":
            check_fields(options, ("shard",), "argument 1")
            return notifier.subscribe(cross_shard.finalized, "shard_subscription", _shard(context, options, "shard"))
        case "receipts":
            check_fields(options, ("source", "destination", "sender", "id"), "argument 1")
            sender = options.get("sender")
            id = options.get("id")
            return notifier.subscribe(
                cross_shard.receipts,
                "shard_subscription",
                ReceiptFilter(
                    source=_shard(context, options, "source"),
                    destination=_shard(context, options, "destination"),
                    sender=None if sender is None else parse_address(sender, "argument 1, field sender"),
                    id=None if id is None else parse_hash(id, "argument 1, field id"),
                ),
            )
        case _:
            raise _no_such(name, "shard")


def _shard(context: Context, options: dict[str, object], name: str) -> int | None:
    value = options.get(name)
    if value is None:
        return None
    number = parse_quantity(value, f"argument 1, field {name}", SHARD_BITS)
    count = context.backend.genesis.parameters.shard_count
    if number >= count:
        raise invalid_params(f"invalid argument 1, field {name}: no such shard, this network has shards 0 to {count - 1}")
    return number


def _no_such(name: object, namespace: str) -> RpcError:
    if not isinstance(name, str):
        return invalid_params("invalid argument 0: want the name of a subscription")
    return RpcError(METHOD_NOT_FOUND, f'no "{name[:40]}" subscription in {namespace} namespace')


@network_method("shard_unsubscribe(id) -> boolean")
@shard_method("eth_unsubscribe(id) -> boolean", forwarding=Forwarding.NEVER)
async def unsubscribe(context: Context, arguments: list[object]) -> bool:
    """Ends a subscription (WebSocket)."""
    notifier = _notifier(context)
    id = arguments[0]
    if not isinstance(id, str):
        raise invalid_params("invalid argument 0: want the id of a subscription")
    if not notifier.session.remove(id):
        raise RpcError(SERVER, "subscription not found")
    return True
