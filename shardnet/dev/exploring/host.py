"""The interface between a search, which runs in a thread, and the event loop of `dev`."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager
from typing import Protocol

from shardnet.client.api.explore import Answer, ClosureTask, Task
from shardnet.client.rpc import ShardClient
from shardnet.dev.exploring.kit import Performed
from shardnet.dev.exploring.states.records import Plan, Verdict
from shardnet.dev.exploring.states.summary import Report

Judge = Callable[[ClosureTask, int, Answer], Verdict]
"""A function that takes a closure, the number of its task and the kit's answer, and returns what the search over states needs."""


class Host(Protocol):
    """A network that holds its messages, and a connection to the kit. Every method blocks."""

    shards: Sequence[ShardClient]
    allows_skips: bool
    """Whether the network's protocol version skips a call or callback if the base fee is too high."""

    def perform(self, task: Task) -> Performed:
        """Let the kit run a task."""

    def show(self, progress: str) -> None:
        """Set the text that the kit shows on the terminal."""

    def equal_times(self) -> AbstractContextManager[object]:
        """Return a context in which only steps move the clock."""

    def search_states(self, plan: Plan, judge: Judge) -> Report:
        """Run a search over states. Raise Unsupported or NotRepeatable."""

    def has_time_readers(self) -> bool:
        """Return whether a contract has read the time in any order."""

    def unrelayed(self) -> list[str]:
        """Return a sentence for each endpoint or mailbox with a message that no order has delivered."""
