"""Helps commands that wait for blocks or epochs. `shardnet dev` has no idle blocks, so there they must be requested."""

from __future__ import annotations

from typing import Any, Protocol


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
