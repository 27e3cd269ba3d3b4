"""A frame's stack, for the instructions outside the main loop. The loop has already checked its height."""

from __future__ import annotations

from shard.engine.native.machine.layout import WORD_BYTES
from shard.engine.native.machine.records import Frame
from shard.engine.native.machine.steps import Step
from shard.engine.native.subset import WORDS, Word, inline

OFFSET_MAX = 2**31
"""Stands for every larger offset or size. No memory, code or data is that large, and prices computed from it fit an `int`."""


@inline
def as_offset(word: Word) -> int:
    """Return a word as an offset or a size, capped at `OFFSET_MAX`."""
    return int(word) if word < OFFSET_MAX else OFFSET_MAX


@inline
def operand(frame: Frame, index: int) -> Word:
    """Return the stack item at `index`, where 0 is the top."""
    return WORDS[frame.top - WORD_BYTES * index]


@inline
def offset_operand(frame: Frame, index: int) -> int:
    """Return a stack item as an offset or a size."""
    return as_offset(operand(frame, index))


@inline
def drop(frame: Frame, count: int) -> Step:
    """Remove items from the stack. Like `push`, this returns the step that follows a finished instruction."""
    frame.top -= WORD_BYTES * count
    return Step.INTERPRET


@inline
def push(frame: Frame, word: Word) -> Step:
    """Put a word on the stack."""
    frame.top += WORD_BYTES
    WORDS[frame.top] = word
    return Step.INTERPRET


@inline
def replace(frame: Frame, count: int, word: Word) -> Step:
    """Replace an instruction's `count` operands with its result."""
    drop(frame, count)
    return push(frame, word)
