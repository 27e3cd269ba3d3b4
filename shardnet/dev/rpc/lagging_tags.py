"""Makes the block tags `safe` and `finalized` lag as in anvil, for `--slots-in-an-epoch`.

See docs/contributing/decisions/development-controls.md.

The lag exists only in JSON-RPC. A tag becomes a block number before any handler sees it, and the methods' declarations say which arguments
can hold one. Crosslinks, deliveries and the `shard_` methods that report them are not delayed.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import partial
from typing import Any
from weakref import WeakKeyDictionary

from node.rpc.context import USER_AGENT, Context, Handler, ManyHandler, Method
from node.rpc.declarations import DECLARED
from node.rpc.errors import RpcError
from node.rpc.subscriptions.filters import Filter
from shard.views import LogView
from shardnet.client.rpc import PROTOCOL_TAGS_AGENT
from shardnet.dev.fork.searches import plain

BLOCK_ARGUMENTS = frozenset({"block", "numberOrTag", "blockNumber", "filter"})
"""The declared names of the arguments that can hold a shard's block tag, directly or in one of `_FIELDS`."""
_FIELDS = ("blockNumber", "fromBlock", "toBlock")
_FILTER_FIELDS = ("fromBlock", "toBlock", "address", "topics")
_EPOCHS = {"safe": 1, "finalized": 2}
_OWN_AGENT = PROTOCOL_TAGS_AGENT.encode()


@dataclass(slots=True)
class _TaggedFilter:
    """A log filter whose range has a lagging tag."""

    query: dict[str, object]
    backlog: dict[str, object] | None
    """The query for the logs that existed when the filter was created, until a poll has returned them."""


def _lags(value: object) -> bool:
    return isinstance(value, str) and value in _EPOCHS and USER_AGENT.get() != _OWN_AGENT


def _log_view(log: dict[str, Any]) -> LogView:
    """Parse a log of eth_getLogs. The provider of a fork may leave out `blockTimestamp`."""
    return LogView(
        address=bytes.fromhex(log["address"][2:]),
        topics=tuple(bytes.fromhex(topic[2:]) for topic in log["topics"]),
        data=bytes.fromhex(log["data"][2:]),
        block_number=int(log["blockNumber"], 16),
        block_hash=bytes.fromhex(log["blockHash"][2:]),
        transaction_hash=bytes.fromhex(log["transactionHash"][2:]),
        transaction_index=int(log["transactionIndex"], 16),
        log_index=int(log["logIndex"], 16),
        block_timestamp=int(log.get("blockTimestamp") or "0x0", 16),
    )


class LaggingTags:
    """Keeps `safe` one epoch of blocks behind `latest` on each shard, and `finalized` two. Neither goes below block 0."""

    def __init__(self, slots_per_epoch: int | None) -> None:
        self._slots = slots_per_epoch
        self._of_shards: dict[str, Method] = {}
        self._filters: WeakKeyDictionary[Filter, _TaggedFilter] = WeakKeyDictionary()

    def adapt(self, methods: dict[str, Method]) -> dict[str, Method]:
        """Return a JSON-RPC method table in which the tags lag. Without the flag, return it unchanged."""
        if self._slots is None:
            return methods
        adapted = {name: self._adapted(name, method) for name, method in methods.items()}
        special = {
            "eth_newFilter": self._new_filter,
            "eth_getFilterChanges": self._filter_changes,
            "eth_getFilterLogs": self._filter_logs,
            "shard_getBalances": self._balances,
        }
        for name in special.keys() & methods.keys():
            adapted[name] = replace(methods[name], handler=partial(special[name], methods[name].handler))
        if "eth_getLogs" in adapted:
            self._of_shards = adapted
        return adapted

    def _adapted(self, name: str, method: Method) -> Method:
        declared = DECLARED[name].arguments if name in DECLARED else ()
        places = [at for at, argument in enumerate(declared) if argument.removesuffix("?") in BLOCK_ARGUMENTS]
        if not places:
            return method

        def numbered(context: Context, arguments: list[object]) -> list[object]:
            return [self._numbered(context, each) if at in places else each for at, each in enumerate(arguments)]

        async def one(context: Context, arguments: list[object]) -> object:
            return await method.handler(context, numbered(context, arguments))

        def together(many: ManyHandler) -> ManyHandler:
            return lambda context, calls: many(context, [numbered(context, arguments) for arguments in calls])

        return replace(method, handler=one, many=None if method.many is None else together(method.many))

    def _numbered(self, context: Context, value: Any) -> Any:
        """Return a block argument or a filter, with a block number in place of each lagging tag."""
        if isinstance(value, dict):
            return value | {field: self._numbered(context, value[field]) for field in _FIELDS if _lags(value.get(field))}
        if not _lags(value):
            return value
        assert self._slots is not None, "only the flag adapts the methods"
        return hex(max(0, context.shard().heads().latest.number - _EPOCHS[value] * self._slots))

    async def _balances(self, handler: Handler, context: Context, arguments: list[object]) -> object:
        """Serve shard_getBalances, whose tag names another block number on each shard."""
        if not _lags(arguments[1]):
            return await handler(context, arguments)
        found: Any = await handler(context, [arguments[0], "latest"])
        for entry in found["shards"]:
            there = replace(context, chain=int(entry["shard"], 16))
            at = [arguments[0], self._numbered(there, arguments[1])]
            entry["balance"] = plain(await self._of_shards["eth_getBalance"].handler(there, at))
            entry["nonce"] = plain(await self._of_shards["eth_getTransactionCount"].handler(there, at))
        return found | {"total": hex(sum(int(entry["balance"], 16) for entry in found["shards"]))}

    async def _new_filter(self, handler: Handler, context: Context, arguments: list[Any]) -> object:
        """Serve eth_newFilter. As in anvil, polls return the logs that the range has now, and then those of every new block."""
        id = await handler(context, arguments)
        query = {field: arguments[0].get(field) for field in _FILTER_FIELDS}
        if _lags(query["fromBlock"]) or _lags(query["toBlock"]):
            created = context.hub.filters[context.chain].get(str(id))
            created.next = context.shard().heads().latest.number + 1
            self._filters[created] = _TaggedFilter(query, None if query["fromBlock"] is None else self._numbered(context, query))
        return id

    def _tagged(self, context: Context, id: object) -> _TaggedFilter | None:
        try:
            return self._filters.get(context.hub.filters[context.chain].get(str(id)))
        except RpcError:
            return None  # The ordinary handler reports the unknown id.

    async def _filter_changes(self, handler: Handler, context: Context, arguments: list[object]) -> object:
        tagged = self._tagged(context, arguments[0])
        if tagged is None or (backlog := tagged.backlog) is None:
            return await handler(context, arguments)
        tagged.backlog = None
        polled = context.hub.filters[context.chain].get(str(arguments[0]))
        found = plain(await self._of_shards["eth_getLogs"].handler(context, [backlog]))
        # After a revert, the ordinary poll returns the logs of the replaced blocks.
        earlier = [log for log in found if int(log["blockNumber"], 16) < polled.next]
        context.hub.streams[context.chain].reported.add(polled, map(_log_view, earlier))
        return [*earlier, *plain(await handler(context, arguments))]

    async def _filter_logs(self, handler: Handler, context: Context, arguments: list[object]) -> object:
        tagged = self._tagged(context, arguments[0])
        return await (handler(context, arguments) if tagged is None else self._of_shards["eth_getLogs"].handler(context, [tagged.query]))
