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
from node.rpc.errors import INVALID_PARAMS, METHOD_NOT_FOUND, PRUNED, RpcError, header_not_found
from node.rpc.history import NOTHING
from node.rpc.params.forms import parse_number_or_tag
from node.rpc.remote_shards import ASK
from primitives.errors import QueryReason

HEAD_CALL = b'{"id":0,"jsonrpc":"2.0","method":"eth_blockNumber","params":[]}'
"""The first call of a forwarded batch of searches."""
_BEYOND_HEAD = "block range extends beyond current head block"
_HEAD = re.compile(rb'"0x([0-9a-f]{1,16})"')


class _LacksStart(RpcError):
    """The peer has reached none of the requested blocks."""

    def __init__(self) -> None:
        super().__init__(PRUNED, "the peer is behind")


class _LacksEnd(RpcError):
    """The peer has not reached the end of a range. It may have the start, so the client must not skip that as pruned."""

    def __init__(self, name: str) -> None:
        super().__init__(INVALID_PARAMS, _BEYOND_HEAD, QueryReason.BEYOND_HEAD.code if name == ASK else None)


def is_search(name: str, calls: Sequence[Sequence[object]]) -> bool:
    """Return whether calls of method `name` search a block range."""
    return name in ("eth_getLogs", "trace_filter") or (name == ASK and all(arguments[0] == Logs.__name__ for arguments in calls))


def parse_head(result: object) -> int:
    """Return the height in a peer's response to `HEAD_CALL`, or 0 if there is none."""
    found = _HEAD.fullmatch(bytes(result)) if isinstance(result, msgspec.Raw) else None
    return 0 if found is None else int(found[1], 16)


def judge(name: str, arguments: Sequence[object], result: object, head: int, crosslinked: int) -> object:
    """Return a peer's `result` for blocks that are known to exist, or an error if the peer has not reached them.

    For a search, `head` is the peer's height, and `crosslinked` is a height that the shard is known to have reached.
    """
    if not is_search(name, [arguments]):
        return _LacksStart() if _denies_block(name, result) else result
    if isinstance(result, RpcError) and result.code != INVALID_PARAMS:
        return result
    first, last = (block if isinstance(block, int) else None for block in _range(name, arguments))
    if head < (first or 1):
        return _LacksStart()
    is_short = is_far(crosslinked, head) if last is None else head < min(last, crosslinked)
    is_refused = isinstance(result, RpcError) and result.message == _BEYOND_HEAD
    return _LacksEnd(name) if is_short or is_refused else result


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


def _denies_block(name: str, result: object) -> bool:
    if isinstance(result, RpcError):
        return result.message == header_not_found().message
    return result == msgspec.Raw(b"null") and not name.endswith("AndIndex")  # for these methods, the index may be too high


def _range(name: str, arguments: Sequence[object]) -> tuple[object, object]:
    """Return the first and last block of a search. Each is a number, a tag, or None if it is missing or malformed."""
    match arguments:
        case [_, bytes(packed)] if name == ASK:
            wanted = request_decoder(Logs).decode(packed).wanted
            return wanted.first, wanted.last
        case [dict(fields), *_]:
            return _block(fields.get("fromBlock")), _block(fields.get("toBlock"))
        case _:
            return None, None


def _block(value: object) -> int | str | None:
    try:
        return parse_number_or_tag(value, "block")
    except RpcError:
        return None
