"""The real shard executor, with a real EVM, over a simulated disk."""

from __future__ import annotations

from primitives.genesis import Genesis
from primitives.headers import ShardHeader
from shard.engine.engines import make_engine
from shard.executor.executor import ShardExecutor
from shard.executor.schema import STATE_TABLE, StateReader
from shardnet.simulator.storage import CrashingDatabase


class ReferenceDisk(CrashingDatabase):
    """The in-memory database of one shard on one node. Its `open` method returns a real executor that uses it."""

    def __init__(self, genesis: Genesis, shard: int, engine: str = "reference") -> None:
        super().__init__()
        self._genesis, self._shard, self._engine = genesis, shard, engine

    def open(self) -> ReferenceExecutor:
        engine = make_engine(self._engine, self._genesis.parameters, self._shard, StateReader(self))
        return ReferenceExecutor(self, self._genesis, self._shard, engine, lambda: 0.0)


class ReferenceExecutor(ShardExecutor):
    """The real shard executor, extended with the queries that the simulator's checks need."""

    def canonical(self, height: int) -> bytes | None:
        return self.store.canonical(height)

    def account(self, address: bytes, block_hash: bytes | None = None) -> tuple[int, int]:
        result = self.latest.result if block_hash is None else self.result(block_hash)
        assert result is not None, "asked of a block executed here"
        account = self.engine.account(ShardHeader.decode(result.header).state_root, address)
        return account.nonce, account.balance

    def holds_state(self, block_hash: bytes) -> bool:
        result = self.result(block_hash)
        assert result is not None, "asked of a block executed here"
        return self.store.database.get(STATE_TABLE + ShardHeader.decode(result.header).state_root) is not None

    def total_wei(self, block_hash: bytes) -> int | None:
        result = self.result(block_hash)
        if result is None:
            return None
        return sum(account.balance for _, account in self.engine.iterate_accounts(ShardHeader.decode(result.header).state_root))
