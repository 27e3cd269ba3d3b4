"""The targets of the loads that grow the state. Each applies to one kind and number of transactions, on the default fresh network."""

from __future__ import annotations

from benchmarks.load.compare import Comparison, ShardComparison
from benchmarks.load.outcome import Outcome
from benchmarks.load.request import ANVIL, BLOCK_SECONDS, GAS_LIMIT, Request
from benchmarks.load.workload import Kind
from benchmarks.statistics import Figure

SHARE_OF_ANVIL_MIN = {(Kind.TRANSFER, 200_000): 1.2, (Kind.ERC20, 100_000): 1.2}
"""The least rate relative to anvil's."""
CPU_GROWTH_MAX = {(Kind.TRANSFER, 200_000): 1.25, (Kind.TRANSFER, 1_000_000): 1.6}
"""The most CPU time per transaction in the last tenth, relative to the first."""


def judge(request: Request, result: Outcome | Comparison | ShardComparison) -> list[Figure]:
    """Return the figures of a result that have a target. Return none if a transaction of either side did not succeed."""
    if isinstance(result, ShardComparison) or not _has_targets(request):
        return []
    sides = {"shardnet": [result]} if isinstance(result, Outcome) else result.sides
    if any(run.mined_transactions < run.transactions for runs in sides.values() for run in runs):
        return []
    load = request.workload.kind, request.workload.transactions
    figures = []
    if load in SHARE_OF_ANVIL_MIN and isinstance(result, Comparison) and result.other_name == ANVIL:
        figures.append(Figure.of_pairs("load", "share of anvil's rate", result.ratios, target=SHARE_OF_ANVIL_MIN[load], at_least=True))
    growth = [run.tenths.cpu_ratio for run in sides["shardnet"] if run.tenths and run.tenths.cpu_ratio]
    if load in CPU_GROWTH_MAX and growth:
        figures.append(Figure.of_pairs("load", "CPU time per transaction, last / first tenth", growth, target=CPU_GROWTH_MAX[load]))
    return figures


def _has_targets(request: Request) -> bool:
    """Return whether a request pays new receivers at full speed, on a fresh network like the one that the targets were set for."""
    settings = request.settings
    is_default = (settings.nodes, settings.shards, settings.gas_limit) == (1, 1, GAS_LIMIT)
    # A fast machine needs shorter blocks to fill ten of them.
    is_default = is_default and settings.block_time_ms <= 1000 * BLOCK_SECONDS
    is_full_speed = request.per_second is None and not request.workload.prices.has_state_gas
    return request.workload.has_new_receivers and not request.rpc and is_default and is_full_speed
