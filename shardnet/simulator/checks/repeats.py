"""Traffic and work checks: a node downloads and executes each item only a few times, however long it has to wait."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Iterator

from node.core import effects as fx
from p2p.messages import Blocks, Certificates
from primitives.receipts import Bundle
from primitives.votes import VoteKind

REPEATS_MAX = 20
"""Maximum number of times that a node may download or execute the same item between two of its starts."""


class Repeats:
    """Counts each node's downloads and executions, and reports an item that it repeats too often."""

    def __init__(self, report: Callable[[str], None]) -> None:
        self._report = report
        self._counts: dict[int, Counter[tuple[str, Hashable]]] = {}

    def after_events(self, node: int, events: Iterable[fx.Event]) -> None:
        """Count the responses and the results of executions that a node receives."""
        counts = self._counts.setdefault(node, Counter())
        for event in events:
            for action, item in _items(event):
                counts[action, item] += 1
                if counts[action, item] > REPEATS_MAX:
                    self._report(f"node {node} has {action} more than {REPEATS_MAX} times")

    def after_restart(self, node: int) -> None:
        self._counts.pop(node, None)


def _items(event: fx.Event) -> Iterator[tuple[str, Hashable]]:
    """Yield each item that an event delivers, with the words that describe its repetition."""
    if isinstance(event, fx.BlockExecuted):
        yield "executed one block", event.root
    response = event.response if isinstance(event, fx.ResponseReceived) else None
    if isinstance(response, Blocks):
        yield from (("downloaded one block", data) for data in response.blocks)
    if isinstance(response, Certificates):
        # Every response includes the peer's newest finalization.
        requested = [each for each in response.certificates if each.kind != VoteKind.FINALIZE]
        yield from (("downloaded one certificate", (each.instance, each.view, each.kind)) for each in requested)
    if isinstance(response, Bundle):
        yield "downloaded one page of messages", (response.source, response.destination, response.first_nonce, response.end_nonce)
