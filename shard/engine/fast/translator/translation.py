"""Translation of EVM code to a Python function. The function covers the path that execution took in one recorded run.

At each jump, a guard checks that execution still follows that path. If not, the function updates the frame's stack, memory and gas, and
returns the place at which to continue. Until then, stack items are local variables, memory is written only when something may read it, and
gas is charged for many instructions at once (docs/decisions/0016-the-fast-engine.md).
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import Any

from eth.exceptions import OutOfGas
from eth.vm import opcode_values as op

from shard.engine.fast import steps
from shard.engine.fast.entries import FREE_POINTER_OFFSET, Entry, Facts, RecordedJump, Translation
from shard.engine.fast.instructions import NAMES, STACK_MAX, negated
from shard.engine.fast.interpreter import interpret
from shard.engine.fast.program import Program
from shard.engine.fast.step_table import STEPS
from shard.engine.fast.translator.branches import branch_depth, translate_branch
from shard.engine.fast.translator.emitter import Operand
from shard.engine.fast.translator.known_frame import KnownFrame
from shard.engine.fast.translator.known_memory import MODELLED_BYTES_MAX, WORD_BYTES, bytes_of, joined

TRANSLATION_SIZE_MAX = 2560
"""Size limit of one Python function translated from EVM code. The unit of size is the work of translating one instruction."""
OWED_GAS_MAX = 500
"""Maximum gas that translated code may use between two out-of-gas checks. This bounds the work that a frame can do without paying."""
WRITES_PER_GUARD_MAX = 4
"""Maximum number of deferred memory writes to copy into each early exit of translated code. More are written once, before the exit."""
FUNCTION_SIZE = 32
"""Fixed overhead that every translated function counts towards `TRANSLATION_SIZE_MAX`."""
CHARACTERS_PER_SIZE = 24
"""Number of characters of generated Python that count as one instruction towards `TRANSLATION_SIZE_MAX`."""
_FIRST_ALLOCATION = 0x80
"""Initial value of Solidity's free-memory pointer."""
_GLOBALS: dict[str, Any] = {
    **NAMES,
    **{f"step_{opcode}": step.function for opcode, step in STEPS.items()},
    **{function.__name__: function for function in (steps.grow, steps.hash_words, steps.log_data, steps.finish, steps.revert)},
    "OutOfGas": OutOfGas,
}
"""Global names that every translated function can use."""


def translate(program: Program, entry: Entry, path: Sequence[RecordedJump]) -> tuple[Translation, int]:
    """Translate the EVM code that starts at `entry` to a Python function. Return the function and its size.

    The function is optimized for the sequence of jumps in `path`, but it is correct for any other sequence too.
    """
    translator = _Translator(program, entry, path)
    translator.run()
    names = {"interpret": partial(_interpret, program), "jump": partial(_jump, program), "padded": program.padded}
    names |= _GLOBALS | translator.constants
    exec(compile(translator.text(), f"<evm {entry.pc}>", "exec"), names)
    function: Any = names.pop("run")
    return function, translator.size


def _interpret(program: Program, frame: Any, pc: int) -> Entry | None:
    """Run the interpreter from `pc` up to and including the next jump. Return where to continue, or None if the frame has halted."""
    return program.entry_or_end(interpret(frame, program.padded, program.marks, pc))


def _jump(program: Program, gas_meter: Any, destination: int, facts: Facts) -> Entry:
    """Execute a jump: return the entry point at its destination. Raise if the destination is invalid or the gas has run out."""
    if gas_meter.gas_remaining < 0:
        raise OutOfGas
    return program.entry(steps.checked_destination(program.code, program.marks, destination), facts)


class _Translator:
    """Translates one path through a contract's code to Python. It handles jumps and halts, and `KnownFrame` handles the rest."""

    def __init__(self, program: Program, entry: Entry, path: Sequence[RecordedJump]) -> None:
        self._program = program
        self._entry = entry
        self._path = iter(path)
        frame = KnownFrame(program.padded, entry.facts)
        self._frame = frame
        self._emitter = frame.emitter
        self._stack = frame.stack
        self._memory = frame.memory
        self._work = 0
        """Translation work so far: one unit per instruction, plus a little for each scan of the stack at a jump."""
        self.constants: dict[str, Entry | Facts] = {}
        """Objects that the generated code refers to, by their global names."""
        self._decided: dict[str, bool] = {}
        """Jump conditions that the generated code has already tested, with their outcomes. They need no second test."""
        self._arrivals = {self._loop_key(entry.pc, entry.facts): entry.facts}
        """The known stack and memory values at each jump destination visited so far, by `_loop_key`. A second visit means a loop."""
        self._is_loop = False
        """True if the translated code can jump back to its start with an unchanged stack height. It then becomes a Python loop."""

    @property
    def size(self) -> int:
        return FUNCTION_SIZE + self._work + self._emitter.characters // CHARACTERS_PER_SIZE

    def run(self) -> None:
        """Translate instructions until reaching a halt, the end of a loop, already translated code or the size limit."""
        pc: int | None = self._entry.pc
        while pc is not None:
            if self._emitter.owed_gas > OWED_GAS_MAX:
                self._emitter.settle()
            if self.size >= TRANSLATION_SIZE_MAX:
                self._leave(pc, self._facts())
                return
            self._work += 1
            pc = self._frame.translate(pc) or self._translate_control(pc)

    def text(self) -> str:
        """Return the Python source of the translated function."""
        lines = [
            "def run(C, S, G):",
            f" if not {-self._stack.least} <= len(S) <= {STACK_MAX - self._stack.most}: return interpret(C, {self._entry.pc})",
            " g = G.gas_remaining",
            " m = C.memory",
        ]
        indent = "  " if self._is_loop else " "
        if self._is_loop:
            # Bound the iterations, so that the meter is called at least once per `TRANSLATION_SIZE_MAX` instructions.
            lines.append(f" for _ in range({max(1, TRANSLATION_SIZE_MAX // self._work)}):")
        lines += [indent + line.replace("\n", "\n" + indent) for line in self._emitter.without_dead_lines()]
        if self._is_loop:
            lines.append(" G.gas_remaining = g\n return start")
        return "\n".join(lines) + "\n"

    # -- jumps and halts: each method returns the next pc to translate, or None if the translation is complete

    def _translate_control(self, pc: int) -> int | None:
        opcode = self._program.padded[pc]
        emitter = self._emitter
        pop = self._stack.pop
        if opcode == op.JUMP:
            emitter.charge(8)
            return self._jump_to(pop(), next(self._path, None))
        if opcode == op.JUMPI:
            emitter.charge(10)
            return self._jump_if(pop(), pop(), pc + 1)
        if opcode == op.STOP:
            emitter.do(f"G.gas_remaining = {emitter.gas_left()}\nreturn")
        elif opcode == op.RETURN:
            self._return(pop(), pop())
        elif opcode == op.REVERT:
            emitter.settle()
            self._memory.flush()
            emitter.do(f"revert(C, g, {pop()}, {pop()})")
        else:
            # This opcode is rare, and mostly fails or halts the frame.
            emitter.settle()
            emitter.do("\n".join((*self._writes(), "G.gas_remaining = g", f"return interpret(C, {pc})")))
        return None

    def _return(self, start: Operand, size: Operand) -> None:
        words = self._memory.words(start, size)
        gas = self._emitter.gas_left()
        if words is not None:
            self._emitter.do(f"C._output = {joined(words)}\nG.gas_remaining = {gas}\nreturn")
        else:
            self._memory.flush()
            self._emitter.do(f"G.gas_remaining = finish(C, {gas}, {start}, {size})\nreturn")

    def _jump_to(self, destination: Operand, recorded: RecordedJump | None) -> int | None:
        """Translate a taken jump. For a computed jump, predict the destination from a recorded run, and check it at run time."""
        if self._is_destination(destination):
            return self._arrive(int(destination), recorded)
        if isinstance(destination, int) or recorded is None or not self._is_destination(recorded.next_pc):
            self._emitter.do("\n".join(self._jump_exit(destination)))
            return None
        self._limit_pending_writes()
        self._emitter.do_if(f"{destination} != {recorded.next_pc}", self._jump_exit(destination))
        return self._arrive(recorded.next_pc, recorded)

    def _jump_if(self, destination: Operand, test: Operand, next_pc: int) -> int | None:
        """Translate JUMPI. Follow the branch that was taken during profiling, and emit an exit for the other branch."""
        recorded = next(self._path, None)
        condition = self._frame.arithmetic.condition(test)
        is_taken = bool(test) if isinstance(test, int) else self._decided.get(condition)
        if is_taken is None:
            if self._is_destination(destination) and self._translate_both_sides(condition, next_pc, int(destination)):
                return int(destination)
            is_taken = recorded is not None and recorded.next_pc != next_pc
            self._decided |= {condition: is_taken, negated(condition): not is_taken}
            self._limit_pending_writes()
            if is_taken:
                self._emitter.do_if(negated(condition), self._exit(next_pc, self._facts()))
            else:
                self._emitter.do_if(condition, self._jump_exit(destination))
        return self._jump_to(destination, recorded) if is_taken else self._arrive(next_pc, recorded)

    def _translate_both_sides(self, skip_condition: str, start: int, end: int) -> bool:
        """Turn a conditional forward jump into a Python `if` around the skipped code. Return False if that code is too complex."""
        depth = branch_depth(self._program.padded, start, end)
        if depth is not None:
            translate_branch(self._frame, negated(skip_condition), start, end, depth)
            self._work += end - start
        return depth is not None

    def _arrive(self, pc: int, recorded: RecordedJump | None) -> int | None:
        """Return the jump target `pc` if translation should continue there. If it closes a loop or is translated, emit an exit instead."""
        facts = self._facts()
        key = self._loop_key(pc, facts)
        if key in self._arrivals:
            # The loop's entry point relies only on the facts that one iteration has left unchanged.
            self._leave(pc, facts.shared_with(self._arrivals[key]))
            return None
        if self._program.is_translated(pc, facts):
            self._leave(pc, facts)
            return None
        self._arrivals[key] = facts
        if recorded is not None and facts.may_guess and None in (facts.memory_bytes, facts.free_pointer):
            self._guess_memory(pc, facts, recorded)
        return pc

    def _guess_memory(self, pc: int, facts: Facts, recorded: RecordedJump) -> None:
        """Optimize the code from `pc` on for the memory size and free-memory pointer seen in profiling. Emit a run-time check of both."""
        _, size, pointer = recorded
        if size < MODELLED_BYTES_MAX and _FIRST_ALLOCATION <= pointer < MODELLED_BYTES_MAX:
            self._memory.flush()
            differs = f"len(m) != {size} or m[{FREE_POINTER_OFFSET}:{FREE_POINTER_OFFSET + WORD_BYTES}] != {bytes_of(pointer)}"
            self._emitter.do_if(differs, self._exit(pc, facts._replace(may_guess=False)))
            self._memory.assume(size, pointer)

    def _is_destination(self, word: Operand) -> bool:
        return isinstance(word, int) and steps.is_destination(self._program.marks, word)

    def _loop_key(self, pc: int, facts: Facts) -> tuple[object, ...]:
        """Return a key that identifies this point in the code. The translator has found a loop when a key repeats.

        The key includes return addresses, so calling a subroutine twice does not look like a loop.
        """
        marks = self._program.marks
        return pc, self._stack.height, *[item for item in facts.stack if steps.is_destination(marks, item[1])]

    # -- exits

    def _facts(self) -> Facts:
        """Return the stack and memory values that the translator knows at the current instruction."""
        addresses = self._stack.addresses()
        self._work += 1 + (len(addresses) >> 3)
        return Facts(addresses, self._memory.size, self._memory.free_pointer, self._entry.facts.may_guess)

    def _limit_pending_writes(self) -> None:
        if self._memory.pending_count > WRITES_PER_GUARD_MAX:
            self._memory.flush()

    def _writes(self) -> list[str]:
        """Return the Python statements that perform the stack and memory writes that the translator has postponed."""
        return self._stack.writes() + self._memory.writes()

    def _constant(self, value: Entry | Facts) -> str:
        """Return a new global name by which the generated code can refer to `value`."""
        name = self._emitter.name("c")
        self.constants[name] = value
        return name

    def _exit(self, pc: int, facts: Facts) -> list[str]:
        """Return the Python statements that exit the translated code, so that execution continues at `pc`."""
        entry = self._program.entry(pc, facts)
        if entry is self._entry and not self._stack.height:
            self._is_loop = True
            self.constants["start"] = entry
            return [*self._emitter.payment(), *self._writes(), "continue"]
        return [*self._writes(), f"G.gas_remaining = {self._emitter.gas_left()}", f"return {self._constant(entry)}"]

    def _jump_exit(self, destination: Operand) -> list[str]:
        """Return the Python statements that exit the translated code with a jump. The target need not be constant or valid."""
        if self._is_destination(destination):
            return self._exit(int(destination), self._facts())
        jump = f"return jump(G, {destination}, {self._constant(self._facts())})"
        return [*self._writes(), f"G.gas_remaining = {self._emitter.gas_left()}", jump]

    def _leave(self, pc: int, facts: Facts) -> None:
        """Emit code that exits the translated function and continues at `pc`. Schedule the bytecode at `pc` for translation too."""
        self._emitter.do("\n".join(self._exit(pc, facts)))
        following = self._program.entry(pc, facts)
        following.runs_until_hot = min(following.runs_until_hot, 0)
