"""The limits of a network's blocks, which follow the speed of its validators."""

from __future__ import annotations

from collections.abc import Callable, Sequence

import msgspec

from node.core.building.limits import Limits
from node.core.context import Context
from node.core.production.network.code_gas_limit import CodeGasLimit, ProposedBlock
from node.core.production.network.execution_budget import ExecutionBudget
from shard.results import BlockResult, BuildContext, BuiltBlock


class AdaptiveLimits(Limits):
    """Keeps blocks small enough for a quorum to execute them before their view times out.

    Two controllers share the job. `ExecutionBudget` limits this node's CPU time, which suits validators that are a few times slower.
    `CodeGasLimit` counts gas instead, because a validator with another engine can be a thousand times slower on some code.
    """

    keeps_sending_order = False
    detects_endless_loops = True
    hurries_proposals = True

    def __init__(self, context: Context) -> None:
        self._context = context
        self.budget = ExecutionBudget(context.parameters.execution_budget_ms // 2)
        self._code_gas = CodeGasLimit(context.parameters)

    @property
    def code_gas_max(self) -> int | None:
        return self._code_gas.gas_max

    def extra_code_gas(self, cpu_limit_ms: int) -> int:
        return self._code_gas.extra_gas(cpu_limit_ms)

    def apply(self, context: BuildContext, above_head: Sequence[BlockResult]) -> BuildContext:
        work_ms = self.budget.next([result.hash for result in above_head])
        return msgspec.structs.replace(context, work_ms_max=work_ms, code_gas_max=self._code_gas.gas_max)

    def on_built(self, block_hash: bytes) -> None:
        self.budget.on_built(block_hash)

    def on_proposed(self, built: BuiltBlock, delta_ms: int, *, has_all_stake: bool) -> None:
        # Without other validators, a delay is this machine's own. Such a block only brings the end of an earlier limit closer.
        code_gas = 0 if has_all_stake else built.code_gas
        self._code_gas.on_proposed(ProposedBlock(built.result.hash, code_gas, built.worked_ms, self._context.now.monotonic_ms, delta_ms))

    def on_view(self, notarized: Callable[[], bytes]) -> None:
        self._code_gas.on_view(notarized(), self._context.now.monotonic_ms)

    def on_final(self, block_hash: bytes) -> None:
        self.budget.on_final(block_hash)
