"""Watches a crowd raise a shard's base fee, and ends the scenario if the crowd is too small or too slow for that."""

from __future__ import annotations

from shardnet.apps.scenarios import crowd
from shardnet.apps.scenarios.chain import NotPlayed, ScenarioShard

RISE_BLOCKS = 100
RISE_PERCENT_MIN = 25
"""The base fee must rise by more than this within every `RISE_BLOCKS` blocks. Two full blocks are enough."""


class RisingFee:
    """The end of a phase that lasts until the base fee reaches the crowd's fee cap. Pass `is_at_cap` to `Crowd.pay`."""

    def __init__(self, chain: ScenarioShard) -> None:
        self._chain = chain
        self._height, fee = self._latest()
        self._fee = min(fee, crowd.FEE_START)  # The fee that `raise_fees` has set may not be in a block yet.

    def is_at_cap(self) -> bool:
        """Return whether the base fee is too high for the crowd's payments. Raise NotPlayed if it has stopped rising."""
        height, fee = self._latest()
        if fee > crowd.FEE_MAX - crowd.TIP:
            return True
        if height >= self._height + RISE_BLOCKS:
            if 100 * fee <= (100 + RISE_PERCENT_MIN) * self._fee:
                raise NotPlayed(
                    f"the crowd does not fill the blocks of shard {self._chain.shard} enough to raise the base fee, which is "
                    f"{fee / 10**9:.3g} gwei after {height - self._height:,} more blocks: start a network with a lower --gas-limit, "
                    "or a longer --block-time and --idle-block-time"
                )
            self._height = height
            self._fee = fee
        return False

    def _latest(self) -> tuple[int, int]:
        """Return the number and the base fee of the shard's latest block."""
        block = self._chain.ask("eth_getBlockByNumber", "latest", False)
        return int(block["number"], 16), int(block["baseFeePerGas"], 16)
