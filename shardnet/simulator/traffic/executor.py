"""The real executor of a shard, which also reports its blocks to the replay's ledger."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from typing import Protocol

from p2p.messages import STATE_BYTES_MAX
from primitives.blocks import ShardBlock, ShardReference
from primitives.errors import ShardnetError
from primitives.genesis import Genesis
from primitives.receipts import CrossShardReceipt
from shard.engine.interface import Meter
from shard.engines import DEFAULT_ENGINE
from shard.executor.store.schema import StoredTransaction
from shard.results import BlockResult, FinalizedBlock
from shard.transactions import Transaction
from shard.views import small
from shardnet.simulator.executors.reference import ReferenceExecutor
from shardnet.simulator.node import SimulatedNode
from shardnet.simulator.traffic.accounts import row_of
from shardnet.simulator.traffic.indexed_disk import IndexedDisk
from shardnet.simulator.traffic.ledger import Block, Ledger, Mined, Witness


class Surroundings(Protocol):
    """The parts of the simulated network that an executor uses."""

    genesis: Genesis
    now_ms: int
    nodes: list[SimulatedNode]
    ledger: Ledger

    def transaction(self, raw: bytes) -> tuple[Transaction, bytes]: ...


class RecordingDisk(IndexedDisk):
    """One node's copy of a shard."""

    def __init__(self, world: Surroundings, shard: int, node: int) -> None:
        super().__init__(world.genesis, shard)
        self.witness = Witness()
        self._world = world
        self._node = node

    def open(self) -> RecordingExecutor:
        return RecordingExecutor(self, self._world, self._shard, self._node)


class RecordingExecutor(ReferenceExecutor):
    """Executes every block itself, on the default engine."""

    state_bytes_max = STATE_BYTES_MAX

    def __init__(self, disk: RecordingDisk, world: Surroundings, shard: int, node: int) -> None:
        super().__init__(disk, world.genesis, shard, DEFAULT_ENGINE)
        self.witness = disk.witness
        self._world = world
        self._node = node

    def execute(
        self,
        block: bytes,
        reference: ShardReference,
        coinbase: bytes,
        available: Mapping[int, tuple[CrossShardReceipt, ...]] | None = None,
        meter: Meter | None = None,
    ) -> BlockResult:
        self._learn_senders(block)
        return super().execute(block, reference, coinbase, available, meter)

    def _learn_senders(self, block: bytes) -> None:
        """Spare each node the recovery of the same signatures."""
        with suppress(ShardnetError):  # The execution reports what is wrong with the block.
            known = map(self._world.transaction, ShardBlock.decode(block).transactions)
            self.senders.learn((transaction.hash, sender) for transaction, sender in known)

    def finalize(self, block_hash: bytes) -> tuple[FinalizedBlock, ...]:
        blocks = super().finalize(block_hash)
        for block in blocks:
            self.witness.confirmed_ms.setdefault(block.hash, self._world.now_ms)
            if block.hash not in self._world.ledger.confirmed:
                self._world.ledger.confirmed[block.hash] = self._describe(block)
        return blocks

    def set_finalized(self, height: int) -> None:
        before = self.chain.finalized_number
        super().set_finalized(height)
        for number in range(before + 1, self.chain.finalized_number + 1):
            if (block := self._world.ledger.confirmed.get(self.canonical(number) or b"")) is not None:
                self.witness.finalized_ms.setdefault(block.hash, self._world.now_ms)
                block.finalized_ms = block.finalized_ms or self._world.now_ms

    def total_wei(self, block_hash: bytes) -> int | None:
        """Return None, so that the checks do not read every account at each crosslink. The audit calls `sum_balances` once instead."""
        return None

    def sum_balances(self, block_hash: bytes) -> int | None:
        return super().total_wei(block_hash)

    def _describe(self, block: FinalizedBlock) -> Block:
        body = self.body(block.hash)
        result = self.result(block.hash)
        assert body is not None, "a final block is stored"
        assert result is not None, "a final block was executed"
        inbound = ShardBlock.decode(body).inbound
        stored = list(self.store.transactions(block.hash))
        users = stored[len(inbound) :]
        beacon = self.parameters.beacon
        pool = self._world.nodes[self._node].core.shards[self.shard].pool
        return Block(
            shard=self.shard,
            number=block.number,
            hash=block.hash,
            parent=result.parent,
            confirmed_ms=self._world.now_ms,
            transactions=[_mined(self._world.ledger.rows[each.hash], each) for each in users],
            deliveries=[_mined(row_of(each.amount), stored[place]) for place, each in enumerate(inbound) if each.source != beacon],
            messages_sent=sum(end - first for chain, (first, end) in block.sent.items() if chain != beacon),
            gas_used=block.gas_used,
            beacon_gas=sum(stored[place].gas_used for place, each in enumerate(inbound) if each.source == beacon),
            size_bytes=len(body),
            base_fee_wei=small(result.base_fee),
            next_base_fee_wei=small(block.next_base_fee),
            pooled=len(pool) - sum(pool.get(each.hash) is not None for each in users),
        )


def _mined(row: int, stored: StoredTransaction) -> Mined:
    return Mined(row, stored.gas_used, stored.gas_used * small(stored.effective_gas_price), stored.status == 1)
