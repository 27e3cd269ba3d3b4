"""Finds the statement at which one call frame reverted, from the instructions that it ran.

The location of the REVERT instruction is not enough, because the optimizer lets many statements share it. This module looks for an
instruction that only the failed statement explains: the one that wrote the reason, or else the last branch, which decided on the failure.
If several statements remain possible, it gives none.
"""

from __future__ import annotations

from primitives.support.texts import printable
from shardnet.client.abis.source_maps import JUMP, JUMPDEST, JUMPI, MSTORE, Instruction, SourceMap
from shardnet.client.abis.statements import CHECKS, Statement

CALLERS_MAX = 8
_RETURNDATACOPY = 0x3E
_CALLS = (0xF0, 0xF1, 0xF2, 0xF4, 0xF5, 0xFA)
_COMPOUND = ("if", "else", "for", "while", "do", "assembly", "switch", "unchecked", "modifier")


def revert_lines(source: SourceMap, selector: bytes, positions: list[int]) -> list[str]:
    """Return the `FILE:LINE` of a frame's revert, followed by the internal calls that led there. Return none if the line is in doubt.

    `positions` has the program counter of each instruction that the frame ran.
    """
    if not positions or not source.instructions.keys() >= set(positions):
        return []
    run = _Run(source, [source.instructions[pc] for pc in positions], source.reachable(selector))
    return [f"{printable(each.file)}:{each.line}" for each in run.stack()]


class _Run:
    """The instructions of a frame that has reverted. The tail is the part after the last conditional jump."""

    def __init__(self, source: SourceMap, steps: list[Instruction], reachable: list[Statement]) -> None:
        self._source = source
        self._steps = steps
        self._reachable = reachable
        self._branch = max((at for at, step in enumerate(steps) if step.opcode == JUMPI), default=0)
        self._tail = range(self._branch + 1, len(steps))

    def stack(self) -> list[Statement]:
        """Return the failed statement and its known callers, innermost first."""
        guard = self._guard()
        at = self._reason_writer()
        if at is not None:
            owners = self._narrowed(self._owners(at), guard)
        elif (at := self._passed_on_call()) is not None:
            owners = self._owners(at)
        elif (at := guard) is not None:
            owners = self._failed_guards(at)
        if at is None or len(owners) != 1:
            return []
        for call in reversed(self._open_calls(at)):
            callers = self._source.owners(self._steps[call], self._reachable)
            callers = [each for each in callers if owners[-1].function in each.words and not _is_header(each)]
            if len(callers) == 1 and len(owners) <= CALLERS_MAX:
                owners += callers
        return owners

    def _open_calls(self, end: int) -> list[int]:
        """Return the steps that have called an internal function which has not returned by step `end`, outermost first."""
        calls = []
        for at, step in enumerate(self._steps[:end]):
            if step.opcode == JUMP and step.jump == "i":
                calls.append(at)
            elif step.opcode == JUMP and step.jump == "o" and calls:
                calls.pop()
        return calls

    def _owners(self, at: int) -> list[Statement]:
        """Return the statements for which a step may have run. Among equal functions, the call decides."""
        owners = self._source.owners(self._steps[at], self._reachable)
        owners += [each for each in self._skipped(at) if each not in owners]
        calls = self._open_calls(at)
        if len({each.function for each in owners}) > 1 and calls:
            callers = self._source.owners(self._steps[calls[-1]], self._reachable)
            called = {word for each in callers for word in each.words}
            functions = {each.function for each in owners}
            # An inlined function runs without a call, so the called function must not use one of the others.
            used = {word for each in self._reachable if each.function in called and not _is_header(each) for word in each.words}
            if functions & called and not functions & used:
                return [each for each in owners if each.function in called]
        return owners

    def _skipped(self, at: int) -> list[Statement]:
        """Return the similar statement that was due before a step, if the frame may have jumped from there into shared code."""
        own = self._steps[at].statement
        has_joined = False
        for step in reversed(self._steps[:at]):
            has_joined |= self._source.is_junction(step)
            before = step.statement
            if own and before and before is not own and step.opcode != JUMP and _function_of(before) == _function_of(own):
                later = [each for each in self._reachable if _function_of(each) == _function_of(own) and each.offset > before.offset]
                return [each for each in later if has_joined and each.shape == own.shape][:1]
        return []

    def _reason_writer(self) -> int | None:
        """Return the last step of the tail that a `require`, `assert` or `revert` has run to fail, apart from a shared ending."""
        last = len(self._steps) - 1
        block = max((at for at in self._tail if self._steps[at].opcode == JUMPDEST), default=None)
        is_own_ending = block is None or not self._source.is_junction(self._steps[block])
        for at in reversed(self._tail):
            step = self._steps[at]
            if step.statement and step.statement.keyword in CHECKS and (step.opcode == MSTORE or (at == last and is_own_ending)):
                return at
        return None

    def _narrowed(self, owners: list[Statement], guard: int | None) -> list[Statement]:
        """Return those of several checks that the last branch leads to."""
        if len(owners) < 2 or guard is None:
            return owners
        guards = self._owners(guard)
        return [each for each in owners if each in guards or (each.keyword == "revert" and each.previous_if in guards)]

    def _passed_on_call(self) -> int | None:
        """Return the step of the external call whose revert data the tail copies, if it does."""
        if all(self._steps[at].opcode != _RETURNDATACOPY for at in self._tail):
            return None
        return max((at for at, step in enumerate(self._steps) if step.opcode in _CALLS), default=None)

    def _guard(self) -> int | None:
        """Return the step that gives the source of the last branch: the branch, its condition, or the call of a generated function."""
        if self._steps[self._branch].statement:
            return self._branch
        at = next((at for at in reversed(range(self._branch)) if self._steps[at].statement), None)
        if at is None:
            return None
        if at in self._open_calls(self._branch):
            return at if self._steps[at + 1].is_generated else None
        # Via IR, an inlined `require` leaves only its condition.
        statement = self._steps[at].statement
        is_adjacent = all(step.opcode not in (JUMP, JUMPI, JUMPDEST) for step in self._steps[at : self._branch])
        return at if is_adjacent and statement and statement.keyword in ("require", "assert") else None

    def _failed_guards(self, guard: int) -> list[Statement]:
        """Return the statements that may have failed at the last branch, if no statement has written a reason."""
        own = self._steps[guard].statement
        if own is None:
            return []
        if own.keyword == "if" and self._steps[guard].offset == own.offset:
            return self._bare_reverts(self._owners(guard))
        # After a branch that has passed, the frame may run on to a revert that has no branch.
        block = max((at for at in self._tail if self._steps[at].opcode == JUMPDEST), default=len(self._steps))
        has_moved_on = any(self._steps[at].statement not in (None, own) for at in range(self._branch + 1, block))
        has_returned = guard != self._branch and self._steps[guard].jump == "i" and guard not in self._open_calls(block)
        if own.keyword in _COMPOUND and self._steps[guard].offset == own.offset:
            return []
        return [] if has_moved_on or has_returned else self._owners(guard)

    def _bare_reverts(self, conditions: list[Statement]) -> list[Statement]:
        """Return the `revert` statements without a reason that follow one of these `if` statements, if the tail writes no reason."""
        if any(self._steps[at].opcode == MSTORE for at in self._tail):
            return []
        return [each for each in self._reachable if each.keyword == "revert" and not each.shape and each.previous_if in conditions]


def _function_of(statement: Statement) -> tuple[str, str, str]:
    return statement.file, statement.contract, statement.function


def _is_header(statement: Statement) -> bool:
    return statement.keyword in ("function", "modifier")
