"""Resolves the block tag `earliest` on pruned nodes (docs/reference/json-rpc.md#block-tags).

The tag means genesis if this node or a peer has the full history. Otherwise it means the oldest stored block, as in geth.
Before a call is forwarded, the tag is replaced with its block number, because peers read `earliest` in a forwarded call as genesis.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import TypeVar

import msgspec

from node.executors.requests.reads import TransactionAt
from node.rpc.context import Context, Method
from node.rpc.errors import PRUNED, HolderAway, RpcError, Unhosted, history_start
from node.rpc.history import one_by_one, outcome_of
from primitives.errors import InvalidQuery, QueryReason

T = TypeVar("T")
EARLIEST = "earliest"
ATTEMPTS_MAX = 3
"""Maximum number of times that a call runs. Pruning may delete the oldest block between the lookup and the call."""


async def earliest_height(context: Context, chain: int) -> int:
    """Return the block height that the tag `earliest` resolves to on a chain.

    Raise `PeerBusy` if peers are too busy to respond, and `HolderAway` if the result depends on a peer that is expected back.
    """
    is_beacon = chain == context.backend.genesis.parameters.beacon
    own = context.backend.beacon.begins() if is_beacon else await _shard_begins(context, chain)
    if own is not None and own <= 1:
        return 0
    if context.remote is None:
        return own or 0
    probe = "beacon_getBlock" if is_beacon else "eth_getBlockTransactionCountByNumber"
    try:
        (response,) = await context.remote.call(chain, probe, [["0x1"]], is_pruned_here=own is not None)
    except Unhosted:
        return own or 0
    if not isinstance(response, RpcError):
        return (own or 0) if response == msgspec.Raw(b"null") else 0
    if response.code != PRUNED:
        raise response
    begins = own or history_start(InvalidQuery(QueryReason.HISTORY_BEGINS, response.message)) or 0
    if own is None and begins > 1:
        # The tag now means a peer's oldest block, and an absent peer may have had older ones.
        (older,) = await context.remote.call(chain, probe, [[hex(begins - 1)]])
        if isinstance(older, HolderAway):
            raise older
    return begins


async def _shard_begins(context: Context, chain: int) -> int | None:
    """Return the height of a shard's oldest locally stored block, or None if this node forwards the shard's calls to peers."""
    shard = context.backend.shard(chain)
    if shard is None or not context.backend.serves(chain):
        return None
    outcome = await outcome_of(shard.request(TransactionAt(1, 0)))
    return (history_start(outcome) or 0) if isinstance(outcome, InvalidQuery) else 0


async def at_earliest(context: Context, chain: int, read: Callable[[int | str], Awaitable[T]]) -> T:
    """Run a query at the block that the tag `earliest` resolves to. Retry if pruning removes that block in the meantime."""
    for attempts_left in reversed(range(ATTEMPTS_MAX)):
        try:
            return await read(await earliest_height(context, chain) or EARLIEST)
        except (InvalidQuery, RpcError) as error:
            is_pruned = error.code == PRUNED if isinstance(error, RpcError) else error.reason is QueryReason.HISTORY_BEGINS
            if not is_pruned or not attempts_left:
                raise
    raise AssertionError("unreachable: the retry loop ended without a result or an error")


def with_earliest(method: Method, *, is_beacon: bool = False) -> Method:
    """Wrap an RPC method so that it accepts the block tag `earliest`."""

    async def one(context: Context, arguments: list[object]) -> object:
        if not _has_tag(arguments):
            return await method.handler(context, arguments)
        chain = context.backend.genesis.parameters.beacon if is_beacon else context.chain
        return await at_earliest(context, chain, lambda block: method.handler(context, _with_block(arguments, block)))

    async def many(context: Context, calls: list[list[object]]) -> list[object]:
        assert method.many is not None, "this handler exists only for methods that have one"
        height = await outcome_of(earliest_height(context, context.chain)) if any(map(_has_tag, calls)) else 0
        if not isinstance(height, int):
            return await one_by_one(one, context, calls)
        return await method.many(context, [_with_block(arguments, height) for arguments in calls] if height else calls)

    return replace(method, handler=one, many=None if method.many is None else many)


def from_earliest(method: Method) -> Method:
    """Wrap a JSON-RPC method that takes a filter, so that a missing `fromBlock` defaults to `earliest`."""

    def filled(arguments: list[object]) -> list[object]:
        return [each | {"fromBlock": EARLIEST} if isinstance(each, dict) and each.get("fromBlock") is None else each for each in arguments]

    async def one(context: Context, arguments: list[object]) -> object:
        return await method.handler(context, filled(arguments))

    async def many(context: Context, calls: list[list[object]]) -> list[object]:
        assert method.many is not None, "this handler exists only for methods that have one"
        return await method.many(context, [filled(arguments) for arguments in calls])

    return replace(method, handler=one, many=None if method.many is None else many)


def _has_tag(arguments: list[object]) -> bool:
    return any(EARLIEST in argument.values() if isinstance(argument, dict) else argument == EARLIEST for argument in arguments)


def _with_block(arguments: list[object], block: int | str) -> list[object]:
    def resolved(value: object) -> object:
        return hex(block) if value == EARLIEST and isinstance(block, int) else value

    return [{name: resolved(value) for name, value in each.items()} if isinstance(each, dict) else resolved(each) for each in arguments]
