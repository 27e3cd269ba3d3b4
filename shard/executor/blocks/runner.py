"""The steps that building a block and importing one have in common, so that both compute the same result."""

from __future__ import annotations

from collections.abc import Callable

from primitives.blocks import ShardReference
from primitives.headers import ShardHeader
from primitives.parameters import Parameters
from primitives.receipts import Summary
from shard.callbacks import read_pending_callback
from shard.engine.interface import BlockContext, BlockExecution, Engine
from shard.executor.blocks.crashes import CrashRecord
from shard.executor.blocks.records import ExecutedBlock, records_of
from shard.executor.blocks.rules import supply_after
from shard.executor.blocks.terms import HeaderTerms, read_terms
from shard.executor.store.chain import read_parent
from shard.executor.store.store import BlockStore, ancestor_hashes
from shard.results import BlockResult
from shard.transactions import Transaction, decode_transaction, stateless_check_of


class BlockRunner:
    """Decodes a shard's transactions, starts the execution of its blocks, and stores them. `genesis_supply` is in wei."""

    def __init__(
        self, store: BlockStore, engine: Engine, parameters: Parameters, shard: int, genesis_supply: int, crashes: CrashRecord
    ) -> None:
        self.parameters = parameters
        self.shard = shard
        self.crashes = crashes
        self._store = store
        self._engine = engine
        self._genesis_supply = genesis_supply
        self._check_stateless = stateless_check_of(parameters, shard)

    def supply_after(self, summary: Summary) -> int | None:
        """Return how many wei the shard should hold after a block, or None if the network's rules have no supply check."""
        return supply_after(self._genesis_supply, summary, self.parameters)

    def parent(self, parent_hash: bytes) -> tuple[BlockResult, ShardHeader, Summary]:
        """Return the result, header and summary of a new block's parent. Raise `InvalidBlock` (WRONG_PARENT) if it is not stored."""
        return read_parent(self._store, parent_hash)

    def terms(self, parent: ShardHeader, root: bytes, reference: ShardReference, coinbase: bytes) -> HeaderTerms:
        """Return the header fields that a child of `parent` must have, if it starts from the state at `root`."""
        return read_terms(self._engine, self.parameters, parent, root, reference, coinbase)

    def callback_price(self, root: bytes, call_id: bytes) -> int:
        """Return the gas price in wei that a call's callback has prepaid, or 0 if none is pending in the state at `root`."""
        pending = read_pending_callback(lambda address, slot: self._engine.storage(root, address, slot), call_id)
        return 0 if pending is None else pending.price

    def begin(
        self,
        parent_hash: bytes,
        parent: ShardHeader,
        root: bytes,
        before: Summary,
        terms: HeaderTerms,
        timestamp: int,
        version: int,
        may_open: Callable[[bytes, bytes], bool],
    ) -> BlockExecution:
        """Return the execution of a child of `parent` on the state at `root`. After a crash at that height, it uses the fallback engine.

        `may_open(storage_root, code_hash)` returns whether the block may activate a contract that has moved here from another shard.
        """
        ancestors = ancestor_hashes(self._store, parent, parent_hash)
        context = BlockContext(
            number=parent.number + 1,
            timestamp=timestamp,
            coinbase=terms.coinbase,
            gas_limit=terms.gas_limit,
            base_fee=terms.base_fee,
            parent_hash=parent_hash,
            reference=terms.reference,
            block_hash=ancestors,
            version=version,
            supply=self.supply_after(before),
            is_whole=may_open,
        )
        if self._store.rings is not None:
            self._store.rings.load(root)
        self.crashes.height = context.number
        engine = self._engine.fallback() if self.crashes.needs_fallback(context.number) else self._engine
        return engine.begin(root, context)

    def decode(self, raw: bytes) -> Transaction:
        """Return a decoded transaction that has passed the stateless checks. Raise `InvalidTransaction` otherwise."""
        transaction = decode_transaction(raw, impersonation=self.parameters.developer_controls)
        self._check_stateless(transaction)
        return transaction

    def store(self, executed: ExecutedBlock, seconds: float) -> BlockResult:
        """Store a block whose execution took `seconds`, and return its result."""
        block, transactions, outgoing, load = records_of(executed, self.shard, self.parameters, round(seconds * 1000))
        self._store.put_block(block, executed.body, transactions, outgoing, executed.result.writes, load, executed.result.rings)
        return block.result
