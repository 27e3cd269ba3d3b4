"""The clocks and timers of a simulated node."""

from __future__ import annotations

import functools
from typing import Any

from node.core import effects as fx
from shardnet.simulator.environment import Environment
from shardnet.simulator.overload import FREEZE, Load


class NodeClock:
    """The time at one node, and its scheduled callbacks. A callback belongs to the boot that scheduled it, and never runs in another."""

    def __init__(self, world: Environment[Any], load: Load) -> None:
        self._world = world
        self._load = load
        self.is_running = False
        self.boot = 0
        """Number of times that the node has started."""
        self.skew_ms = 0
        """This node's wall clock is this many ms ahead of simulated time."""

    def start(self) -> None:
        self.is_running = True
        self.boot += 1

    def stop(self) -> None:
        self.is_running = False

    @property
    def now_ms(self) -> int:
        """Simulated time, which is every node's monotonic clock."""
        return self._world.now_ms

    def now(self) -> fx.Now:
        return fx.Now(self._world.now_ms, self._world.genesis.timestamp * 1000 + self._world.now_ms + self.skew_ms)

    def later(self, delay_ms: int, action: Any, *arguments: Any) -> None:
        """Schedule `action` after `delay_ms`. It is skipped if the node crashes in the meantime, and waits while the node is frozen."""
        self._world.at(self._world.now_ms + delay_ms, functools.partial(self._run_due, self.boot, action, arguments))

    def _run_due(self, boot: int, action: Any, arguments: tuple[Any, ...]) -> None:
        if not self.is_running or self.boot != boot:
            return
        if frozen_ms := self._load.left_ms(FREEZE):
            self.later(frozen_ms, action, *arguments)
        else:
            action(*arguments)
