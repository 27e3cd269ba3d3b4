"""Entry points: the places in EVM code at which a translated Python function can start.

Translated code is much faster if it can treat Solidity's return addresses and free-memory pointer as constants. So one code position can
have several entry points, each specialized for one set of these values.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, NamedTuple

FREE_POINTER_OFFSET = 0x40
"""Memory offset of Solidity's free-memory pointer."""


class Facts(NamedTuple):
    """Stack and memory values that are known at a position in EVM code, so that the translator can treat them as constants."""

    stack: tuple[tuple[int, int], ...] = ()
    """Stack items with known values, as (depth, value). The top item has depth 1."""
    memory_bytes: int | None = None
    """Size of the frame's memory, or None if it is unknown."""
    free_pointer: int | None = None
    """Value of Solidity's free-memory pointer, or None if it is unknown."""
    may_guess: bool = True
    """True if the translator may guess the memory's size and free-memory pointer. False after such a guess has proved wrong."""

    def shared_with(self, other: Facts) -> Facts:
        """Return the facts about the stack and memory that hold in both `self` and `other`."""
        return Facts(
            tuple(sorted(set(self.stack) & set(other.stack))),
            self.memory_bytes if self.memory_bytes == other.memory_bytes else None,
            self.free_pointer if self.free_pointer == other.free_pointer else None,
            self.may_guess and other.may_guess,
        )


NO_FACTS = Facts()
Translation = Callable[[Any, list[int], Any], "Entry | None"]
"""EVM code translated to a Python function, which takes the call frame, its stack and its gas meter.

The function returns where to continue, or None if the frame has halted. The caller must fail the frame if the gas left is negative.
"""


class Entry:
    """An entry point into EVM code for translation to Python: a program counter, with the known stack and memory values."""

    __slots__ = ("facts", "pc", "runs_until_hot", "translation")

    def __init__(self, pc: int, facts: Facts, runs_until_hot: int) -> None:
        self.pc = pc
        self.facts = facts
        self.runs_until_hot = runs_until_hot
        """Countdown of interpreted runs from this position. Once it is negative, the code here is hot and may be translated."""
        self.translation: Translation | None = None


class RecordedJump(NamedTuple):
    """The outcome of one JUMP or JUMPI, as the interpreter observed it."""

    next_pc: int
    memory_bytes: int
    free_pointer: int
