"""Fetches history that this node has pruned, by asking each peer in turn.

A peer that lacks the data returns the error `PRUNED`. For an unknown hash, a pruned peer cannot tell whether the item ever existed.
It then marks the error by setting `data` to the constant `NOTHING`. If no peer knows the hash, the client gets a normal "not found".
"""

from __future__ import annotations

import re
from collections.abc import Coroutine, Iterator
from typing import Any

from node.backend.interface import ShardBackend
from node.executors.rebuild_time import BatchDeadline
from node.executors.requests.reads import TransactionAt
from node.rpc.context import Context, Handler
from node.rpc.errors import METHOD_NOT_FOUND, PRUNED, NotFound, RpcError, Unhosted, batch_too_slow
from node.rpc.limits import BATCH_TIMEOUT_SECONDS
from node.rpc.remote_shards import RemoteShards
from primitives.errors import InvalidQuery, InvalidTransaction, QueryReason, Unavailable

NOTHING = "nothing"
_HASH = re.compile(r"0x[0-9a-fA-F]{64}", re.ASCII)


async def outcome_of(work: Coroutine[Any, Any, object]) -> object:
    """Await a handler and return its result. If it raises an expected error, such as `RpcError`, return that error instead."""
    try:
        return await work
    except (InvalidQuery, InvalidTransaction, RpcError, Unavailable) as error:
        return error


async def one_by_one(handler: Handler, context: Context, calls: list[list[object]]) -> list[object]:
    """Run calls in sequence and return each result or error. Calls not started before the batch timeout get an error."""
    deadline = BatchDeadline(BATCH_TIMEOUT_SECONDS)
    outcomes: list[object] = []
    for arguments in calls:
        outcomes.append(batch_too_slow() if deadline.has_passed else await outcome_of(handler(context, arguments)))
    return outcomes


def unwrap(outcome: object) -> object:
    """Return `outcome`, or raise it if it is an exception."""
    if isinstance(outcome, Exception):
        raise outcome
    return outcome


async def is_older(context: Context, arguments: list[object], outcome: object) -> bool:
    """Return whether pruning may explain `outcome`, a call's result or error: the requested data may be older than this node's history."""
    if isinstance(outcome, InvalidQuery) and outcome.reason is QueryReason.HISTORY_BEGINS:
        return True
    return _is_nothing(outcome) and await _may_be_older(context.shard(), arguments)


def is_older_than_beacon(context: Context, arguments: list[object], outcome: object) -> bool:
    """Return whether a beacon query may have failed because this node lacks old beacon history."""
    if isinstance(outcome, InvalidQuery):
        return outcome.reason is QueryReason.HISTORY_BEGINS
    return outcome is None and any(_hashes(arguments)) and context.backend.beacon.begins() > 0


def _is_nothing(outcome: object) -> bool:
    if isinstance(outcome, InvalidQuery):
        return outcome.reason is QueryReason.UNKNOWN_BLOCK
    return outcome is None or isinstance(outcome, NotFound)


async def _may_be_older(shard: ShardBackend, arguments: list[object]) -> bool:
    """Return whether an RPC call might refer to a block or transaction that this node has pruned."""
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
    """Return True if the shard's local history starts after genesis."""
    return await _is_pruned(shard, 1)


async def first_block(shard: ShardBackend) -> int:
    """Return the height of the shard's oldest locally stored block, or 0 if the history is complete."""
    if not await has_pruned_history(shard):
        return 0
    pruned = 1
    stored = shard.heads().latest.number + 1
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
    """Forward a JSON-RPC call to peers with more history, and return the response. If none has the data, return the local result `own`."""
    is_pruned = isinstance(own, InvalidQuery) and own.reason is QueryReason.HISTORY_BEGINS
    try:
        (response,) = await peers.call(shard, name, [arguments], is_pruned_here=is_pruned)
    except Unhosted:
        return own
    return own if isinstance(response, RpcError) and response.code in (PRUNED, METHOD_NOT_FOUND) else response


def for_peer(outcome: object) -> object:
    """Prepare a result for the peer that forwarded the call. "Not found" becomes a `PRUNED` error, so that the peer tries another node."""
    if not _is_nothing(outcome):
        return outcome
    return RpcError(PRUNED, "" if outcome is None else str(outcome), NOTHING)


def for_client(outcome: object) -> object:
    """Convert a peer's "hash unknown or pruned" error to an ordinary not-found result. Return other outcomes unchanged."""
    if isinstance(outcome, RpcError) and (outcome.code, outcome.data) == (PRUNED, NOTHING):
        return NotFound(outcome.message) if outcome.message else None
    return outcome
