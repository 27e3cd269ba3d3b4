"""The limits of a network's blocks, which follow the speed of its validators."""

from __future__ import annotations

from collections.abc import Callable, Sequence

import msgspec

from node.core.building.limits import Limits
from node.core.context import Context
from node.core.production.network.code_gas_limit import CodeGasLimit, ProposedBlock
from node.core.production.network.execution_budget import ExecutionBudget
from node.core.production.network.size_limit import SizeLimit
from shard.results import BlockResult, BuildContext, BuiltBlock


class AdaptiveLimits(Limits):
    """Keeps blocks small enough for a quorum to download and execute them before their view times out.

    Three controllers share that. `ExecutionBudget` limits this node's CPU time, which suits validators that are a few times slower.
    `CodeGasLimit` counts gas instead, because a validator with another engine can be a thousand times slower on some code.
    `SizeLimit` counts bytes, for slow links.
    """

    keeps_sending_order = False
    detects_endless_loops = True
    hurries_proposals = True

    def __init__(self, context: Context) -> None:
        self._context = context
        self.budget = ExecutionBudget(context.parameters.execution_budget_ms // 2)
        self._code_gas = CodeGasLimit(context.parameters)
        self._size = SizeLimit(context.parameters)

    @property
    def bytes_max(self) -> int | None:
        return self._size.bytes_max

    @property
    def code_gas_max(self) -> int | None:
        return self._code_gas.gas_max

    def extra_code_gas(self, cpu_limit_ms: int) -> int:
        return self._code_gas.extra_gas(cpu_limit_ms)

    def apply(self, context: BuildContext, above_head: Sequence[BlockResult]) -> BuildContext:
        work_ms = self.budget.next([result.hash for result in above_head])
        return msgspec.structs.replace(context, work_ms_max=work_ms, code_gas_max=self._code_gas.gas_max, bytes_max=self.bytes_max)

    def on_built(self, block_hash: bytes) -> None:
        self.budget.on_built(block_hash)

    def on_proposed(self, built: BuiltBlock, delta_ms: int, *, has_all_stake: bool) -> None:
        # Without other validators, a delay is this machine's own. Such a block only brings the end of an earlier limit closer.
        code_gas = 0 if has_all_stake else built.code_gas
        size_bytes = 0 if has_all_stake else len(built.block)
        block = ProposedBlock(built.result.hash, code_gas, built.worked_ms, self._context.now.monotonic_ms, delta_ms, size_bytes)
        self._code_gas.on_proposed(block)
        self._size.on_proposed(block)

    def on_view(self, notarized: Callable[[], bytes]) -> None:
        root = notarized()
        now_ms = self._context.now.monotonic_ms
        self._code_gas.on_view(root, now_ms)
        self._size.on_view(root, now_ms, has_slow_links=self._context.has_slow_links)

    def on_final(self, block_hash: bytes) -> None:
        self.budget.on_final(block_hash)
