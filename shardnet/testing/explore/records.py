"""The arguments and results of `Network.explore`."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from shardnet.client.api.explore import FailedOrder

Check = Callable[[], object]
"""A function that raises an exception or returns False if the state is wrong."""


@dataclass(frozen=True, slots=True)
class Step:
    """One action of a user, usually a transaction, which may revert. It is run many times, so it must not keep state outside the chains."""

    name: str
    """Words that follow the user's name in a report, such as "withdraws"."""
    run: Callable[[], object]
    shard: int | None = None
    """The only shard that the step reads or changes, which spares equivalent orders. Leave it out if the step moves the clock."""


@dataclass(frozen=True, slots=True)
class Exploration:
    """The outcome of `Network.explore`, which runs user actions and messages in different orders."""

    orders: int
    """Number of orders that ran on the real chains."""
    is_complete: bool
    """Whether every order was checked. If the time matters to a contract, that includes the search with one second per block."""
    summary: str
    orders_estimate: int | None = None
    """If `orders_max` ended a random search after ten orders or more, a rough estimate of the number of distinct orders."""
    delay_bound: int | None = None
    """After an incomplete `search="delays"`: every order ran that has the steps as listed, and at most this many delayed messages.
    That leaves out orders with forced failures, whose coverage is in the summary."""
    states: int | None = None
    """After a search over states: the number of distinct states that the orders pass through.
    Like `outcomes`, it describes the first search, in which blocks have equal timestamps.
    With `advance_clock=True`, both describe the second search instead, unless the test has failed before that search."""
    outcomes: int | None = None
    """After a search over states: the number of distinct states in which the orders end."""


class OrderFailed(AssertionError):
    """Raised when `Network.explore` finds a failing order of events. `__cause__` is the error from the shortest one found.

    `left_out` names the steps that this order omits because they do not matter. `replay` omits them too.
    """

    def __init__(self, exploration: Exploration, failed: FailedOrder) -> None:
        super().__init__(failed.report)
        self.exploration = exploration
        self.lines = failed.lines
        self.left_out = failed.left_out
        self.replay = failed.replay
