"""The warning that Outbox's limit on messages, and not the machine, bounded a benchmark's throughput."""

from __future__ import annotations

from primitives.settings.message_limit import OPTION, WIDE_RULES, SendingLimit

OUTBOX_FULL_FRACTION = 0.8
"""Fraction of the messages per block from which Outbox counts as full. Messages with data reach its limit on bytes earlier."""


def outbox_warning(sent_per_block: float, limit: SendingLimit, *, is_fresh: bool = True) -> str | None:
    """Return the cause and the remedy if blocks that send this many messages fill Outbox. `is_fresh` is False for a running network."""
    if sent_per_block < OUTBOX_FULL_FRACTION * limit.messages:
        return None
    remedy = f"raise {OPTION}, or add --rules {WIDE_RULES}" if is_fresh and limit.rises_with_upgrade else limit.remedy
    return f"blocks nearly filled Outbox, which takes {limit.amount} per block: {remedy}"
