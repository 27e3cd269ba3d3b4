"""Gives each message an arena, and keeps arenas for reuse."""

from __future__ import annotations

from collections import deque

from shard.engine.interface import Meter
from shard.engine.native.host.arena import CACHED_CODE_BYTES_MAX, Arena, RegionFull, register
from shard.engine.native.host.blake2 import compress
from shard.engine.native.host.execution import Counts, Execution, Inputs
from shard.engine.native.host.results import Result
from shard.engine.native.host.runner import run_execution
from shard.engine.native.loading import load_interpreter
from shard.engine.native.loading.problems import FALLBACK, NO_ADDRESS_SPACE
from shard.engine.native.machine import layout

IDLE_ARENAS_MAX = 4
"""Number of native interpreters that a process keeps for reuse. Each running message has one of its own."""
KEPT_BYTES_MAX = 4 * 1024 * 1024
"""Memory or trace of a message above which its native interpreter is not reused, so that the operating system gets the pages back."""
KEPT_PAUSES_MAX = 50
"""The same limit for the interpreter's other tables, which grow with the gas that the message uses. It pauses every 100,000 gas."""

_MEMORY_PEAK = register("memory_peak")
_TRACE_END = register("trace_end")

IDLE_ARENAS: deque[Arena] = deque(maxlen=IDLE_ARENAS_MAX)
"""The arenas that no message is using. Threads share it without a lock, because `pop` and `append` are atomic."""


def take_arena() -> Arena | None:
    """Return an arena for the caller's sole use, or None if native code cannot run."""
    try:
        return IDLE_ARENAS.pop()
    except IndexError:
        resume = load_interpreter()
    try:
        return None if resume is None else Arena(resume)
    except OSError:
        FALLBACK.note(NO_ADDRESS_SPACE)
        return None


def run_message(inputs: Inputs, counts: Counts) -> Result | None:
    """Run a message's code with all its inner calls. Return None, having changed nothing, if the reference engine must run it.

    An exception while the code runs, such as `Interrupted` from the state's meter, also leaves the state unchanged.
    """
    arena = take_arena()
    if arena is None:
        return None
    counts.evictions += arena.prepare(inputs.state.fork, inputs.state.prices)
    execution = Execution(arena, inputs)
    try:
        result = run_execution(execution)
    except RegionFull:
        counts.reruns += 1
        arena = None
        return None
    finally:
        if arena is not None and _is_small(arena, execution.pauses):
            IDLE_ARENAS.append(arena)
        else:
            counts.evictions += len(execution.arena.codes)
    counts.messages += 1
    return result


def run_blake2(data: bytes, meter: Meter) -> bytes | None:
    """Return the output of the BLAKE2 precompile for a valid input, or None if native code cannot run."""
    arena = take_arena()
    if arena is None:
        return None
    try:
        return compress(arena, data, meter)
    finally:
        IDLE_ARENAS.append(arena)


def _is_small(arena: Arena, pauses: int) -> bool:
    return (
        pauses <= KEPT_PAUSES_MAX
        and arena.cells[_MEMORY_PEAK] <= layout.MEMORY + KEPT_BYTES_MAX
        and arena.cells[_TRACE_END] <= layout.TRACE + KEPT_BYTES_MAX
        and arena.code_bytes <= CACHED_CODE_BYTES_MAX + KEPT_BYTES_MAX
    )
