"""The builder drops transactions that the executor could not fit into any block, and budgets its time."""

import logging
from types import SimpleNamespace

import pytest

from node.core.building.builder import Builder
from node.core.building.pending_block import BACKLOG_TRANSACTIONS
from node.core.production.network.limits import AdaptiveLimits
from node.monitoring.logs import log_observation
from primitives.parameters import Parameters
from shard.pool import Pool, PoolLimits
from shard.results import FillProgress
from tests.shard.pool.making import ALICE, RICH, make


def test_too_slow_transaction_is_dropped_and_logged(caplog: pytest.LogCaptureFixture) -> None:
    context = SimpleNamespace(
        now=SimpleNamespace(monotonic_ms=0), parameters=Parameters(), observe=lambda name, **labels: log_observation(name, labels)
    )
    pool, slow = Pool(PoolLimits()), make(ALICE, 0)
    pool.add(slow, ALICE, 0, RICH, 0)
    Builder(context, 1, pool, SimpleNamespace(cpu_limit_ms=2000), AdaptiveLimits(context)).drop_rejected(
        FillProgress(0, False, 1.0, (), (slow.hash,))
    )
    assert len(pool) == 0
    assert "(more than 2 s of processor time)" in pool.why_dropped(slow.hash).explain()
    told = f"transaction_dropped chain=1 hash=0x{slow.hash.hex()} sender=0x{ALICE.hex()} reason=too_slow limit=build_budget_ms"
    assert [(record.levelno, record.getMessage()) for record in caplog.records] == [(logging.WARNING, told)]


@pytest.mark.parametrize(
    ("pooled", "is_flooded", "budget_ms"), [(1, False, 250), (BACKLOG_TRANSACTIONS, False, 83), (BACKLOG_TRANSACTIONS, True, 250)]
)
def test_backlog_shortens_the_budget_unless_one_timeout_could_use_it_up(pooled, is_flooded, budget_ms):
    context = SimpleNamespace(now=SimpleNamespace(monotonic_ms=0), parameters=Parameters())
    pool = Pool(PoolLimits())
    for number in range(pooled):
        transaction = make(number.to_bytes(20), 0)
        pool.add(transaction, number.to_bytes(20), 0, RICH, 0)
    if is_flooded:
        pool.postpone(transaction.hash, 0)
    deadlines = []
    builder = Builder(context, 1, pool, SimpleNamespace(has_all_stake=False), AdaptiveLimits(context))
    builder.pending_block = SimpleNamespace(seal_by=deadlines.append)
    builder.seal(is_prepared=False)
    assert deadlines == [budget_ms]
