"""Reads a chain's clock. Deadlines in contracts count by it, and it may be far from this machine's clock."""

from __future__ import annotations

import re
import time

from primitives.errors import UserError
from shardnet.client.blocks import final_block
from shardnet.client.rpc import ShardClient, suppress_unless_busy

TIMESTAMP_PROBE = "0x4260005260206000f3"
"""Creation code that returns `block.timestamp`."""
REUSE_SECONDS = 1.0
"""Age up to which `ChainClock.recent` uses a reading again."""
_TIMESTAMP_WORD = re.compile(r"0x0{48}[0-9a-fA-F]{16}")


class ChainClock:
    """The Unix time that a chain's next block would have. Several threads may share one clock.

    The latest block's timestamp is not enough: it is old on an idle or stalled chain, and misses `evm_increaseTime`.
    The time can stand still, and goes back when a development chain is reverted. Measure local intervals with `time.monotonic`.
    """

    def __init__(self, rpc: ShardClient) -> None:
        self._rpc = rpc
        self._reading: tuple[float, float] | None = None
        """The chain's time, and the value of `time.monotonic` when it was read."""

    def now(self) -> int:
        """Read the time from the node. If that fails, continue from the last reading, or raise UserError if there is none."""
        try:
            found = float(self._read())
        except UserError:
            if self._reading is None:
                raise
            found = self._extrapolate()
        self._reading = found, time.monotonic()
        return int(found)

    def recent(self) -> int:
        """Return the time, and read it only if the last reading is `REUSE_SECONDS` old. A jump may show that much later."""
        if self._reading is None or time.monotonic() >= self._reading[1] + REUSE_SECONDS:
            return self.now()
        return self.estimate()

    def estimate(self) -> int:
        """Return the last reading plus the time since then, without any I/O. Call `now` first."""
        return int(self._extrapolate())

    def _extrapolate(self) -> float:
        assert self._reading is not None, "the clock was never read"
        found, read_at = self._reading
        return found + time.monotonic() - read_at

    def _read(self) -> int:
        with suppress_unless_busy():
            word = self._rpc.call("eth_call", {"data": TIMESTAMP_PROBE}, "pending")
            if _TIMESTAMP_WORD.fullmatch(str(word)):
                return int(word, 16)
        return final_block(self._rpc, 0).timestamp  # Some foreign chains have no pending block.
