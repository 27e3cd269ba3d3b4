"""Helps commands that wait for blocks or epochs. `shardnet dev` has no idle blocks, so there they must be requested."""

from __future__ import annotations

import time
from typing import Any, Protocol

TICK_SECONDS = 1.0
"""Interval of a `Ticker`'s blocks. Each block adds at least a second to the chain's clock, so more would make it run ahead."""


class Caller(Protocol):
    """Anything that makes JSON-RPC calls to one endpoint."""

    def __call__(self, method: str, /, *arguments: object) -> Any: ...


def is_idle(call: Caller) -> bool:
    """Return whether the network makes blocks only on demand."""
    return bool(call("shard_getNetwork").get("minesOnDemand"))


def end_epoch_if_idle(call: Caller) -> None:
    """End the current epoch if the network would not do so by itself."""
    if is_idle(call):
        call("dev_jumpEpoch")
        call("dev_settle")


def mine_if_idle(call: Caller, count: int = 1) -> None:
    """Mine blocks, one second apart, on the endpoint's shard if it would not get any by itself."""
    if is_idle(call):
        call("dev_mine", hex(count))


class Ticker:
    """Gives an idle shard blocks in real time, so that a dispute period ends, but not before anybody could use it."""

    def __init__(self, call: Caller) -> None:
        self._call, self._at = call, time.monotonic()

    def tick(self) -> None:
        """Mine a block if one is due and the shard would not get it by itself."""
        if time.monotonic() >= self._at + TICK_SECONDS:
            self._at = time.monotonic()
            mine_if_idle(self._call)
