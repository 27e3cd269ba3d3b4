"""The limits on cross-shard messages that depend on a block's version (docs/reference/protocol/receipts.md#limits)."""

from __future__ import annotations

from typing import Any, NamedTuple

from primitives.rules import BLOCK_RULES

MESSAGES_PER_BLOCK = 500
"""The messages that a block may send by default, unless the rules have wide channels."""
MESSAGES_PER_BLOCK_MAX = 4096
"""The most receipts that a block can deliver. A source that sent more would only fill its channel."""
INBOUND_BYTES = 524_288
"""The default of the parameter `inbound_bytes_max`."""
_OUTBOX_BYTES_PER_MESSAGE = 400
_INBOUND_BYTES_PER_MESSAGE = 384
_BACKLOG_MIN = 10_000
_BACKLOG_BLOCKS = 10
"""A channel holds this many full blocks. Healthy traffic takes up to three, because the beacon chain learns of deliveries later."""


class BlockLimits(NamedTuple):
    """The limits of a block's messages and of a channel's backlog. Each field overrides the genesis parameter of the same name."""

    receipts_per_block_max: int
    """Maximum number of cross-shard messages that one block may send."""
    outbox_bytes_per_block_max: int
    """Size limit of the messages that one block may send, in bytes. Each counts as 384 bytes plus its data."""
    channel_backlog_max: int
    """Maximum number of undelivered messages from one chain to another."""

    @classmethod
    def for_messages(cls, count: int) -> BlockLimits:
        """Return the limits with which a block may send `count` messages. A count below the default lowers no other limit."""
        return cls(count, _OUTBOX_BYTES_PER_MESSAGE * max(count, MESSAGES_PER_BLOCK), max(_BACKLOG_BLOCKS * count, _BACKLOG_MIN))

    @property
    def width(self) -> int:
        """How many times the default number of messages a block may send, rounded up."""
        return -(-self.receipts_per_block_max // MESSAGES_PER_BLOCK)

    def at_least(self, other: BlockLimits) -> BlockLimits:
        return BlockLimits(*map(max, self, other))


WIDE_LIMITS = BlockLimits(receipts_per_block_max=4096, outbox_bytes_per_block_max=1_638_400, channel_backlog_max=40_960)
"""The defaults under rules with `has_wide_channels`. An upgrade to such rules raises lower values to these, so they are final."""


def limit_parameters(rules_version: int, messages_per_block: int | None = None) -> dict[str, Any]:
    """Return the genesis parameters with which a block of a new network may send this many messages. None selects the rules' default."""
    rules = BLOCK_RULES[rules_version]
    if messages_per_block is None:
        return WIDE_LIMITS._asdict() if rules.has_wide_channels else {}
    values = BlockLimits.for_messages(messages_per_block)._asdict()
    if not rules.counts_actual_usage:
        # Under these rules, the parameter also bounds the optional receipts. A destination must deliver as many as a source sends.
        values["inbound_bytes_max"] = max(_INBOUND_BYTES_PER_MESSAGE * messages_per_block, INBOUND_BYTES)
    return values
