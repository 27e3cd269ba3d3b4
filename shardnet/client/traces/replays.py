"""Fetches the traces of a tree's transactions and deliveries.

To trace one transaction, a node replays all that precede it in its block. Tracing each of a block's messages that way takes quadratic
time. Once the replays have cost about as much as tracing the whole block, that is done instead, and serves the remaining messages.
"""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from functools import cache
from typing import Any

from primitives.errors import UserError
from shardnet.client.rpc import RESPONSE_BYTES_MAX, BatchClient, ShardClient
from shardnet.client.sent.guard import handling
from shardnet.client.traces.tree import Json

REPLAYS_PER_TRACE = 4
"""Tracing a transaction costs about as much as replaying this many."""
REPLAYS_MIN = 64
"""A block is not considered before this many of its transactions have been replayed."""


class Replays:
    """The traces of one tree. It caches at most `RESPONSE_BYTES_MAX` of them."""

    def __init__(self, client: BatchClient, is_in_tree: Callable[[str], bool]) -> None:
        self._client = client
        self._is_in_tree = is_in_tree
        self._replayed = Counter[tuple[str, str]]()
        """The number of transactions that the node has replayed, by block hash and tracer."""
        self._tried: set[tuple[str, str]] = set()
        self._cached: dict[tuple[str, str, str], str] = {}
        """Encoded traces, by block hash, tracer and transaction hash."""
        self._room_bytes = RESPONSE_BYTES_MAX
        self._size_of = cache(self._count_transactions)

    def trace(self, shard: int, receipt: Json, options: Json) -> Any:
        """Return the result of debug_traceTransaction for a receipt's transaction. Raise `CallRefused` if the node cannot trace it."""
        rpc = ShardClient(self._client, shard)
        block = receipt["blockHash"]
        key = block, json.dumps(options)
        replayed = self._replayed[key]
        with suppress(UserError), handling(UserError):  # The whole trace may be too large or too slow for the node.
            if key not in self._tried and replayed >= REPLAYS_MIN and replayed >= REPLAYS_PER_TRACE * self._size_of(shard, block):
                self._tried.add(key)
                self._add(key, rpc.call("debug_traceBlockByHash", block, options) or [])
        if (encoded := self._cached.get((*key, receipt["transactionHash"]))) is not None:
            return json.loads(encoded)
        self._replayed[key] += int(receipt["transactionIndex"], 16)
        return rpc.call("debug_traceTransaction", receipt["transactionHash"], options)

    def _count_transactions(self, shard: int, block: str) -> int:
        return int(ShardClient(self._client, shard).call("eth_getBlockTransactionCountByHash", block) or "0x0", 16)

    def _add(self, key: tuple[str, str], entries: list[Json]) -> None:
        for entry in entries:
            if "result" in entry and self._is_in_tree(entry.get("txHash", "")):
                encoded = json.dumps(entry["result"])
                self._room_bytes -= len(encoded)
                if self._room_bytes < 0:
                    return
                self._cached[(*key, entry["txHash"])] = encoded
