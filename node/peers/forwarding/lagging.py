"""Judges the responses of peers that are asked for pruned blocks (docs/reference/json-rpc.md#pruned-history).

A peer that is catching up denies that a block exists, or ends a search at its own head. A client would conclude that the chain
was reset, or would miss logs. So such a response is replaced with an error, and the next peer is asked.
"""

from __future__ import annotations

import re
from collections.abc import Sequence

import msgspec

from node.core.sync.ranges import is_far
from node.executors.requests.base import request_decoder
from node.executors.requests.calls import Logs
from node.executors.requests.reads import Header
from node.rpc.earliest import EARLIEST
from node.rpc.errors import INVALID_PARAMS, METHOD_NOT_FOUND, PRUNED, RpcError, header_not_found
from node.rpc.history import NOTHING
from node.rpc.remote_shards import ASK, UNDECODABLE
from primitives.errors import QueryReason

_BEYOND_HEAD = "block range extends beyond current head block"
_NULL = msgspec.Raw(b"null")
_PACKED_NONE = msgspec.Raw(msgspec.json.encode(msgspec.msgpack.encode(None)))
_QUANTITY = re.compile(r"0x[0-9a-fA-F]{1,64}")
_HEAD = re.compile(rb'"0x([0-9a-f]{1,16})"')


class _LacksStart(RpcError):
    """The peer has reached none of the requested blocks."""

    def __init__(self, data: str | None = None) -> None:
        super().__init__(PRUNED, "the peer is behind", data)


class _LacksEnd(RpcError):
    """The peer has not reached the end of a range. It may have the start, so the client must not skip that as pruned."""

    def __init__(self, name: str) -> None:
        super().__init__(INVALID_PARAMS, _BEYOND_HEAD, QueryReason.BEYOND_HEAD.code if name == ASK else None)


def is_search(name: str, calls: Sequence[Sequence[object]]) -> bool:
    """Return whether calls of method `name` search a block range."""
    return name in ("eth_getLogs", "trace_filter") or (name == ASK and all(arguments[0] == Logs.__name__ for arguments in calls))


def parse_head(result: object) -> int:
    """Return the height in a peer's result of eth_blockNumber, or 0 if there is none."""
    found = _HEAD.fullmatch(bytes(result)) if isinstance(result, msgspec.Raw) else None
    return 0 if found is None else int(found[1], 16)


def judge(name: str, arguments: Sequence[object], result: object, head: int, reached: int) -> object:
    """Return a peer's `result` for blocks that are known to exist, or an error if the peer has not reached them.

    For a search, `head` is the peer's height, and `reached` is a height that the shard is known to have reached.
    """
    if not is_search(name, [arguments]):
        return _LacksStart() if _denies_block(name, arguments, result) else result
    if isinstance(result, RpcError) and result.code != INVALID_PARAMS:
        return result
    first, last = _range(name, arguments)
    if head < (first or 1):
        return _LacksStart()
    is_short = is_far(reached, head) if last is None or last > reached else head < last
    if is_short and name == ASK and is_far(reached, head):
        return _LacksStart()  # the node's own readers cannot wait for such a peer, and continue with the stored blocks
    if name == "trace_filter" and is_short and _has_count(arguments, result):
        return result
    is_refused = isinstance(result, RpcError) and result.message == _BEYOND_HEAD
    return _LacksEnd(name) if is_short or is_refused else result


def judge_unknown(result: object, head: int, reached: int) -> object:
    """Return a peer's `result` for a hash that a pruned node did not find, or an error if the peer is too far behind to deny it."""
    is_denied = result == _NULL or (isinstance(result, RpcError) and result.message == header_not_found().message)
    return _LacksStart(NOTHING) if is_denied and is_far(reached, head) else result


def proves_existence(result: object) -> bool:
    """Return whether an earlier peer's result shows that the requested blocks exist, although it could not serve them."""
    return isinstance(result, _LacksEnd) or (isinstance(result, RpcError) and result.code == PRUNED and result.data != NOTHING)


def is_incomplete(result: object) -> bool:
    """Return whether another peer may give a better result."""
    return isinstance(result, _LacksEnd) or (isinstance(result, RpcError) and result.code in (PRUNED, METHOD_NOT_FOUND))


def better(old: object, new: object) -> object:
    """Return the more complete of two peers' results for one call."""
    if not is_incomplete(old) or isinstance(new, _LacksStart):
        return old
    return old if isinstance(old, _LacksEnd) and is_incomplete(new) else new


def _denies_block(name: str, arguments: Sequence[object], result: object) -> bool:
    if isinstance(result, RpcError):
        return result.message == header_not_found().message
    match arguments:
        case ["Header", bytes(packed)] if name == ASK:
            # A header that is requested by hash vouches for the other results of the same peer, so no other peer may supply it.
            return result == _PACKED_NONE and isinstance(request_decoder(Header).decode(packed).selector, int)
        case _:
            return result == _NULL and not name.endswith("AndIndex")  # for these methods, the index may be too high


def _has_count(arguments: Sequence[object], result: object) -> bool:
    """Return whether a search for traces has found as many as its filter asks for."""
    count = arguments[0].get("count") if arguments and isinstance(arguments[0], dict) else None
    if count is None or not isinstance(result, msgspec.Raw):
        return False
    try:
        return len(msgspec.json.decode(result, type=list[msgspec.Raw])) == _number(count)
    except UNDECODABLE:
        return False


def _range(name: str, arguments: Sequence[object]) -> tuple[int | None, int | None]:
    """Return the first and last block of a search. Each is None if it follows the head, or is malformed."""
    match arguments:
        case [_, bytes(packed)] if name == ASK:
            wanted = request_decoder(Logs).decode(packed).wanted
            return _number(wanted.first), _number(wanted.last)
        case [{"blockHash": str()}]:
            return 0, 0  # a peer that lacks the block says so
        case [dict(fields)]:
            return _number(fields.get("fromBlock")), _number(fields.get("toBlock"))
        case _:
            return None, None


def _number(value: object) -> int | None:
    if isinstance(value, int):
        return value
    if value == EARLIEST:
        return 0
    return int(value, 16) if isinstance(value, str) and _QUANTITY.fullmatch(value) else None
