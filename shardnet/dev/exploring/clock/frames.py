"""Runs messages in py-evm, and follows the time through the stack, memory, storage and logs."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, NamedTuple, cast

from eth.vm.stack import to_int

from primitives.evm.opcodes import Op
from primitives.forks import FORKS
from shard.engine.fast.state import FastState
from shard.engine.interface import Meter
from shard.engine.native.host import Result
from shard.engine.reference.computation import ShardComputation
from shard.engine.reference.tracing.tracer import FrameTracer
from shardnet.dev.exploring.clock.words import NOW, Drifting, Window, drifting, require, slopes_of

INSTRUCTIONS_MAX = 5_000_000
"""Maximum number of instructions that the proof follows on one shard, apart from those that only rearrange the stack."""
_SHUFFLING = {*range(Op.PUSH0, Op.LOG0), Op.POP, Op.JUMPDEST, Op.DUPN, Op.SWAPN, Op.EXCHANGE}
_LOGS = range(Op.LOG0, Op.LOG0 + 5)
_ALWAYS_FOLLOWED = {Op.TIMESTAMP, Op.MLOAD, Op.SLOAD, Op.SSTORE, *_LOGS}
Run = Callable[[Any], None]


class StoredWord(NamedTuple):
    """A storage slot with its value under the frozen clock."""

    address: bytes
    slot: int
    value: int


@dataclass(slots=True)
class Trail:
    """The places that the time has reached on one shard."""

    window: Window
    stored: dict[StoredWord, int] = field(default_factory=dict)
    """The slope of each stored time. It applies in every state that has this word, which is safe because a drift may be 0."""
    emitters: set[bytes] = field(default_factory=set)
    """The contracts that have logged a time in the current execution."""
    loaded: set[StoredWord] = field(default_factory=set)
    """The words that the current execution has treated as constants."""
    instructions: int = 0


class FollowingState(FastState):
    """The state of one block or call, which raises DependsOnTime if its result may depend on the drift."""

    def __init__(self, trail: Trail, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.trail = trail
        self._words: dict[StoredWord, int] = {}

    def run_natively(self, message: Any, context: Any, is_mandatory: bool = False, tracer: FrameTracer | None = None) -> Result | None:
        return None

    def use_meter(self, meter: Meter | None) -> None:
        super().use_meter(None)
        self.computation_class = cast(Any, _Frame)

    def use_inbound_prices(self, meter: Meter | None) -> None:
        super().use_inbound_prices(None)
        self.computation_class = cast(Any, _InboundFrame)

    def load(self, address: bytes, slot: int, *, is_original: bool = False) -> int:
        """Return a slot's current word, or its word at the start of the transaction."""
        key = StoredWord(address, slot, self.accounts.get_storage(address, slot, from_journal=not is_original))
        if key not in self._words:
            self._words[key] = drifting(key.value, {key: self.trail.stored.get(key, 0)})
            if key not in self.trail.stored:
                self.trail.loaded.add(key)
        return self._words[key]

    def store(self, address: bytes, slot: int, word: int) -> None:
        """Note a word before SSTORE writes it. That instruction's gas depends on which of four words are equal."""
        for other in (0, self.load(address, slot), self.load(address, slot, is_original=True)):
            self.trail.window.require_fixed_equality(word, other)
        key = StoredWord(address, slot, int(word))
        slopes = slopes_of(word)
        require(slopes_of(self._words.setdefault(key, word)) == slopes and len(slopes) <= 1)
        for slope in slopes.values():
            require(self.trail.stored.setdefault(key, slope) == slope)


def _follow(frame: _Frame, opcode: int, operands: list[int], run: Run) -> None:
    """Run an instruction that may read or pass on a time."""
    state = frame.following
    stack = cast(Any, frame)._stack.values
    if opcode == Op.TIMESTAMP:
        run(frame)
        stack[-1] = drifting(stack[-1], {NOW: 1})
    elif opcode in (Op.MLOAD, Op.MSTORE, Op.SLOAD, Op.SSTORE, Op.JUMPI, *_LOGS):
        require(not isinstance(operands[0], Drifting))
        _follow_access(frame, opcode, operands, run)
    else:
        require(Op.ADD <= opcode <= Op.SHR)
        run(frame)
        stack[-1] = state.trail.window.result(opcode, operands, to_int(stack[-1]))


def _follow_access(frame: _Frame, opcode: int, operands: list[int], run: Run) -> None:
    """Run an instruction whose first operand is a constant position in memory, storage or code."""
    state = frame.following
    stack = cast(Any, frame)._stack.values
    at = operands[0]
    if opcode == Op.MLOAD:
        parts = frame.run_reading(run, at, 32)
        if parts:
            word = parts[0].word
            require(len(parts) == 32 and all(part.word is word and part.start == at for part in parts))
            stack[-1] = word
    elif opcode == Op.MSTORE:
        run(frame)
        frame.times.update(dict.fromkeys(range(at, at + 32), _Part(operands[1], at)))
    elif opcode == Op.SLOAD:
        run(frame)
        stack[-1] = state.load(frame.here, at)
    elif opcode == Op.SSTORE:
        state.store(frame.here, at, operands[1])
        run(frame)
    elif opcode == Op.JUMPI:
        state.trail.window.require_fixed_equality(operands[1], 0)
        run(frame)
    else:
        require(not isinstance(operands[1], Drifting))
        if frame.run_reading(run, at, operands[1]) or any(isinstance(topic, Drifting) for topic in operands[2:]):
            state.trail.emitters.add(frame.here)


def _following(opcode: int, run: Run) -> Run:
    inputs = FORKS[-1].instructions[opcode].inputs
    is_always_followed = opcode in _ALWAYS_FOLLOWED

    def step(computation: Any) -> None:
        trail = computation.state.trail
        trail.instructions += 1
        require(trail.instructions <= INSTRUCTIONS_MAX)
        operands = computation._stack.values[: -inputs - 1 : -1]
        if (is_always_followed or Drifting in map(type, operands)) and len(operands) == inputs:
            _follow(computation, opcode, [to_int(each) for each in operands], run)
        else:
            run(computation)

    return step


class _Part(NamedTuple):
    """The word that a byte of memory belongs to, and the position of that word."""

    word: int
    start: int


class _Frame(ShardComputation):
    """A call frame that lets only MLOAD and logs read a time from its memory."""

    opcodes = {  # noqa: RUF012
        opcode: run if opcode in _SHUFFLING else cast(Any, _following(opcode, cast(Run, run)))
        for opcode, run in ShardComputation.opcodes.items()
    }

    def __init__(self, state: Any, *arguments: Any) -> None:
        super().__init__(state, *arguments)
        self.following: FollowingState = state
        self.times: dict[int, _Part] = {}
        """The bytes of memory that belong to drifting words, by position."""

    def run_reading(self, run: Run, start: int, size: int) -> list[_Part]:
        """Run an instruction that may read times from a range of memory, and return their bytes."""
        times = self.times
        self.times = {}
        run(self)
        self.times = times
        return [times[at] for at in self._times_in(start, size)]

    def memory_read_bytes(self, start_position: int, size: int) -> bytes:
        require(not self._times_in(start_position, size))
        return super().memory_read_bytes(start_position, size)

    def memory_write(self, start_position: int, size: int, value: bytes) -> None:
        for at in self._times_in(start_position, size):
            del self.times[at]
        super().memory_write(start_position, size, value)

    def memory_copy(self, destination: int, source: int, length: int) -> Any:
        self.memory_write(destination, length, self.memory_read_bytes(source, length))

    def _times_in(self, start: int, size: int) -> list[int]:
        return [at for at in range(start, start + size) if at in self.times] if self.times else []


class _InboundFrame(_Frame):
    is_mandatory = True
