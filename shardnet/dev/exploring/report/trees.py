"""Shows the call trees of the order that has just run."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import islice

from primitives.errors import UserError
from shardnet.client.rpc import ShardClient
from shardnet.dev.exploring.chains.activity import hashes_of
from shardnet.dev.exploring.chains.records import Order
from shardnet.dev.exploring.kit import Kit

TREES_MAX = 10
"""Maximum number of call trees in a report."""
TREE_LINES_MAX = 60
"""Maximum number of lines that a report shows of one tree."""


def describe_trees(shards: Sequence[ShardClient], order: Order, kit: Kit) -> list[str]:
    """Return a report's lines with the trees of an order. There are none if the kit cannot trace."""
    sent = ((number, hash) for number, activity in enumerate(order.activities, 1) for hash in hashes_of(shards, activity))
    remedy = f"use {kit.spelling.option('keep', True)}, and trace"
    report = []
    shown = set()
    try:
        for number, hash in islice(sent, TREES_MAX):
            tree = kit.trace(hash)
            if tree is None:
                return []
            if tree in shown:
                continue
            shown.add(tree)
            lines = tree.splitlines()
            report.append(f"Call tree of line {number} ({order.lines[number - 1]}):")
            report += [f"  {line}" for line in lines[:TREE_LINES_MAX]]
            if len(lines) > TREE_LINES_MAX:
                report.append(f"  (the tree has {len(lines)} lines: {remedy} its transaction)")
        if next(sent, None):
            report.append(f"Only the first {TREES_MAX} call trees are shown: {remedy} the others.")
    except UserError as error:
        # This must not hide the failure that the search found.
        report.append(f"A call tree is missing: {error}")
    if report and order.forced:
        report.insert(0, "In the call trees, a forced failure looks like a lack of gas or fees. More of those would not prevent it.")
    return report
