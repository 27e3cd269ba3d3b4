"""Runs BLAKE2b's compression function in native code, in slices between which the time limit is checked."""

from __future__ import annotations

import struct

from shard.engine.interface import Meter
from shard.engine.native.host.arena import Arena
from shard.engine.native.host.constants import write
from shard.engine.native.host.execution import SUBJECT
from shard.engine.native.machine.blake2 import SCHEDULE_ROUNDS
from shard.engine.native.machine.layout import BLAKE2_SCHEDULE, BLAKE2_WORDS
from shard.engine.native.machine.steps import Step
from shard.engine.precompiles.blake2 import final_state, first_words, rounds_of, scheduled_words

SLICE_ROUNDS = 4000 * SCHEDULE_ROUNDS
"""Rounds between two checks of the time limit, which take about a millisecond. Each slice starts the schedule anew."""
_WORDS = struct.Struct("<16Q")


def compress(arena: Arena, data: bytes, meter: Meter) -> bytes:
    """Return the output of the BLAKE2 precompile for a valid input. No message may be running on `arena`."""
    _WORDS.pack_into(arena.memory, BLAKE2_WORDS, *first_words(data))
    write(arena.memory, BLAKE2_SCHEDULE, b"".join([_WORDS.pack(*words) for words in scheduled_words(data)]))
    for rounds_left in range(rounds_of(data), 0, -SLICE_ROUNDS):
        meter()
        arena.cells[SUBJECT] = min(rounds_left, SLICE_ROUNDS)
        arena.resume(Step.BLAKE2_ROUNDS)
    return final_state(data, _WORDS.unpack_from(arena.memory, BLAKE2_WORDS))
