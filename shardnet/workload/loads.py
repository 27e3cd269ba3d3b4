"""Offers a workload's actions, either as fast as blocks take them or at a fixed rate."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections import deque

from shardnet.workload.actions import Action
from shardnet.workload.driver import Driver
from shardnet.workload.meter import Meter

HEADROOM = 1.15
"""A full load starts at most this many times the actions that blocks could hold."""
STARTS_PER_POLL_MAX = 250
"""Maximum number of actions that start between two polls of a real network, so that blocks are seen in time."""
IN_FLIGHT_PER_USER_MAX = 1_000
"""A node's mempool takes 2,048 transactions from one sender."""


class Load(ABC):
    """A stream of actions."""

    def __init__(self, driver: Driver, cross_share: float) -> None:
        self._driver = driver
        self._engine = driver.engine
        self._cross_share = cross_share
        self._mix = driver.mix(cross_share)
        self._block_times = [self._engine.now] * len(driver.shards)
        self._in_flight_max = IN_FLIGHT_PER_USER_MAX * len(driver.users)
        self._starts_max = STARTS_PER_POLL_MAX if self._engine.is_real else self._in_flight_max
        self.was_client_slow = False
        """Whether this client spent most of the last stretch on its own work, instead of waiting for the nodes."""

    def run(self, blocks: float) -> Meter:
        """Go on for this many block times, and return the measurements of that stretch."""
        meter = Meter(self._engine, self._block_times)
        start = self._engine.now
        waited_before = self._engine.waited_seconds
        while self._engine.now < start + blocks * self._engine.block_seconds:
            self._offer()
            for progress in self._driver.step():
                meter.add(progress)
        self._block_times = meter.block_times
        self.was_client_slow = self._engine.is_real and self._engine.waited_seconds - waited_before < (self._engine.now - start) / 2
        return meter

    @abstractmethod
    def _offer(self) -> None:
        """Start the actions that are due."""


class FullLoad(Load):
    """Keeps a short backlog at the bottleneck, whatever that is.

    Calls and their results share a channel. If every ended action were replaced at once, a burst of calls would return as a burst of
    results, and start the next burst, for ever. So actions start at an even pace, only slightly above what blocks hold. And an action
    starts only once all but the last few have ended, so that local actions cannot overtake a growing backlog of messages.
    """

    def __init__(self, driver: Driver, cross_share: float, idle_seconds: float) -> None:
        """`idle_seconds` is the longest time that an action takes on an idle network."""
        super().__init__(driver, cross_share)
        self.idle_blocks = idle_seconds / self._engine.block_seconds
        self.boost = 1.0
        """A factor for the load, in case the predicted rate does not fill the blocks."""
        self._window: deque[Action] = deque()
        """The oldest action that has not ended, and all later ones."""
        self._offered = self._engine.now - self._engine.block_seconds
        self._allowance = self._per_block()  # This creates the backlog at once.

    def _per_block(self) -> float:
        return self.boost * self._driver.costs.actions_per_block(self._cross_share)

    def _offer(self) -> None:
        per_block = self._per_block()
        now = self._engine.now
        self._allowance += HEADROOM * per_block * (now - self._offered) / self._engine.block_seconds
        self._offered = now
        while self._window and self._window[0].has_ended:
            self._window.popleft()
        room = min(max(2, round(per_block * (self.idle_blocks + 1))), self._in_flight_max) - len(self._window)
        count = max(0, min(int(self._allowance), room, self._starts_max))
        self._allowance = min(self._allowance - count, per_block if self._engine.is_real else 1)
        self._window.extend(self._driver.start(*next(self._mix), now) for _ in range(count))


class PacedLoad(Load):
    """Starts actions at a fixed rate."""

    def __init__(self, driver: Driver, cross_share: float, per_second: float) -> None:
        super().__init__(driver, cross_share)
        self._interval = 1 / per_second
        self._due = self._engine.now + self._interval / 2

    def _offer(self) -> None:
        engine = self._engine
        # In rounds, the users act during the second that ends with the next block.
        end = engine.now if engine.is_real else engine.now + engine.block_seconds
        count = 0
        while self._due < end and count < self._starts_max and self._driver.in_flight < self._in_flight_max:
            self._driver.start(*next(self._mix), engine.now if engine.is_real else self._due)
            self._due += self._interval
            count += 1
