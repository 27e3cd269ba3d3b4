"""Finds what a search has left untested, and keeps it for pytest's summary. Every pytest run loads this file, so it imports little."""

from __future__ import annotations

from collections import deque
from collections.abc import Sequence
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from shardnet.testing.orders.records import Delivery, Order

_UNREPORTED_MAX = 100
unreported = deque[str](maxlen=_UNREPORTED_MAX)
"""Summaries of searches that passed with a caution. pytest hides a passing test's output, so the plugin takes them from here."""


def failing_messages(orders: Sequence[Order]) -> list[str]:
    """Return a line for each message that never succeeded. Mirrors shardnet-kit's order-cautions.js."""
    seen: dict[object, list[tuple[int, Delivery]]] = {}
    for number, order in enumerate(orders):
        for delivery in filter(None, order.deliveries):
            seen.setdefault(delivery.key, []).append((number, delivery))
    lines = []
    for found in seen.values():
        if all(delivery.caution for _, delivery in found):
            is_everywhere = len({number for number, _ in found}) == len(orders)
            lines.append(f"In every order{'' if is_everywhere else ' that sends it'}, {found[0][1].caution}")
    return list(dict.fromkeys(lines))
