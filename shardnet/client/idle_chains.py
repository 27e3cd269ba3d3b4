"""Helps commands that wait for blocks or epochs. An idle `shardnet dev` network mines no blocks, so commands must request them."""

from __future__ import annotations

import time
from typing import Any, Protocol

from primitives.api.network import NetworkSettings
from shardnet.client.api.reading import parse

TICK_SECONDS = 1.0
"""Interval of a `Ticker`'s blocks. Each block adds at least a second to the chain's clock, so more would make it run ahead."""


class Caller(Protocol):
    """Anything that makes JSON-RPC calls to one endpoint."""

    def __call__(self, method: str, /, *arguments: object) -> Any: ...


def is_idle(call: Caller) -> bool:
    """Return whether the network makes blocks only on demand."""
    return bool(parse("shard_getNetwork", call("shard_getNetwork"), NetworkSettings).mines_on_demand)


def end_epoch_if_idle(call: Caller) -> None:
    """Advance to the next epoch, if the network only mines on demand."""
    if is_idle(call):
        call("dev_jumpEpoch")
        call("dev_settle")


def mine_if_idle(call: Caller, count: int = 1) -> None:
    """Mine `count` blocks with timestamps one second apart, if the network only mines on demand."""
    if is_idle(call):
        call("dev_mine", hex(count))


class Ticker:
    """Mines blocks at regular intervals on a mine-on-demand shard, so that dispute periods can elapse."""

    def __init__(self, call: Caller) -> None:
        self._call = call
        self._at = time.monotonic()

    def tick(self) -> None:
        """If the network only mines on demand, mine a block. Do so at most once every `TICK_SECONDS`."""
        if time.monotonic() >= self._at + TICK_SECONDS:
            self._at = time.monotonic()
            mine_if_idle(self._call)
