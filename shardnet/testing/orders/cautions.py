"""Finds what a search has left untested, and keeps it for pytest's summary. Every pytest run loads this file, so it imports little."""

from __future__ import annotations

from collections import deque
from collections.abc import Sequence
from typing import TYPE_CHECKING

from shardnet.testing.orders.forced import failure_of

if TYPE_CHECKING:
    from shardnet.testing.orders.records import Delivery, Order

_UNREPORTED_MAX = 100
unreported = deque[str](maxlen=_UNREPORTED_MAX)
"""Summaries of searches that passed with a caution. pytest hides a passing test's output, so the plugin takes them from here."""


def every_order(orders: Sequence[Order]) -> str:
    """Return the opening of a caution that ignores forced failures and their consequences."""
    return "In every order without a forced failure" if any(order.forced for order in orders) else "In every order"


def failing_messages(orders: Sequence[Order]) -> list[str]:
    """Return a line for each message that never succeeded, up to each order's first forced failure. Mirrors order-cautions.js."""
    seen: dict[object, list[tuple[int, Delivery]]] = {}
    for number, order in enumerate(orders):
        end = next((at for at, move in enumerate(order.moves) if failure_of(move.name)), None)
        for delivery in filter(None, order.deliveries[:end]):
            seen.setdefault(delivery.key, []).append((number, delivery))
    unforced = {number for number, order in enumerate(orders) if not order.forced}
    lines = []
    for found in seen.values():
        if all(delivery.caution for _, delivery in found):
            is_everywhere = unforced and unforced <= {number for number, _ in found}
            lines.append(f"{every_order(orders)}{'' if is_everywhere else ' that sends it'}, {found[0][1].caution}")
    return list(dict.fromkeys(lines))
