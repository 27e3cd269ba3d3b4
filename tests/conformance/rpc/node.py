"""The real JSON-RPC server, admission, pool and shard executor on the specification's chain, without network or consensus."""

from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from types import SimpleNamespace
from typing import Any, cast

import trio

from node.admission.submission import Admission
from node.backend.shard_reads import ShardReads
from node.core.chains.shard.chain import ShardChain
from node.core.chains.tree import BlockEntry
from node.core.core import Core
from primitives.blocks import ChannelTerms, ShardReference
from primitives.errors import InvalidTransaction
from primitives.genesis import Genesis
from primitives.headers import ShardHeader
from primitives.receipts import EMPTY_CHANNEL
from shard.database import MemoryDatabase
from shard.pool import Pool, PoolLimits
from shard.results import HeadInfo
from shard.time_limits import CPU_LIMIT_MS
from tests.node.clocks import UntimedExecutor
from tests.node.rpc.fake import Client, FakeNode


def _chain(head: HeadInfo, genesis: Genesis) -> Any:
    """Return a fake `ShardChain` with the parts that admission and `ShardReads` use: a fixed final head and a pool."""
    result = head.result
    record = SimpleNamespace(height=result.number, hash=result.hash)
    info: Any = SimpleNamespace(height=result.number, root=result.hash)
    held = BlockEntry(info, b"", outcome=SimpleNamespace(result=result))
    version = ShardHeader.decode(result.header).version
    beacon = SimpleNamespace(final_state=SimpleNamespace(shards=[record]), upgrades=SimpleNamespace(active=version))
    fork = genesis.parameters.chain_config(0).fork_at(result.timestamp, version)
    return SimpleNamespace(number=0, tree=SimpleNamespace(head=held), beacon=beacon, pool=Pool(PoolLimits()), next_fork=lambda _: fork)


class _Reads(ShardReads):
    """Reads of a chain without consensus, whose next block follows one second after its head."""

    def _cpu_limit_ms(self) -> int:
        return CPU_LIMIT_MS

    def _next_header(self, clock: int) -> Any:
        parent = self._chain.tree.head.outcome.result
        terms = (ChannelTerms(0, 0),) * 2
        return parent, parent.timestamp, bytes(20), ShardReference(bytes(32), 0, 0, bytes(32), terms, (EMPTY_CHANNEL,) * len(terms))


class _Core:
    """A fake core that only adds transactions to its pool."""

    def __init__(self, genesis: Genesis, chain: Any) -> None:
        self.context = SimpleNamespace(parameters=genesis.parameters, genesis=genesis, runs_all_validators=True)
        self.production = None
        self.shards = {0: chain}

    def submit(self, shard: int, root: bytes, submissions: Any, now: Any) -> Any:
        results: list[Any] = []
        for submission in submissions:
            try:
                results.append(self.shards[shard].pool.add(*submission[:4], now.monotonic_ms))
            except InvalidTransaction as error:
                results.append(error)
        return results, []


@asynccontextmanager
async def serve(genesis: Genesis, database: MemoryDatabase) -> AsyncIterator[Client]:
    """Start the server and provide a client for shard 0."""
    async with trio.open_nursery() as nursery:
        executor = UntimedExecutor(genesis, 0, database)
        chain = _chain(await executor.start(nursery), genesis)
        core = cast(Core, _Core(genesis, chain))
        now = SimpleNamespace(monotonic_ms=0, wall_ms=0)
        ignore: Any = lambda *_: None  # noqa: E731
        admission = Admission(core, {0: executor}, cast(Any, lambda: now), ignore, ignore, ignore, ignore)
        nursery.start_soon(admission.run)
        node: Any = FakeNode()
        node.genesis, node.shards = genesis, [_Reads(cast(ShardChain, chain), executor, admission.submit, lambda: 0)]
        node.shards += [None] * (genesis.parameters.shard_count - 1)
        try:
            yield Client(node=node)
        finally:
            await executor.stop()
            nursery.cancel_scope.cancel()
