"""JSON results of the trace_* methods for mined transactions. The `meter` callback can abort any request by raising `Interrupted`."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import islice
from typing import Any

import msgspec

from primitives.errors import InvalidQuery, QueryReason
from shard.engine.interface import Meter
from shard.executor.executor import ShardExecutor
from shard.executor.queries.reads import ShardReader, require_block
from shard.executor.queries.tracing import BlockTracer
from shard.executor.store.schema import StoredBlock
from shard.views import TRACE_BYTES_MAX, BlockSelector, TraceConfig, TraceFilter

TRACE_BLOCKS_MAX = 10_000
"""Maximum number of blocks in the range of trace_filter. Each block with transactions is executed again."""
_FRAMES = TraceConfig("parity")
_Json = dict[str, Any]


class ParityTraces:
    """Lists the call frames of transactions, blocks and ranges of blocks. Any method raises `InvalidQuery` if its result is too large."""

    def __init__(self, executor: ShardExecutor, reader: ShardReader, tracer: BlockTracer) -> None:
        self._executor = executor
        self._reader = reader
        self._tracer = tracer

    def transaction(self, transaction_hash: bytes, meter: Meter) -> bytes | None:
        """Return the Parity-style call traces of a mined transaction or a delivered cross-shard receipt, or None if it is unknown."""
        found = self._tracer.locate(transaction_hash)
        return None if found is None else _array(self._frames(found[0], meter, found[1]))

    def block(self, selector: BlockSelector, meter: Meter) -> bytes | None:
        """Return the frames of a canonical block, or None if it is unknown."""
        block = self._reader.resolve(selector)
        return None if block is None else _array(self._frames(block, meter))

    def replay_block(self, selector: BlockSelector, config: TraceConfig, meter: Meter) -> bytes | None:
        """Return the whole trace of each transaction in a canonical block, or None if the block is unknown."""
        block = self._reader.resolve(selector)
        if block is None:
            return None
        return _array(trace | {"transactionHash": name} for _, name, trace in self._replayed(block, config, meter))

    def search(self, wanted: TraceFilter, meter: Meter) -> bytes:
        """Return the call traces that match a trace_filter query, in chain order. The block range may extend beyond the head."""
        first = self._height(wanted.first)
        last = self._height(wanted.last)
        if first > last:
            raise InvalidQuery(QueryReason.BAD_RANGE, "invalid block range: fromBlock must not be above toBlock")
        last = min(last, self._executor.latest.result.number)
        skipped = self._executor.store.skipped
        if last - first - skipped.count(first, last + 1) >= TRACE_BLOCKS_MAX:
            raise InvalidQuery(QueryReason.OVER_LIMIT, f"block range is over the limit of {TRACE_BLOCKS_MAX} blocks: narrow it")
        senders, receivers = ({"0x" + address.hex() for address in each} for each in (wanted.senders, wanted.receivers))
        combine = all if wanted.is_intersection or not (senders and receivers) else any

        def matching() -> Iterator[_Json]:
            for number in skipped.other_heights(first, last + 1):
                meter()
                block = self._reader.resolve(number)
                for frame in () if block is None else self._frames(block, meter):
                    sender, receiver = _parties(frame)
                    if combine((not senders or sender in senders, not receivers or receiver in receivers)):
                        yield frame

        return _array(islice(matching(), wanted.after, None if wanted.count is None else wanted.after + wanted.count))

    def _height(self, selector: BlockSelector) -> int:
        if isinstance(selector, int):
            return selector
        return require_block(self._reader.resolve(selector), "unknown block").result.number

    def _frames(self, block: StoredBlock, meter: Meter, only: int | None = None) -> Iterator[_Json]:
        place = {"blockHash": "0x" + block.result.hash.hex(), "blockNumber": block.result.number}
        for index, name, trace in self._replayed(block, _FRAMES, meter, only):
            for frame in trace["trace"]:
                yield frame | place | {"transactionHash": name, "transactionPosition": index}

    def _replayed(self, block: StoredBlock, config: TraceConfig, meter: Meter, only: int | None = None) -> Iterator[tuple[int, str, _Json]]:
        """Yield (index, hash, trace) for each transaction in `block`. If `only` is given, trace just the transaction at that index."""
        if not block.result.number:
            return
        self._reader.check_history(block.result.number)
        needed = islice(self._executor.store.transactions(block.result.hash), None if only is None else only + 1)
        hashes = [transaction.hash for transaction in needed]
        if hashes:
            indices = range(len(hashes)) if only is None else range(only, only + 1)
            for index, trace in zip(indices, self._tracer.traces(block, indices, indices.stop, config, meter), strict=True):
                yield index, "0x" + hashes[index].hex(), msgspec.json.decode(trace)


def _parties(frame: _Json) -> tuple[str, str | None]:
    """Return a call frame's (sender, receiver). The receiver is the callee, the created contract or the beneficiary of a SELFDESTRUCT."""
    action = frame["action"]
    if frame["type"] == "suicide":
        return action["address"], action["refundAddress"]
    return action["from"], action.get("to") or (frame["result"] or {}).get("address")


def _array(items: Iterator[_Json]) -> bytes:
    parts = []
    size = 0
    for item in items:
        parts.append(msgspec.json.encode(item))
        size += len(parts[-1])
        if size > TRACE_BYTES_MAX:
            raise InvalidQuery(QueryReason.OVER_LIMIT, f"traces are over the limit of {TRACE_BYTES_MAX} bytes: request fewer")
    return b"[" + b",".join(parts) + b"]"
