"""Computes contracts' income per epoch by summing their `Paid` events on all shards (shard/contracts/kit/purse.vy)."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from node.backend.turns import take_turn
from node.executors.requests.base import ClientRequest, Result
from node.executors.requests.calls import Logs
from node.executors.requests.reads import Header
from node.rpc.context import Context
from node.rpc.errors import RpcError, history_start
from node.rpc.limits import HEAVY_CALL_COST
from node.rpc.remote_shards import request_remote
from primitives.errors import InvalidQuery, QueryReason, Unavailable
from primitives.hashing import keccak256
from primitives.headers import ShardHeader
from shard.views import LogFilter, LogView

PAID = keccak256(b"Paid(bytes32,address,address,address,uint256)")
STREAMS_MAX = 256
"""Maximum number of revenue streams (named sources of a contract's income) per response. Those with the most payments are listed."""
_LOGS_PER_TURN = 1024
_PAID_TOPICS = 4
_PAID_BYTES = 64


@dataclass(slots=True)
class Income:
    """One contract's income from one revenue stream in one token."""

    payments: int = 0
    amount: int = 0


Key = tuple[bytes, bytes, bytes]
"""Identifies one income total: the contract's address, the id of its revenue stream and the token's address."""


def epoch_times(context: Context, epoch: int) -> tuple[int, int | None] | None:
    """Return an epoch's (start, end) as Unix times, or None if the epoch has not begun. `end` is None while the epoch is running."""
    length = context.backend.genesis.parameters.epoch_length
    beacon = context.backend.beacon
    first = beacon.block(epoch * length + 1 if epoch else 0)
    after = beacon.block((epoch + 1) * length + 1)
    return None if first is None else (first.block.timestamp, None if after is None else after.block.timestamp)


async def read_incomes(context: Context, epoch: int, stream: bytes | None) -> tuple[dict[Key, Income], list[int]]:
    """Return the income of contracts in an epoch, and a list of the shards that could not be read.

    Only finalized blocks count. Shard blocks are assigned to epochs by their timestamps.
    """
    found: dict[Key, Income] = {}
    missing: list[int] = []
    times = epoch_times(context, epoch)
    for number, _ in context.hosted() if times is not None else ():
        assert times is not None
        try:
            last = _final(context, number)
            start = await _first_since(context, number, times[0], last)
            end = last + 1 if times[1] is None else await _first_since(context, number, times[1], last)
            logs = await _read(context, number, start, end - 1, stream) if start < end else ()
        except (RpcError, InvalidQuery, Unavailable):
            # The response lists this shard as missing.
            missing.append(number)
            continue
        for first in range(0, len(logs), _LOGS_PER_TURN):
            await take_turn(calls=HEAVY_CALL_COST)
            _add(found, logs[first : first + _LOGS_PER_TURN])
    return found, missing


def _final(context: Context, number: int) -> int:
    shard = context.backend.shard(number)
    return context.backend.beacon_head().crosslinks[number].block.number if shard is None else shard.heads().finalized.number


async def _request(context: Context, number: int, request: ClientRequest[Result]) -> Result:
    shard = context.backend.shard(number)
    if shard is not None:
        return await shard.request(request)
    if context.remote is None:
        raise InvalidQuery(QueryReason.UNKNOWN_BLOCK, f"shard {number} is not hosted by this node")
    return await request_remote(context.remote, number, request, is_probe=True)


async def _first_since(context: Context, number: int, time: int, last: int) -> int:
    """Return the first block of shard `number` with a timestamp of at least `time`. Search blocks 1 to `last`; return `last` + 1 if none.

    Raise `InvalidQuery` (HISTORY_BEGINS) if the wanted block may have been pruned.
    """
    below = 0
    found = last + 1
    pruned: InvalidQuery | None = None
    while found - below > 1:
        middle = (below + found) // 2
        try:
            header = await _request(context, number, Header(middle))
        except InvalidQuery as error:
            if (start := history_start(error)) is None:
                raise
            # The header just before the history is stored too.
            below = min(max(middle, start - 2), found - 1)
            pruned = error
            continue
        if header is not None and ShardHeader.decode(header).timestamp >= time:
            found = middle
        else:
            below = middle
            pruned = None
    if pruned is not None:
        raise pruned
    return found


async def _read(context: Context, number: int, first: int, last: int, stream: bytes | None) -> tuple[LogView, ...]:
    """Return shard `number`'s `Paid` logs in blocks `first` to `last`, optionally for one revenue `stream`. Split oversized queries."""
    try:
        return await _request(context, number, Logs(LogFilter(first, last, topics=((PAID,), None if stream is None else (stream,)))))
    except InvalidQuery as error:
        if error.reason is not QueryReason.OVER_LIMIT or first == last:
            raise
    middle = (first + last) // 2
    return await _read(context, number, first, middle, stream) + await _read(context, number, middle + 1, last, stream)


def _add(found: dict[Key, Income], logs: Iterable[LogView]) -> None:
    for log in logs:
        # Any contract can emit a malformed event with this signature.
        if len(log.topics) == _PAID_TOPICS and len(log.data) == _PAID_BYTES:
            income = found.setdefault((log.address, log.topics[1], log.data[12:32]), Income())
            income.payments += 1
            income.amount += int.from_bytes(log.data[32:], "big")
