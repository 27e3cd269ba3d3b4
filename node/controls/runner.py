"""The command lock, mining and the clock, on which the developer controls of a node and of `shardnet dev` are built."""

from __future__ import annotations

from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from contextlib import asynccontextmanager, contextmanager
from typing import Any

import trio

from node.backend.feed import Feed
from node.backend.values import FeedEvent, TransactionPooled
from node.core.chains.chain import Chain
from node.core.core import Core
from node.core.effects import Effect, Event
from node.core.production.developer.events import Mine
from node.core.production.developer.production import DeveloperProduction
from node.driver.clock import Clock
from primitives.errors import ControlReason, Interrupted, InvalidControl

COMMAND_TIMEOUT_SECONDS = 120.0
"""Timeout for one development command, including its wait for earlier commands."""
TIMESTAMP_MAX = 253_402_300_799
"""Maximum block timestamp that a developer may set, in Unix seconds. It is the end of the year 9999, the last that clients can display."""


def developer_of(core: Core) -> DeveloperProduction:
    """Return the production of a node that obeys the developer controls. Do not keep it, because a revert replaces it."""
    production = core.production
    assert isinstance(production, DeveloperProduction), "only a development node has controls"
    return production


def newest_timestamp(core: Core) -> int:
    """Return the newest block timestamp of any shard. Setting the clock to an earlier time would delay that block's crosslink."""
    entries = [entry for chain in core.shards.values() for entry in (chain.tree.head, *chain.tree)]
    newest: int = max(entry.outcome.result.timestamp for entry in entries if entry.outcome is not None)
    return newest


def check_time(timestamp: int) -> None:
    """Raise InvalidControl if `timestamp` is after `TIMESTAMP_MAX`."""
    if timestamp > TIMESTAMP_MAX:
        raise InvalidControl(ControlReason.BAD_TIME, f"timestamp {timestamp} is after the year 9999")


class CommandRunner:
    """Runs developer commands one at a time, and mines blocks and moves the clock for them."""

    def __init__(
        self, core: Core, clock: Clock, feed: Feed, tell: Callable[[Event], Awaitable[None]], perform: Callable[[list[Effect]], None]
    ) -> None:
        self.core = core
        self._clock = clock
        self._tell = tell
        self._perform = perform
        self.lock = trio.Lock()
        """Held while a command runs. `command` takes it with a timeout."""
        self.moved = trio.Event()
        """Set, and replaced by a new event, when a chain moves or `wake` is called."""
        feed.listen(self._on_event)

    def _on_event(self, event: FeedEvent) -> None:
        if not isinstance(event, TransactionPooled):
            self.wake()

    def wake(self) -> None:
        """Wake the tasks that wait for a block, so that they check their conditions again."""
        self.moved.set()
        self.moved = trio.Event()

    @asynccontextmanager
    async def command(self) -> AsyncIterator[None]:
        """Let one command run at a time. Raise Interrupted if waiting and running take longer than `COMMAND_TIMEOUT_SECONDS`."""
        with self.timed():
            async with self.lock:
                yield

    @asynccontextmanager
    async def step(self, incarnation: int) -> AsyncIterator[None]:
        """Hold the command lock for one step of a long command. Raise Interrupted if a revert has happened since the command began."""
        async with self.command():
            if incarnation != self.core.context.incarnation:
                raise Interrupted("chains_reverted", "the chains were reverted while the request ran")
            yield

    @contextmanager
    def timed(self) -> Iterator[None]:
        """Raise Interrupted if the body takes longer than `COMMAND_TIMEOUT_SECONDS`. Do not take the command lock."""
        with trio.move_on_after(COMMAND_TIMEOUT_SECONDS) as scope:
            yield
        if scope.cancelled_caught:
            raise Interrupted("order_seconds_max", f"the request was not finished within {COMMAND_TIMEOUT_SECONDS:g} s")

    # -- mining

    async def mine_until(
        self, chain: int, until: int, interval_s: int = 1, *, is_operation: bool = False, spaces_first: bool = False
    ) -> int:
        """Mine blocks until a chain has height `until`, and return its height. The caller holds the command lock."""
        await self._tell(Mine(chain, until, interval_s, is_operation, spaces_first))
        while self.height(chain) < until:
            await self.moved.wait()
        if chain in self.core.shards:
            # Move the clock up to the block's timestamp, or time would stand still until the system clock caught up.
            newest = self.head_timestamp(chain)
            if newest > self.wall_s():
                self.move_clock(newest * 1000)
        return self.height(chain)

    def started_height(self, chain: int) -> int:
        """Return the height of a chain's newest block, including a block that is still being built."""
        return max(self.height(chain), self.chain(chain).started_height)

    def height(self, chain: int) -> int:
        """Return the height of a chain's head."""
        height: int = self.chain(chain).tree.head.info.height
        return height

    def chain(self, number: int) -> Chain[Any]:
        followed = self.core.chain(number)
        assert followed is not None, "a node with validators follows every chain"
        return followed

    # -- time

    def head_timestamp(self, shard: int) -> int:
        """Return the timestamp of a shard's head."""
        return self.core.shards[shard].tree.head.executed.result.timestamp

    def next_timestamp(self, chain: int, gap_s: int) -> int:
        """Return the timestamp that a chain's next mined block gets, if `gap_s` seconds pass first."""
        if chain not in self.core.shards:
            return self.wall_s() + gap_s
        head = self.head_timestamp(chain)
        clock = max(self.wall_s(), head) + gap_s
        developer = developer_of(self.core)
        timestamp = developer.shards[chain].times.child_timestamp(0, head, clock, developer.settings.spacing, is_mined=True, has_work=False)
        # The clock moves by the gap even if the block has a timestamp of its own.
        return max(timestamp, clock) if gap_s else timestamp

    def wall_s(self) -> int:
        """Return the time of the node's clock, in Unix seconds."""
        return self._clock().wall_ms // 1000

    def move_clock(self, wall_ms: int) -> None:
        """Set the clock to `wall_ms`, in Unix milliseconds, and persist its offset."""
        self._clock.move_to(wall_ms)
        self._perform([self._clock.record()])

    def advance_clock(self, seconds: int) -> None:
        """Move the clock forward by `seconds`, and persist its offset."""
        self._clock.offset_ms += seconds * 1000
        self._perform([self._clock.record()])

    @property
    def clock_offset_s(self) -> int:
        """Seconds by which the node's clock is ahead of the system clock."""
        return self._clock.offset_ms // 1000
