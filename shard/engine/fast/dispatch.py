"""The fast engine's main loop. It interprets a frame's EVM code, translates the hot parts to Python, and runs those translations."""

from __future__ import annotations

from typing import Any

from eth.exceptions import OutOfGas, VMError

from shard.engine.fast.entries import FREE_POINTER_OFFSET, NO_FACTS, Entry, RecordedJump
from shard.engine.fast.interpreter import END
from shard.engine.fast.program import GENERAL_ENTRY_DELAY, Program
from shard.engine.fast.programs import Programs
from shard.engine.fast.stretches import run_stretch
from shard.engine.fast.translator.translation import TRANSLATION_SIZE_MAX


def run_program(frame: Any, programs: Programs, program: Program) -> None:
    """Run a frame's code until it halts or raises an EVM error. Check for interrupts about every `TRANSLATION_SIZE_MAX` instructions."""
    stack = frame.stack
    gas_meter = frame._gas_meter
    meter = frame.meter
    entry: Entry | None = program.start
    while entry is not None:
        if meter is not None:
            meter()
        translation = entry.translation
        if translation is None:
            if not program.is_cached:
                # An evicted program stores nothing, so a loop would be decoded again in every iteration.
                program = programs.of(program.code)
                entry = program.entry(entry.pc, entry.facts)
            entry = _run_untranslated(frame, programs, program, entry)
        else:
            entry = translation(frame, stack, gas_meter)
            if gas_meter.gas_remaining < 0:
                raise OutOfGas


def _run_untranslated(frame: Any, programs: Programs, program: Program, entry: Entry) -> Entry | None:
    """Interpret the code at `entry`, and return the entry point at which to continue. If that code is hot, also translate it to Python."""
    entry.runs_until_hot -= 1
    if not programs.is_due(program, entry):
        return _interpret(frame, programs, program, entry)
    if not programs.hot_runs:
        programs.translate(program, entry, ())
        return entry
    path: list[RecordedJump] = []
    try:
        following = _record(frame, programs, program, entry, path)
    except VMError:
        # Some code always fails. For example, a function may revert to return a quote.
        programs.translate(program, entry, path)
        raise
    programs.translate(program, entry, path)
    return following


def _interpret(frame: Any, programs: Programs, program: Program, entry: Entry) -> Entry | None:
    """Interpret from `entry` until the frame halts, reaches hot code or is due for an interrupt check. Return where to continue."""
    stretches = program.stretches
    pc = entry.pc
    count = 0
    while pc != END:
        stretch, general = stretches.get(pc) or program.add_stretch(pc)
        # A general entry point that was passed in is always run, so that the frame makes progress.
        if count or entry.facts != NO_FACTS:
            if general.runs_until_hot <= 0 or count >= TRANSLATION_SIZE_MAX:
                programs.earn(count)
                return general
            general.runs_until_hot -= 1
        pc = run_stretch(frame, program, stretch)
        count += stretch.instruction_count
    programs.earn(count)
    return None


def _record(frame: Any, programs: Programs, program: Program, entry: Entry, path: list[RecordedJump]) -> Entry | None:
    """Interpret up to about `TRANSLATION_SIZE_MAX` instructions, logging the jumps in `path` for the translator. Return where to resume."""
    pc = entry.pc
    count = 0
    memory = frame.memory
    while pc != END and count < TRANSLATION_SIZE_MAX:
        stretch, general = program.stretches.get(pc) or program.add_stretch(pc)
        # A loop comes back to `entry`, which must stay hot, or it would never be translated.
        if count and general is not entry and general.translation is None:
            # The new translation will cover this code, so its earlier runs no longer call for a translation of its own.
            general.runs_until_hot = programs.hot_runs * GENERAL_ENTRY_DELAY
        pc = run_stretch(frame, program, stretch)
        count += stretch.instruction_count
        if stretch.ends_with_jump:
            path.append(RecordedJump(pc, len(memory), int.from_bytes(memory[FREE_POINTER_OFFSET : FREE_POINTER_OFFSET + 32])))
    programs.earn(count)
    return program.entry_or_end(pc)
