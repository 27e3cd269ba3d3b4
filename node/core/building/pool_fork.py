"""Keeps a shard's pool valid when the hard fork changes (docs/reference/json-rpc.md#when-the-fork-changes)."""

from __future__ import annotations

from collections.abc import Callable
from typing import TypeVar

import msgspec

from node.core.context import Context
from primitives.errors import InvalidTransaction, TransactionReason
from primitives.forks import Fork
from shard.pool import DropReason, Pool, PoolTransaction
from shard.results import BuiltBlock, FillProgress, RejectedTransaction
from shard.transactions.checks import check_for_fork

_FORK_CODES = frozenset({TransactionReason.INTRINSIC_GAS.code, TransactionReason.INIT_CODE_SIZE.code, TransactionReason.GAS_CAP.code})
"""The reasons for which `check_for_fork` rejects a transaction."""
Report = TypeVar("Report", FillProgress, BuiltBlock)


class PoolFork:
    """Makes a pool follow the fork of the next block. `next_fork` returns that fork, given the Unix time in ms."""

    def __init__(self, context: Context, shard: int, pool: Pool, next_fork: Callable[[int], Fork]) -> None:
        self._context = context
        self._chain = context.parameters.chain_config(shard)
        self._pool = pool
        self._next_fork = next_fork
        self._checked: Fork | None = None
        """The fork against which the whole pool was last checked."""

    def recheck(self) -> None:
        """If the fork has changed, drop the transactions that it rejects. The builder would never try those behind a nonce gap."""
        fork = self._next_fork(self._context.now.wall_ms)
        if fork is self._checked:
            return
        self._checked = fork
        for pooled in self._pool.by_arrival():
            if error := self._error_of(pooled, fork):
                self._pool.discard(pooled.hash, DropReason.INVALID, self._context.now.monotonic_ms, error)

    def review(self, report: Report) -> Report:
        """Return the executor's report, with its rejections by fork judged under the next block's fork.

        A block that was started before a fork change rejects transactions that the new fork accepts. Those stay in the pool.
        """
        if not report.rejected:
            return report
        return msgspec.structs.replace(report, rejected=tuple(filter(None, map(self._judge, report.rejected))))

    def _judge(self, rejected: RejectedTransaction) -> RejectedTransaction | None:
        pooled = self._pool.get(rejected.hash)
        if pooled is None or rejected.code not in _FORK_CODES:
            return rejected
        error = self._error_of(pooled, self._next_fork(self._context.now.wall_ms))
        return RejectedTransaction(rejected.hash, rejected.code, error) if error else None

    def _error_of(self, pooled: PoolTransaction, fork: Fork) -> str:
        try:
            check_for_fork(pooled.transaction, pooled.sender, self._chain, fork)
        except InvalidTransaction as error:
            return f"under {fork.name.capitalize()}, {error.message}"
        return ""
