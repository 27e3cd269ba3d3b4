"""Finds the messages that have failed in every order."""

from __future__ import annotations

from collections.abc import Sequence

from shardnet.dev.exploring.chains.forced import failure_of
from shardnet.dev.exploring.chains.records import Delivery, Order


def every_order(orders: Sequence[Order]) -> str:
    """Return the opening of a caution that ignores forced failures and their consequences."""
    return "In every order without a forced failure" if any(order.forced for order in orders) else "In every order"


def failing_messages(orders: Sequence[Order]) -> list[str]:
    """Return a line for each message that never succeeded, up to each order's first forced failure."""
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
