"""Shards whose history here does not begin at genesis: peers are asked for what is older.

A peer that lacks it too says so with `PRUNED`, and the next one is asked. A lookup that found nothing has `NOTHING` as data then, and as
message that of its error, or none if it answers null.
"""

from __future__ import annotations

import re
from collections.abc import Coroutine, Iterator
from typing import Any

from node.backend.interface import ShardBackend
from node.executors.requests.reads import TransactionAt
from node.rpc.context import Context
from node.rpc.errors import PRUNED, NotFound, RpcError, Unhosted
from node.rpc.remote_shards import RemoteShards
from primitives.errors import InvalidQuery, InvalidTransaction, QueryReason, Unavailable

NOTHING = "nothing"
_HASH = re.compile(r"0x[0-9a-fA-F]{64}", re.ASCII)


async def outcome_of(work: Coroutine[Any, Any, object]) -> object:
    """The result of a call, or the error that it ends with, other than a bug."""
    try:
        return await work
    except (InvalidQuery, InvalidTransaction, RpcError, Unavailable) as error:
        return error


def unwrap(outcome: object) -> object:
    """The result; raises the error."""
    if isinstance(outcome, Exception):
        raise outcome
    return outcome


async def is_older(context: Context, arguments: list[object], outcome: object) -> bool:
    """Whether a call that this node has answered may concern what is older than its history."""
    if isinstance(outcome, InvalidQuery) and outcome.reason is QueryReason.HISTORY_BEGINS:
        return True
    return _is_nothing(outcome) and await _may_be_older(context.shard(), arguments)


def _is_nothing(outcome: object) -> bool:
    if isinstance(outcome, InvalidQuery):
        return outcome.reason is QueryReason.UNKNOWN_BLOCK
    return outcome is None or isinstance(outcome, NotFound)


async def _may_be_older(shard: ShardBackend, arguments: list[object]) -> bool:
    """Whether a lookup by hash that found nothing here can find something elsewhere; not a transaction that waits in the pool."""
    hashes = list(_hashes(arguments))
    for wanted in hashes:
        if await shard.pooled_transaction(wanted) is not None:
            return False
    return bool(hashes) and await has_pruned_history(shard)


def _hashes(arguments: list[object]) -> Iterator[bytes]:
    for argument in arguments:
        named = argument.get("blockHash") if isinstance(argument, dict) else argument
        if isinstance(named, str) and _HASH.fullmatch(named):
            yield bytes.fromhex(named[2:])


async def has_pruned_history(shard: ShardBackend) -> bool:
    """Whether the shard's history here begins after genesis."""
    return await _is_pruned(shard, 1)


async def first_block(shard: ShardBackend) -> int:
    """Height from which on the shard's blocks are here; 0 for all."""
    if not await has_pruned_history(shard):
        return 0
    pruned, stored = 1, shard.heads().latest.number + 1
    while stored - pruned > 1:
        middle = (pruned + stored) // 2
        if await _is_pruned(shard, middle):
            pruned = middle
        else:
            stored = middle
    return stored


async def _is_pruned(shard: ShardBackend, number: int) -> bool:
    try:
        await shard.request(TransactionAt(number, 0))
    except InvalidQuery as error:
        if error.reason is QueryReason.HISTORY_BEGINS:
            return True
        raise
    return False


async def fetch_older(peers: RemoteShards, shard: int, name: str, arguments: list[object], own: object) -> object:
    """The outcome of a call at a peer whose history is longer; `own`, that of this node, where none has one."""
    try:
        (response,) = await peers.call(shard, name, [arguments])
    except Unhosted:
        return own
    return own if isinstance(response, RpcError) and response.code == PRUNED else response


def for_peer(outcome: object) -> object:
    """What a peer is told of a lookup that found nothing here, where an older block may hold it."""
    if not _is_nothing(outcome):
        return outcome
    return RpcError(PRUNED, "" if outcome is None else str(outcome), NOTHING)


def for_client(outcome: object) -> object:
    """What a user is told of what a peer has answered."""
    if isinstance(outcome, RpcError) and (outcome.code, outcome.data) == (PRUNED, NOTHING):
        return NotFound(outcome.message) if outcome.message else None
    return outcome
