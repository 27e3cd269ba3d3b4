"""eth_simulateV1: simulated blocks of calls on top of a canonical block, each with a realistic header."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace

from primitives.blocks import ChannelTerms, ShardReference
from primitives.headers import EMPTY_TRIE_ROOT, EMPTY_UNCLES_HASH, ShardHeader
from primitives.receipts import EMPTY_CHANNEL
from shard.engine.interface import BlockContext, Meter, SimulatedResult
from shard.executor.blocks.rules import EMPTY_NONCE
from shard.executor.blocks.terms import base_fee_after
from shard.executor.executor import ShardExecutor
from shard.executor.queries.pending import CallEnvironment
from shard.executor.queries.reads import ShardReader, require_block
from shard.executor.store.store import ancestor_hashes
from shard.simulations import BlockToSimulate, SimulatedBlock, SimulatedCall
from shard.transactions.rlp import encode_list, encode_text
from shard.views import BlockSelector, Log, LogView, small

NO_REQUESTS_HASH = bytes.fromhex("e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855")
"""The EIP-7685 hash of an empty request list. It is the `requests_hash` of every simulated block, as those send no cross-shard messages."""


class BlockSimulator:
    """Serves eth_simulateV1 by building blocks that are never stored."""

    def __init__(self, executor: ShardExecutor, reader: ShardReader) -> None:
        self._executor = executor
        self._reader = reader

    def simulate(
        self,
        selector: BlockSelector,
        blocks: Sequence[BlockToSimulate],
        validation: bool,
        transfers: bool,
        meter: Meter,
        pending: CallEnvironment | None = None,
    ) -> tuple[SimulatedBlock, ...]:
        """Simulate a sequence of blocks on top of a canonical block. Their numbers and timestamps must increase.

        Set `validation` to check nonces and base fees, and `transfers` to log each transfer of value. Pass `pending` to start from the
        pending state.

        Raises:
            InvalidQuery: UNKNOWN_BLOCK, or OVER_LIMIT if the result is too large.
            InvalidTransaction: a call would be invalid as a transaction of its block.
            Interrupted: raised by `meter`.
        """
        base = require_block(self._reader.resolve(selector))
        first = ShardHeader.decode(base.result.header)
        engine = self._executor.engine if pending is None else pending.engine
        state_root = self._executor.edits.state_root(base.result, first) if pending is None else pending.state_root
        version = first.version if pending is None else pending.context.version
        run = engine.simulation(validation, transfers, meter)
        stored = ancestor_hashes(self._executor.store, first, base.result.hash)
        made = dict[int, bytes]()
        hashes = _either(made, stored)
        parent = first
        parent_hash = base.result.hash
        found: list[SimulatedBlock] = []
        for block in blocks:
            meter()
            # A stored block knows of a base fee that a fork or a developer has set for its child.
            base_fee = small(base.result.next_base_fee) if parent is first else base_fee_after(parent, self._executor.parameters)
            context = _context(block, parent, parent_hash, base_fee if validation else 0, hashes, version)
            result = run(state_root, context, block)
            header = _header(block, context, result)
            parent = header
            parent_hash = header.hash()
            state_root = header.state_root
            made[header.number] = parent_hash
            found.append(_simulated_block(header, parent_hash, result))
        return tuple(found)


def _either(made: dict[int, bytes], stored: Callable[[int], bytes | None]) -> Callable[[int], bytes | None]:
    return lambda number: made.get(number) or stored(number)


def _context(
    block: BlockToSimulate,
    parent: ShardHeader,
    parent_hash: bytes,
    default_base_fee: int,
    hashes: Callable[[int], bytes | None],
    version: int,
) -> BlockContext:
    no_terms = (ChannelTerms(0, 0),)
    context = BlockContext(
        number=block.number,
        timestamp=block.timestamp,
        coinbase=parent.coinbase if block.coinbase is None else block.coinbase,
        gas_limit=parent.gas_limit if block.gas_limit is None else block.gas_limit,
        base_fee=default_base_fee if block.base_fee is None else small(block.base_fee),
        parent_hash=parent_hash,
        reference=ShardReference(block.beacon_root, 0, 0, block.prev_randao, no_terms, (EMPTY_CHANNEL,)),
        block_hash=hashes,
        version=version,
    )
    return context if block.blob_base_fee is None else replace(context, blob_base_fee=small(block.blob_base_fee))


def _header(block: BlockToSimulate, context: BlockContext, result: SimulatedResult) -> ShardHeader:
    return ShardHeader(
        parent_hash=context.parent_hash,
        uncles_hash=EMPTY_UNCLES_HASH,
        coinbase=context.coinbase,
        state_root=result.state_root,
        transactions_root=result.transactions_root,
        receipts_root=result.receipts_root,
        logs_bloom=result.logs_bloom,
        difficulty=0,
        number=block.number,
        gas_limit=context.gas_limit,
        gas_used=result.gas_used,
        timestamp=block.timestamp,
        extra_data=b"",
        prev_randao=block.prev_randao,
        nonce=EMPTY_NONCE,
        base_fee_per_gas=context.base_fee,
        withdrawals_root=EMPTY_TRIE_ROOT,
        blob_gas_used=0,
        excess_blob_gas=0,
        parent_beacon_block_root=block.beacon_root,
        requests_hash=NO_REQUESTS_HASH,
    )


def _simulated_block(header: ShardHeader, block_hash: bytes, result: SimulatedResult) -> SimulatedBlock:
    encoded = header.encode()
    raws = encode_list(b"".join(encode_text(raw) for raw in result.raws))
    size = len(encode_list(encoded + raws + encode_list(b"") + encode_list(b"")))
    calls = []
    first_log = 0
    for index, ((outcome, most, logs), transaction) in enumerate(zip(result.calls, result.transactions, strict=True)):
        views = tuple(_log(log, header, block_hash, transaction.hash, index, first_log + i) for i, log in enumerate(logs))
        first_log += len(logs)
        calls.append(SimulatedCall(outcome, most, views))
    return SimulatedBlock(block_hash, encoded, size, result.transactions, tuple(calls))


def _log(log: Log, header: ShardHeader, block_hash: bytes, transaction_hash: bytes, index: int, position: int) -> LogView:
    place = (header.number, block_hash, transaction_hash, index, position, header.timestamp)
    return LogView(log.address, log.topics, log.data, *place)
