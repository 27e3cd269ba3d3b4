"""Defines a precompiled contract for both engines: one function computes its gas cost, and another its output."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from shard.engine.interface import Meter


class InvalidInput(Exception):
    """Raised when a precompiled contract rejects its input. The call then fails and consumes all of its gas."""


@dataclass(frozen=True, slots=True)
class Precompile:
    """A precompiled contract: its name, its gas function and its implementation."""

    name: str
    gas: Callable[[bytes], int]
    """Function that returns the gas cost of an input, even an invalid one. The gas is charged before `run`."""
    run: Callable[[bytes, Meter], bytes]
    """Function that computes the output or raises `InvalidInput`. It calls its second argument about every 10 ms, to allow interrupts."""


def fixed(amount: int) -> Callable[[bytes], int]:
    """Return a gas function that charges `amount` for every input."""
    return lambda data: amount


def by_words(base: int, for_each: int) -> Callable[[bytes], int]:
    """Return a gas function that charges `base`, plus `for_each` per 32 bytes of input."""
    return lambda data: base + for_each * ((len(data) + 31) // 32)
