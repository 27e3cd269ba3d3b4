"""Warns of a full Outbox and of closed channels, and names the option that raises their limits (docs/guide/congestion.md).

Any sender can cause both, so they never make the node unhealthy.
"""

from __future__ import annotations

import logging

from node.core.core import Core
from primitives.settings.message_limit import SendingLimit
from primitives.support.log_events import LogEvent

WARNING_SECONDS = 60.0
"""Time for which a full Outbox stays a warning. It is also the least time between two log lines for one shard."""
_LOG = logging.getLogger("shardnet.node")


class Congestion:
    """Remembers when this node's blocks last left transactions waiting for room in Outbox."""

    def __init__(self, core: Core) -> None:
        self._core = core
        self._deferred_at: dict[str, float] = {}
        self._logged_at: dict[str, float] = {}
        self._messages = 0
        """The limit that the recorded deferrals have met."""

    def record_deferral(self, shard: str, now_seconds: float) -> None:
        """Record that a block of the shard with this metric label has deferred transactions, and log it unless that was done recently."""
        self._forget_if_raised()
        self._deferred_at[shard] = now_seconds
        if shard not in self._logged_at or now_seconds - self._logged_at[shard] >= WARNING_SECONDS:
            self._logged_at[shard] = now_seconds
            _LOG.warning(LogEvent("outbox_full", "outbox_full {advice}", advice=self._outbox_warning([shard])))

    def warnings(self, now_seconds: float) -> list[str]:
        """Return at most two sentences: one for the shards whose Outbox was full recently, and one for the closed channels."""
        self._forget_if_raised()
        found = []
        if full := sorted(shard for shard, at in self._deferred_at.items() if now_seconds - at < WARNING_SECONDS):
            found.append(self._outbox_warning(full))
        records = self._core.beacon.final_state.shards
        closed = [(source, target) for source, record in enumerate(records) for target in range(len(records)) if record.closed[target]]
        if closed:
            source, target = closed[0]
            others = f" (and {len(closed) - 1} more)" if len(closed) > 1 else ""
            problem = f"the channel from shard {source} to shard {target}{others} is closed until its backlog has halved"
            found.append(f"{problem}: send less; for wider channels, {self._limit().remedy}")
        return found

    def _forget_if_raised(self) -> None:
        """Drop the deferrals from before an upgrade that changed the limit. They say nothing about the new one."""
        if (messages := self._limit().messages) != self._messages:
            self._messages = messages
            self._deferred_at.clear()

    def _outbox_warning(self, shards: list[str]) -> str:
        limit = self._limit()
        size = self._core.context.parameters.limits(self._core.beacon.upgrades.active).outbox_bytes_per_block_max
        problem = f"transactions of shard {', '.join(shards)} have waited for room in Outbox"
        return f"{problem}, which takes {limit.amount} and {size:,} bytes per block: {limit.remedy}"

    def _limit(self) -> SendingLimit:
        parameters = self._core.context.parameters
        version = self._core.beacon.upgrades.active
        return SendingLimit(parameters.rules_version_of(version), parameters.limits(version).receipts_per_block_max)
