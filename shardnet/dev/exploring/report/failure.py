"""Shows an order that has failed, or one during which an error has ended the search."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from shardnet.client.api.explore import FailedOrder
from shardnet.dev.exploring.chains.records import Failure, Order
from shardnet.dev.exploring.chains.run import OrderRun
from shardnet.dev.exploring.kit import Kit
from shardnet.dev.exploring.report.replays import replay_of, replay_option, skipped_steps
from shardnet.dev.exploring.report.summary import Summary, counted

_NEEDS_EQUAL_TIMES = "This order needs equal timestamps, which transactions have on a real network if they share a block."


class Example(NamedTuple):
    """The smallest order that fails at one assertion."""

    order: Order
    failure: Failure
    count_like_it: int
    """The number of orders on the real chains that have failed at that assertion."""
    has_control: bool
    """False if no order has passed, so that shrinking could not tell which steps matter."""


def numbered(order: Order) -> list[str]:
    """Return an order's lines as a report shows them."""
    lines = []
    for number, (line, delivery, activity) in enumerate(zip(order.lines, order.deliveries, order.activities, strict=True), 1):
        label = "sent no transaction" if activity.is_idle else delivery and delivery.label
        lines.append(f"  {number}. {line}  [{label}]" if label else f"  {number}. {line}")
    return lines


def describe_failure(kit: Kit, summary: Summary, examples: Sequence[Example], unnamed: int, ending: Sequence[str]) -> FailedOrder:
    """Return the report of the first example. It names the others, counts the `unnamed` assertions, and closes with `ending`."""
    order, failure, _, has_control = examples[0]
    left_out = tuple(kit.words(*step) for step in skipped_steps(order, kit))
    found = "" if summary.is_complete else " found"
    forced = f", with {counted(len(order.forced), 'forced failure')}" if order.forced else ""
    lines = list(dict.fromkeys([*summary.counts, *summary.cautions]))
    lines += [f"Shortest failing order{found}{forced}:", *numbered(order), f"Then: {failure.message}"]
    if order.conditions.has_equal_times:
        lines.append(_NEEDS_EQUAL_TIMES)
    if left_out:
        lines.append(f"Left out {len(left_out)} of {sum(map(len, kit.users.values()))} steps: {', '.join(left_out)}.")
    if not has_control:
        lines.append("No order passed, so no step was left out. The bug may not depend on the order.")
    lines.append(f"Repeat it with {replay_option(order, kit)}")
    if examples[1:]:
        lines.append("Other failures:")
    for other in examples[1:]:
        location = f" at {other.failure.location}" if other.failure.location else ""
        lines.append(f"  {counted(other.count_like_it, 'order')}{location}: {other.failure.headline}")
        lines.append(f"    {replay_option(other.order, kit)}")
    if unnamed:
        lines.append(f"  And {unnamed} more.")
    return FailedOrder("\n".join([*lines, *ending]), order.lines, left_out, replay_of(order, kit))


def describe_interruption(run: OrderRun, orders: Sequence[Order]) -> str:
    """Return the order during which an error has ended the search, and the first failure among the earlier `orders`. It may be empty."""
    lines = numbered(run.order)
    further = []
    if run.running:
        name, line = run.running
        if run.order.recovery is None:
            further.append(name)
        lines.append(f"  {len(lines) + 1}. {line}")
    if lines:
        lines = ["explore() stopped in this order:", *lines, f"Repeat it with {replay_option(run.order, run.kit, *further)}"]
    for order in orders:
        if order.failure:
            lines += [f"An earlier order failed: {order.failure.headline}", f"  {replay_option(order, run.kit)}"]
            break
    return "\n".join(lines)
