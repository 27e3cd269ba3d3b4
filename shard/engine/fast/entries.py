"""Entry points of translated code, and the recorded paths that translations follow.

Solidity keeps return addresses on the stack and allocates memory through a pointer. Code runs much faster if the translator knows these
values. So one code position can have several entry points, one for each set of values that execution arrives with.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, NamedTuple

FREE_POINTER_OFFSET = 0x40
"""Memory offset of Solidity's free-memory pointer."""


class Facts(NamedTuple):
    """Properties of a call frame that hold whenever execution arrives at an entry point."""

    stack: tuple[tuple[int, int], ...] = ()
    """Stack items with known values, as (depth, value). The top item has depth 1."""
    memory_bytes: int | None = None
    """Size of the frame's memory, or None if it is unknown."""
    free_pointer: int | None = None
    """The memory word at `FREE_POINTER_OFFSET`, or None if it is unknown."""
    may_guess: bool = True
    """False if a guess of the memory's layout has failed on the way here. The translator then makes no further guesses."""

    def shared_with(self, other: Facts) -> Facts:
        """Return the facts that are in both sets."""
        return Facts(
            tuple(sorted(set(self.stack) & set(other.stack))),
            self.memory_bytes if self.memory_bytes == other.memory_bytes else None,
            self.free_pointer if self.free_pointer == other.free_pointer else None,
            self.may_guess and other.may_guess,
        )


NO_FACTS = Facts()
Translation = Callable[[Any, list[int], Any], "Entry | None"]
"""EVM code translated to a Python function. It takes the call frame, stack and gas meter, and returns the next entry point.

It returns None if the frame has halted. It may leave negative gas, which its caller must turn into a failure.
"""


class Entry:
    """An entry point: a code position, the facts that hold on arrival, and the translation of the code from there."""

    __slots__ = ("facts", "pc", "runs_until_hot", "translation")

    def __init__(self, pc: int, facts: Facts, runs_until_hot: int) -> None:
        self.pc, self.facts = pc, facts
        self.runs_until_hot = runs_until_hot
        """Number of arrivals that are still to be interpreted. The entry point is hot, and may be translated, once this is negative."""
        self.translation: Translation | None = None


class RecordedJump(NamedTuple):
    """The outcome of one JUMP or JUMPI, as the interpreter observed it."""

    next_pc: int
    memory_bytes: int
    free_pointer: int
