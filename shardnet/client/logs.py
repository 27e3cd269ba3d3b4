"""Reads a contract's logs in chunks, because nodes may limit the size of a log query or may have pruned old blocks."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from primitives.errors import UserError
from shardnet.client.rpc import PRUNED_CODE, CallRefused, ShardClient, suppress_pruned

PAGE_BLOCKS_MAX = 10_000
"""Largest block range of one `eth_getLogs` request. Providers word their lower limits in many ways, so any refusal halves the range."""
COIN_LOG_ADDRESS = "0x" + "ff" * 19 + "fe"
PAGES_BEFORE_GROWING = 8
"""After this many pages in a row were served, the range doubles again: a refusal may have been due to a few crowded blocks."""
RECENT_BLOCKS = 16
"""Size of the first range of a search that starts at the newest block. Older blocks may be pruned, and slow to fetch from peers."""
OVERTAKEN_BLOCKS = 16
"""Number of blocks that a reader skips if the oldest block is pruned just before it is read. It doubles each time that this happens."""

Emitters = str | list[str]
"""The address of one contract, or of several."""
Topics = Sequence[str | Sequence[str] | None]


class HistoryMissing(UserError):
    """Raised when the node lacks the blocks whose logs are needed, for example because it was bootstrapped by state sync."""

    def __init__(self, wanted: int, first_available: int) -> None:
        super().__init__(f"the node lacks the logs of blocks {wanted} to {first_available - 1}: use a node that keeps old blocks")


def read_logs(
    rpc: ShardClient, address: Emitters, topics: Topics, first: int, last: int, *, newest_first: bool = False, skips_missing: bool = False
) -> Iterator[dict[str, Any]]:
    """Yield the logs of blocks `first` to `last`, fetching them lazily, one block range at a time.

    On reaching blocks that the node lacks, raise HistoryMissing, or skip those blocks if `skips_missing` is true.
    """
    first = max(0, first)
    size = PAGE_BLOCKS_MAX
    served = 0
    missing: HistoryMissing | None = None
    newest = last
    margin = OVERTAKEN_BLOCKS
    while first <= last:
        reach = min(size, RECENT_BLOCKS + 3 * (newest - last))  # fourfold each time, up to `size`
        start, end = (max(first, last - reach + 1), last) if newest_first else (first, min(last, first + size - 1))
        try:
            found = _page(rpc, address, topics, start, end)
        except CallRefused as error:
            if error.code == PRUNED_CODE:
                if missing is None or (named := _history_start(error) or 0) <= start:
                    available = _first_with_logs(rpc, address, error, start + 1, last + 1)
                else:
                    # Pruning has overtaken the search, and would overtake another. Peers may have much more than the node, so skip little.
                    available = min(named, start + margin, last + 1)
                    margin = 2 * margin
                missing = HistoryMissing(first, available)
                first = available
                if not (skips_missing or newest_first):
                    raise missing from error
            elif start == end:
                raise
            else:
                size = (end - start + 1) // 2
                served = 0
            continue
        yield from reversed(found) if newest_first else found
        first, last = (first, start - 1) if newest_first else (end + 1, last)
        served += 1
        if served % PAGES_BEFORE_GROWING == 0:
            size = min(2 * size, PAGE_BLOCKS_MAX)
    if missing is not None and not skips_missing:
        raise missing


def creation_block(rpc: ShardClient, address: str) -> int | None:
    """Return the block that created the contract at `address`, or the head if it has no code. Return None if the node cannot tell."""
    low = 0
    high = int(rpc.call("eth_blockNumber"), 16)
    is_exact = True
    while low < high:
        middle = (low + high) // 2
        try:
            has_code = rpc.call("eth_getCode", address, hex(middle)) != "0x"
        except CallRefused as error:
            if error.is_busy:
                raise
            # Skip the node's other pruned blocks, because it would ask its peers for each.
            low = min(high, max(middle + 1, (_history_start(error) or 0) - 1))
            is_exact = False
            continue
        low, high, is_exact = (low, middle, is_exact) if has_code else (middle + 1, high, True)
    return low if is_exact else None


def start_block(rpc: ShardClient, address: str) -> int:
    """Return the block that created the contract at `address`. If that is unknown, return the oldest block whose logs the node serves."""
    created = creation_block(rpc, address)
    if created is not None:
        return created
    return _lowest(lambda number: _has_logs(rpc, address, number), 0, int(rpc.call("eth_blockNumber"), 16))


def _page(rpc: ShardClient, address: Emitters, topics: Topics, first: int, last: int) -> list[dict[str, Any]]:
    query = {"address": address, "topics": list(topics), "fromBlock": hex(first), "toBlock": hex(last)}
    found: list[dict[str, Any]] = rpc.call("eth_getLogs", query)
    return found


def _first_with_logs(rpc: ShardClient, address: Emitters, refusal: CallRefused, low: int, high: int) -> int:
    """Return the first block in [low, high] for which the node still has logs, or `high` if there is none.

    `refusal` is the node's error for a pruned block. If it names the oldest available block, try that before a binary search.
    """
    named = _history_start(refusal)
    if named is not None and named >= low:
        high = min(high, named)
        if high == low or not _has_logs(rpc, address, high - 1):  # the node's peers may have older blocks
            return high
    return _lowest(lambda number: _has_logs(rpc, address, number), low, high)


def _history_start(refusal: CallRefused) -> int | None:
    """Return the node's oldest block, if its error names it."""
    named = re.search(r"begins at block (\d{1,18})\b", refusal.message, re.ASCII)
    return None if named is None else int(named[1])


def _has_logs(rpc: ShardClient, address: Emitters, number: int) -> bool:
    with suppress_pruned():
        _page(rpc, address, (), number, number)
        return True
    return False


def _lowest(holds: Callable[[int], bool], low: int, high: int) -> int:
    """Binary search: return the lowest number from `low` to `high` that satisfies the predicate, or `high` if none does."""
    while low < high:  # `bisect` overflows if a node claims a huge height
        middle = (low + high) // 2
        low, high = (low, middle) if holds(middle) else (middle + 1, high)
    return low


def is_coin_transfer(log: dict[str, Any]) -> bool:
    """Return whether a log reports a transfer of coins (EIP-7708). Such a log looks like an ERC-20 token's, but no contract emitted it."""
    return str(log["address"]).lower() == COIN_LOG_ADDRESS
