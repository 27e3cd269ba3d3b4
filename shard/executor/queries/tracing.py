"""Tracing of canonical blocks and simulated calls. A `meter` callback can abort a trace by raising `Interrupted`."""

from __future__ import annotations

from collections.abc import Container
from itertools import islice

import msgspec

from primitives.blocks import ShardBlock, ShardReference
from primitives.errors import InvalidQuery, QueryReason
from primitives.headers import ShardHeader
from primitives.receipts import EMPTY_CHANNEL, CrossShardReceipt, Summary
from shard.engine.interface import BlockContext, Meter
from shard.executor.executor import ShardExecutor
from shard.executor.queries.call_simulation import CallSimulator
from shard.executor.queries.reads import ShardReader
from shard.executor.store.schema import StoredBlock
from shard.executor.store.store import ancestor_hashes
from shard.results import BlockResult
from shard.transactions import Transaction, read_transaction
from shard.views import BlockSelector, CallRequest, NextBlock, TraceConfig

CREATIONS = (2, 3)
"""Otterscan's type codes for the internal operations CREATE and CREATE2."""


class _Operation(msgspec.Struct, rename={"sender": "from"}):
    type: int
    sender: str
    to: str


_internal = msgspec.json.Decoder(list[_Operation]).decode


class BlockTracer:
    """Traces transactions by re-executing their block on its parent's state. For speed, traces are returned already encoded as JSON."""

    def __init__(self, executor: ShardExecutor, reader: ShardReader, simulator: CallSimulator) -> None:
        self._executor = executor
        self._reader = reader
        self._simulator = simulator

    def call(self, selector: BlockSelector | NextBlock, request: CallRequest, config: TraceConfig, meter: Meter) -> bytes:
        """Return the JSON trace of a simulated call. Raises `InvalidQuery` (UNKNOWN_BLOCK, OVER_LIMIT) and the errors of `Engine.call`."""
        environment, request = self._simulator.prepare(selector, request, meter)
        return environment.engine.trace_call(environment.state_root, environment.context, request, config, meter)

    def transaction(self, transaction_hash: bytes, config: TraceConfig, meter: Meter) -> bytes | None:
        """Return the JSON trace of a canonical transaction or delivered receipt, or None. Raises `InvalidQuery` for an oversized trace."""
        found = self.locate(transaction_hash)
        return None if found is None else self.traces(found[0], (found[1],), found[1] + 1, config, meter)[0]

    def locate(self, transaction_hash: bytes) -> tuple[StoredBlock, int] | None:
        """Return the block and the index of a canonical transaction, or None if this node cannot trace it."""
        place = self._executor.store.locate(transaction_hash)
        block = None if place is None else self._executor.store.summaries.brief(place[0])
        if place is None or block is None or block.result.number < self._executor.store.begins:
            return None
        return block, place[1]

    def block(self, selector: BlockSelector, config: TraceConfig, meter: Meter) -> bytes | None:
        """Return a JSON array with the hash and trace of each transaction in a canonical block, or None if the block is unknown.

        Raises:
            InvalidQuery: NOT_TRACEABLE for block 0, or OVER_LIMIT.
        """
        block = self._reader.resolve(selector)
        if block is None:
            return None
        if self._executor.store.is_genesis(block.result.hash):
            raise InvalidQuery(QueryReason.NOT_TRACEABLE, "genesis is not traceable")
        self._reader.check_history(block.result.number)
        hashes = [transaction.hash for transaction in self._executor.store.transactions(block.result.hash)]
        traces = self.traces(block, range(len(hashes)), len(hashes), config, meter)
        parts = (b'{"txHash":"0x%b","result":%b}' % (name.hex().encode(), trace) for name, trace in zip(hashes, traces, strict=True))
        return b"[" + b",".join(parts) + b"]"

    def inner_creation(self, block: StoredBlock, address: bytes, meter: Meter) -> tuple[bytes, bytes] | None:
        """Return the (transaction hash, creator) of a contract that another contract created in `block`, or None.

        Raises `InvalidQuery` if the trace is too large.
        """
        transactions = list(self._executor.store.transactions(block.result.hash))
        traces = self.traces(block, range(len(transactions)), len(transactions), TraceConfig(tracer="internal"), meter)
        for transaction, trace in zip(transactions, traces, strict=True):
            if not transaction.status:
                continue
            for operation in _internal(trace):
                if operation.type in CREATIONS and bytes.fromhex(operation.to[2:]) == address:
                    return transaction.hash, bytes.fromhex(operation.sender[2:])
        return None

    def traces(self, block: StoredBlock, indices: Container[int], count: int, config: TraceConfig, meter: Meter) -> tuple[bytes, ...]:
        """Re-execute a block's first `count` transactions and return the traces of those at `indices`."""
        store = self._executor.store
        header = ShardHeader.decode(block.result.header)
        parent = store.summaries.brief(block.result.parent)
        assert parent is not None, "the parent of a stored block is stored"
        items: list[CrossShardReceipt | tuple[Transaction, bytes]] = []
        if block.received:
            body = store.body(block.result.hash)
            assert body is not None, "a canonical block's body is stored"
            items += ShardBlock.decode(body).inbound
        signed = islice(store.transactions(block.result.hash), block.received, count)
        items += [(read_transaction(each.raw), each.sender) for each in signed]
        parent_header = ShardHeader.decode(parent.result.header)
        context = self._context(header, parent_header, parent.result)
        root = self._executor.edits.state_root(parent.result, parent_header)
        return self._executor.engine.trace_block(root, context, items[:count], indices, config, meter)

    def _context(self, header: ShardHeader, parent: ShardHeader, before: BlockResult) -> BlockContext:
        # The beacon block is not at hand. Its channel terms are in this block's state, and execution never reads its inbound totals.
        terms = self._executor.engine.terms(header.state_root)
        inbound = (EMPTY_CHANNEL,) * len(terms)
        reference = ShardReference(header.parent_beacon_block_root, 0, 0, header.prev_randao, terms, inbound)
        return BlockContext(
            number=header.number,
            timestamp=header.timestamp,
            coinbase=header.coinbase,
            gas_limit=header.gas_limit,
            base_fee=header.base_fee_per_gas,
            parent_hash=before.hash,
            reference=reference,
            block_hash=ancestor_hashes(self._executor.store, parent, before.hash),
            version=header.version,
            supply=self._executor.supply_after(Summary.decode(before.summary)),
        )
