"""Searches logs and transactions on a forked shard. It merges remote results from before the fork with local ones."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import msgspec

from node.executors.requests.calls import Logs
from node.rpc.errors import RpcError
from node.rpc.params.forms import data, parse_address, parse_block, parse_filter, parse_hash, parse_quantity
from node.rpc.render import render_logs
from primitives.errors import InvalidQuery, QueryReason
from shard.views import LogFilter
from shardnet.dev.fork.forwarding import forward, is_inherited
from shardnet.dev.fork.history import Asked, Route
from shardnet.dev.fork.remote import Remote

_PAGE = ("after", "count")


def _number(value: object, where: str) -> int:
    return value if type(value) is int and value >= 0 else parse_quantity(value, where)


def plain(result: object) -> Any:
    """Convert an RPC handler's result to plain dicts, lists and scalars. This decodes any pre-encoded JSON inside it."""
    return msgspec.json.decode(msgspec.json.encode(result))


async def _in_range(asked: Asked, default_first: str) -> object:
    """Split a query over a block range, such as eth_getLogs, at the fork block. Join the remote and the local results."""
    query = asked.arguments[0]
    fork = asked.remote.pin.number
    ends = (("fromBlock", default_first), ("toBlock", "latest"))
    first, last = [await asked.height(parse_block(query.get(end) or tag, f"argument 0, field {end}")) for end, tag in ends]
    if first is None or last is None or first > min(fork, last):
        return await asked.local()
    later = plain(await asked.local(query | {"fromBlock": hex(fork + 1)})) if min(last, await asked.height("latest") or 0) > fork else []
    return [*(await asked.forward(query | {"fromBlock": hex(first), "toBlock": hex(min(fork, last))})), *later]


async def _logs(asked: Asked) -> object:
    block_hash = parse_filter(asked.arguments[0], "argument 0").block_hash
    if block_hash is None:
        return await _in_range(asked, "latest")
    height = await asked.height(block_hash)
    return await (asked.local() if height is None or height > asked.remote.pin.number else asked.forward())


async def _traces(asked: Asked) -> object:
    query = asked.arguments[0]
    if not isinstance(query, dict):
        return await asked.local()
    after, count = (None if query.get(field) is None else _number(query[field], f"argument 0, field {field}") for field in _PAGE)
    whole = {field: value for field, value in query.items() if field not in _PAGE}
    return plain(await _in_range(replace(asked, arguments=[whole]), "earliest"))[after:][:count]


async def _inherited_logs(asked: Asked, criteria: LogFilter, first: int) -> list[object]:
    last = min(await asked.height(criteria.last) or 0, asked.remote.pin.number)
    topics = [None if not each else [*map(data, each)] for each in criteria.topics]
    query = {"fromBlock": hex(first), "toBlock": hex(last), "topics": topics}
    addresses = {"address": [*map(data, criteria.addresses)]} if criteria.addresses else {}
    return list(await forward(asked.remote, "eth_getLogs", (query | addresses,))) if first <= last else []


async def _new_filter(asked: Asked) -> object:
    """Serve eth_newFilter. A filter from `earliest` starts at block 0, so it also covers the blocks before the fork."""
    query = asked.arguments[0]
    return await asked.local(query | {"fromBlock": "0x0"} if isinstance(query, dict) and query.get("fromBlock") == "earliest" else query)


async def _filter(asked: Asked) -> object:
    """Serve eth_getFilterLogs and eth_getFilterChanges. If the filter starts before the fork, the remote chain's logs come first."""
    try:
        found = asked.context.hub.filters[asked.context.chain].get(str(asked.arguments[0]))
    except RpcError:
        return await asked.local()
    criteria = found.criteria
    fork = asked.remote.pin.number
    if criteria is None or not isinstance(criteria.first, int):
        if not found.is_pool:  # After a reset to a later block, the filter continues from that block.
            found.next = max(found.next, fork + 1)
        return await asked.local()
    first = criteria.first
    if asked.name == "eth_getFilterChanges":
        earlier = await _inherited_logs(asked, criteria, max(first, found.next))
        found.next = max(found.next, fork + 1)
        return [*earlier, *plain(await asked.local())]
    if first > fork:
        return await asked.local()
    earlier = await _inherited_logs(asked, criteria, first)
    last = await asked.height(criteria.last) or 0
    last = min(last, asked.context.shard().heads().latest.number)
    later = Logs(msgspec.structs.replace(criteria, first=fork + 1, last=last))
    return earlier + (plain(await render_logs(await asked.context.shard().request(later))) if last > fork else [])


async def _if_supported(remote: Remote, name: str, *arguments: object) -> Any:
    """Call an RPC method on the forked chain, or return None if it is unsupported. Results may include blocks after the fork."""
    return await forward(remote, name, arguments, is_optional=True)


async def _inherited_page(asked: Asked, height: int, size: int) -> dict[str, Any]:
    found = await _if_supported(asked.remote, asked.name, asked.arguments[0], height, size) or {"txs": [], "receipts": [], "lastPage": True}
    kept = {field: [each for each in found[field] if is_inherited(asked.remote, each, "blockNumber")] for field in ("txs", "receipts")}
    return kept | {"lastPage": found["lastPage"]}


async def _local_or_none(asked: Asked) -> object:
    """Search only the blocks mined locally since the fork. Return None if the search needs older blocks."""
    try:
        return await asked.local()
    except InvalidQuery as error:
        if error.reason is not QueryReason.HISTORY_BEGINS:
            raise
        return None


async def _transactions(asked: Asked) -> object:
    """Serve ots_searchTransactionsBefore and ots_searchTransactionsAfter. Both list the newest transaction first."""
    address = asked.arguments[0]
    height = _number(asked.arguments[1], "argument 1")
    size = _number(asked.arguments[2], "argument 2")
    fork = asked.remote.pin.number
    empty = dict[str, Any](txs=[], receipts=[], firstPage=False)
    if asked.name == "ots_searchTransactionsBefore":
        newer = empty if 0 < height <= fork + 1 else plain(await _local_or_none(asked)) or empty | {"firstPage": height == 0}
        if len(newer["txs"]) >= size:
            return newer | {"lastPage": False}
        older = await _inherited_page(asked, min(height or fork + 1, fork + 1), size - len(newer["txs"]))
    elif height >= fork:
        return await asked.local()
    else:
        older = await _inherited_page(asked, height, size)
        newer = plain(await asked.local(address, fork, size - len(older["txs"]))) if len(older["txs"]) < size else empty
    return {field: newer[field] + older[field] for field in ("txs", "receipts")} | {
        "firstPage": newer["firstPage"],
        "lastPage": older["lastPage"],
    }


async def _is_inherited_transaction(remote: Remote, wanted: object) -> bool:
    return isinstance(wanted, str) and await forward(remote, "eth_getTransactionByHash", (wanted,), "blockNumber") is not None


async def _by_nonce(asked: Asked) -> object:
    if (found := await _local_or_none(asked)) is not None:
        return found
    found = await _if_supported(asked.remote, asked.name, *asked.arguments)
    return found if await _is_inherited_transaction(asked.remote, found) else None


async def find_creator(remote: Remote, address: bytes) -> tuple[bytes, bytes] | None:
    """Return the creation transaction and creator of a pre-fork contract, or None if the remote chain does not report them."""
    found = await _if_supported(remote, "ots_getContractCreator", data(address))
    if not isinstance(found, dict) or not await _is_inherited_transaction(remote, found.get("hash")):
        return None
    return parse_hash(found["hash"], "the creating transaction"), parse_address(found.get("creator"), "the creator")


ROUTES: dict[str, Route] = {
    "eth_getLogs": _logs, "trace_filter": _traces, "eth_getFilterLogs": _filter, "eth_getFilterChanges": _filter,
    "ots_searchTransactionsBefore": _transactions, "ots_searchTransactionsAfter": _transactions,
    "ots_getTransactionBySenderAndNonce": _by_nonce, "eth_newFilter": _new_filter,
}  # fmt: skip
