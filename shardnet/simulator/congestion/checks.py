"""Checks of a congested network. They count work instead of timing it, because simulated work takes no time."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Hashable, Iterable

from p2p.messages import BundleByNonce
from primitives.parameters import Parameters
from primitives.receipts import BUNDLE_RECEIPTS_MAX, RECEIPT_FIXED_BYTES
from shard.contracts import OUTBOX
from shard.executor.store.schema import StoredTransaction
from shard.inbound_budget import delivered_bytes_max
from shard.results import BuildContext, FinalizedBlock
from shardnet.simulator.congestion.loads import DESTINATION, RECIPIENT, REPEATER, SOURCE, SPENDER

ROUND_TRIPS_BASE = 4
PAGES_PER_ROUND_TRIP = 4
"""A node may fetch a backlog in `ROUND_TRIPS_BASE` consecutive round trips, and one more for every this many pages."""


class BlockChecks:
    """Checks that a backlog neither fails a transaction nor adds to the work for a block."""

    def __init__(self, report: Callable[[str], None], parameters: Parameters) -> None:
        self._report = report
        self._parameters = parameters

    def on_build(self, shard: int, context: BuildContext) -> None:
        """Check that a builder gets no more receipts than one block can deliver."""
        size = sum([RECEIPT_FIXED_BYTES + len(receipt.data) for receipts in context.receipts().values() for receipt in receipts])
        parameters = self._parameters
        # The builder needs one receipt beyond a full block from each source, or it would mark that source as missing.
        bytes_max = delivered_bytes_max(parameters, context.version) + parameters.shard_count * (RECEIPT_FIXED_BYTES + parameters.data_max)
        if size > bytes_max:
            self._report(f"a builder of shard {shard} got {size} bytes of messages, but a block needs at most {bytes_max}")

    def on_final(self, shard: int, block: FinalizedBlock, transactions: Iterable[StoredTransaction]) -> None:
        """Check that a final block has no failed call of Outbox, and no failed transaction or delivery of a load."""
        for index, transaction in enumerate(transactions):
            if not transaction.status and transaction.to in (OUTBOX, REPEATER, RECIPIENT, SPENDER):
                kind = "delivery" if index < block.receipts_delivered else "transaction"
                self._report(f"a valid {kind} failed in block {block.number} of shard {shard}")


class RoundTrips:
    """Checks that a node fetches the pages of a backlog in parallel. A request follows each response that arrived before it was sent."""

    def __init__(self, report: Callable[[str], None], backlog: range) -> None:
        """Start counting for the congested channel, whose undelivered receipts have the nonces in `backlog`."""
        self._report = report
        self._end_nonce = backlog.stop
        self._pages = -(-len(backlog) // BUNDLE_RECEIPTS_MAX)
        self._completed = Counter[Hashable]()
        """The length of each client's longest sequence of successful requests."""

    def counts(self, request: BundleByNonce) -> bool:
        """Return whether a request is for the backlog. Later receipts rightly need their own round trips."""
        return (request.source, request.destination) == (SOURCE, DESTINATION) and request.first_nonce < self._end_nonce

    def on_request(self, client: Hashable) -> int:
        """Return the number of the round trip that a request starts."""
        return self._completed[client] + 1

    def on_page(self, client: Hashable, round_trip: int) -> None:
        """Record a response with receipts. `round_trip` is the result of `on_request`."""
        self._completed[client] = max(self._completed[client], round_trip)
        if round_trip > ROUND_TRIPS_BASE + self._pages // PAGES_PER_ROUND_TRIP:
            self._report(f"a node needed {round_trip} consecutive round trips or more to fetch {self._pages} pages of messages")
