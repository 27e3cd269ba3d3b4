"""Orders the calls to a simulated node's core, and stores each call's records before its other effects are performed."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from dataclasses import dataclass

from node.core import effects as fx
from shardnet.simulator.node.clock import NodeClock
from shardnet.simulator.node.folder import Folder
from shardnet.simulator.overload import FREEZE, Load

SYNC_MS = 3
"""Simulated time in ms that it takes to sync a write to disk."""

Turn = Callable[[], list[fx.Effect]]
"""A call to the node's core."""


@dataclass(frozen=True, slots=True)
class ArmedCrash:
    """A crash at the node's next disk sync, after which the node stays down for `down_ms`."""

    effects_kept: int | None
    """None to crash just before the sync. Otherwise the sync completes, and this many effects (such as messages) are performed first."""
    down_ms: int


class Turns:
    """The queue of calls to one core. They wait while the node is frozen or syncs its store.

    Args:
        folder: has the store for `Persist` effects.
        clock: the node's clock.
        load: the overloads of the node's machine.
        perform: performs any other effect.
        on_end: called once all effects of a turn are performed.
        crash: stops the node for the given time in ms.
    """

    def __init__(
        self,
        folder: Folder,
        clock: NodeClock,
        load: Load,
        perform: Callable[[fx.Effect], None],
        on_end: Callable[[], None],
        crash: Callable[[int], None],
    ) -> None:
        self._folder = folder
        self._clock = clock
        self._load = load
        self._perform = perform
        self._on_end = on_end
        self._crash = crash
        self.armed_crash: ArmedCrash | None = None
        self._queue: deque[Turn] = deque()
        self._is_busy = False

    def take(self, turn: Turn) -> None:
        """Queue a turn. It runs once the effects of all earlier turns have been performed."""
        self._queue.append(turn)
        if not self._is_busy:
            self._run()

    def take_then(self, turn: Turn, action: Callable[[], None]) -> None:
        """Queue a turn, and run `action` once its writes are on disk."""

        def resume() -> list[fx.Effect]:
            self._clock.later(0, action)
            return []

        self._queue.append(turn)
        self.take(resume)

    def _run(self) -> None:
        self._is_busy = True
        if frozen_ms := self._load.left_ms(FREEZE):
            self._clock.later(frozen_ms, self._run)
            return
        while self._queue:
            records: list[tuple[bytes, bytes | None]] = []
            others: list[fx.Effect] = []
            is_durable = False
            for effect in self._queue.popleft()():
                if isinstance(effect, fx.Persist):
                    records.append((effect.key, effect.value))
                    is_durable = is_durable or effect.durable
                else:
                    others.append(effect)
            self._folder.store.records.write_batch(records, sync=False)
            if is_durable:
                if self.armed_crash is not None and self.armed_crash.effects_kept is None:
                    self._crash(self.armed_crash.down_ms)
                else:
                    self._clock.later(self._load.scaled_ms(SYNC_MS), self._synced, others)
                return
            self._finish(others)
        self._is_busy = False

    def _synced(self, effects: list[fx.Effect]) -> None:
        self._folder.store.database.sync()
        self._folder.has_lost_votes = False
        if self.armed_crash is not None and self.armed_crash.effects_kept is not None:
            for effect in effects[: self.armed_crash.effects_kept]:
                self._perform(effect)
            self._crash(self.armed_crash.down_ms)
        else:
            self._finish(effects)
            self._run()

    def _finish(self, effects: list[fx.Effect]) -> None:
        for effect in effects:
            self._perform(effect)
        self._on_end()


class Ticker:
    """The timer that wakes a core at its next deadline. Only the most recent setting calls `tick`."""

    def __init__(self, clock: NodeClock, tick: Callable[[], None]) -> None:
        self._clock = clock
        self._tick = tick
        self._due_ms: int | None = None

    def wake_by(self, deadline_ms: int) -> None:
        """Schedule a tick at `deadline_ms`, but at least 1 ms from now. Do nothing if a tick is already due by then."""
        now_ms = self._clock.now_ms
        due_ms = max(deadline_ms, now_ms + 1)
        if self._due_ms is None or due_ms < self._due_ms or self._due_ms <= now_ms:
            self._due_ms = due_ms
            self._clock.later(due_ms - now_ms, self._expire, due_ms)

    def _expire(self, due_ms: int) -> None:
        if self._due_ms == due_ms:
            self._due_ms = None
            self._tick()
