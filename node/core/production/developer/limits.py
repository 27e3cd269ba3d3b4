"""The limits of a development node's blocks: only those of the rules."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from node.core.building.limits import Limits
from shard.results import BlockResult, BuildContext, BuiltBlock


class RuleLimits(Limits):
    """Lets a block take all that the rules allow, in the order of sending. So its content does not depend on the machine's speed."""

    keeps_sending_order = True
    detects_endless_loops = False
    hurries_proposals = False

    @property
    def bytes_max(self) -> None:
        return None

    @property
    def code_gas_max(self) -> None:
        return None

    def extra_code_gas(self, cpu_limit_ms: int) -> int:
        return 0

    def apply(self, context: BuildContext, above_head: Sequence[BlockResult]) -> BuildContext:
        return context

    def on_built(self, block_hash: bytes) -> None:
        pass

    def on_proposed(self, built: BuiltBlock, delta_ms: int, *, has_all_stake: bool) -> None:
        pass

    def on_view(self, notarized: Callable[[], bytes]) -> None:
        pass

    def on_final(self, block_hash: bytes) -> None:
        pass
