"""Static analysis of EVM bytecode that finds where the target addresses of DELEGATECALL and CALLCODE come from.

The search follows every path and tracks the possible sources ("origins") of each stack word, such as a constant or a storage slot. Paths
with the same return addresses on the stack are merged. Memory is not tracked, so a word loaded from memory is `Origin.UNKNOWN`.
"""

from __future__ import annotations

import functools
import operator
from collections.abc import Callable
from enum import Enum
from typing import NamedTuple

from primitives.hashing import keccak256
from shard.placement.warnings import PUSH1, PUSH32, steps

STEPS_MAX = 400_000
"""Maximum number of instructions that one search follows. Beyond it, the targets count as unknown."""
EXP_STEPS = 300
"""Number of steps that one EXP instruction counts towards `STEPS_MAX`, because evaluating a large power is slow."""
ORIGINS_MAX = 8
"""Maximum number of possible sources tracked per stack word. Beyond it, the word counts as unknown, so that loops converge."""
CODES_CACHED_MAX = 64
IMPLEMENTATION_SLOTS = (int.from_bytes(keccak256(b"eip1967.proxy.implementation")) - 1, int.from_bytes(keccak256(b"PROXIABLE")))
"""Where proxies of EIP-1967 and EIP-1822 store their implementation."""
BEACON_SLOT = int.from_bytes(keccak256(b"eip1967.proxy.beacon")) - 1
IMPLEMENTATION = keccak256(b"implementation()")[:4]
ADDRESS_MASK = 2**160 - 1
_WORD = 2**256


class Origin(Enum):
    """The source of an EVM stack value that is neither a constant (an `int`) nor read from a fixed storage slot (a `Slot`)."""

    SELF = "the contract's own address"
    INPUT = "the call data"
    UNKNOWN = "memory, a mapping, or a calculation"


class Slot(NamedTuple):
    """A value on the EVM stack that came from a storage slot. The code may have shifted it right by `shift` bits."""

    number: int
    shift: int = 0


Origins = frozenset[int | Slot | Origin]
_UNKNOWN: Origins = frozenset({Origin.UNKNOWN})
_ZERO: Origins = frozenset({0})
_DIV = 0x04
_AND = 0x16
_SHR = 0x1C
_ADDRESS = 0x30
_CALLDATALOAD = 0x35
_SLOAD = 0x54
_JUMP = 0x56
_JUMPI = 0x57
_JUMPDEST = 0x5B
_EXP = 0x0A
_ISZERO = 0x15
_PUSH0 = 0x5F
_DUP1 = 0x80
_SWAP1 = 0x90
_LOG0 = 0xA0
_DELEGATING = (0xF2, 0xF4)
_ARITIES = {
    opcode: arity
    for arity, opcodes in {
        (0, 0): "5b",
        (1, 0): "50 56",
        (2, 0): "52 53 55 57 5d a0",
        (3, 0): "37 39 3e 5e a1",
        (4, 0): "3c a2",
        (5, 0): "a3",
        (6, 0): "a4",
        (0, 1): "30 32 33 34 36 38 3a 3d 41 42 43 44 45 46 47 48 4a 58 59 5a",
        (1, 1): "15 19 1e 31 35 3b 3f 40 49 51 54 5c",
        (2, 1): "01 02 03 04 05 06 07 0a 0b 10 11 12 13 14 16 17 18 1a 1b 1c 1d 20",
        (3, 1): "08 09 f0",
        (4, 1): "f5",
        (6, 1): "f4 fa",
        (7, 1): "f1 f2",
    }.items()
    for opcode in bytes.fromhex(opcodes)
}
"""Words popped and pushed, by opcode. Any other opcode except PUSH, DUP and SWAP ends the execution."""
_FOLDED: dict[int, Callable[..., int]] = {
    0x01: operator.add,
    0x02: operator.mul,
    0x03: operator.sub,
    _DIV: lambda a, b: b and a // b,
    _EXP: lambda a, b: pow(a, b, _WORD),
    _AND: operator.and_,
    0x17: operator.or_,
    0x19: operator.invert,
    0x1B: lambda a, b: b << min(a, 256),
    _SHR: lambda a, b: b >> a,
}


def may_delegate(code: bytes) -> bool:
    """Return whether `code` might execute DELEGATECALL or CALLCODE. This is a quick scan that can give false positives."""
    is_code = True
    for opcode, _ in steps(code):
        is_code = opcode == _JUMPDEST or (is_code and opcode != _JUMP and (opcode in _ARITIES or _PUSH0 <= opcode < _LOG0))
        if is_code and opcode in _DELEGATING:
            return True
    return False


def delegation_targets(code: bytes) -> Origins:
    """Find the addresses that a contract may DELEGATECALL. Each is a constant, or a source such as a storage slot."""
    return search_delegation(code)[0]


@functools.lru_cache(CODES_CACHED_MAX)
def search_delegation(code: bytes) -> tuple[Origins, int]:
    """Find the addresses that the code may DELEGATECALL. Return them, and the number of steps that the analysis took."""
    return _Search(code).run() if may_delegate(code) else (frozenset(), 0)


class _Search:
    def __init__(self, code: bytes) -> None:
        self._instructions = list(steps(code))
        self._entries: dict[Origins, int] = {}
        """Maps the code offset of each JUMPDEST, in the form of a constant stack word, to its instruction index."""
        offset = 0
        for index, (opcode, pushed) in enumerate(self._instructions):
            if opcode == _JUMPDEST:
                self._entries[frozenset({offset})] = index
            offset += 1 + len(pushed)
        self._seen: dict[tuple[int, tuple[int | None, ...]], list[Origins]] = {}
        self._pending: list[tuple[int, list[Origins]]] = [(0, [])]
        self._targets: Origins = frozenset()
        self._steps = 0

    def run(self) -> tuple[Origins, int]:
        while self._pending and self._steps < STEPS_MAX:
            self._follow(*self._pending.pop())
        return self._targets | _UNKNOWN if self._steps >= STEPS_MAX else self._targets, self._steps

    def _enter(self, index: int, stack: list[Origins]) -> None:
        """Queue an instruction for analysis, unless an earlier visit already covered these stack values."""
        self._steps += len(stack) // 4
        key = index, tuple(map(self._entries.get, stack))
        known = self._seen.get(key)
        merged = stack if known is None else [_limited(old | new) for old, new in zip(known, stack, strict=True)]
        if merged != known:
            self._seen[key] = list(merged)
            self._pending.append((index, list(merged)))

    def _follow(self, start: int, stack: list[Origins]) -> None:
        """Simulate the instructions from index `start` to the next jump, tracking which values each stack slot may hold."""
        for index in range(start, len(self._instructions)):
            opcode, pushed = self._instructions[index]
            self._steps += EXP_STEPS if opcode == _EXP else 1
            if self._steps >= STEPS_MAX:
                return
            if _PUSH0 <= opcode <= PUSH32:
                stack.append(frozenset({int.from_bytes(pushed.ljust(opcode - PUSH1 + 1, b"\0"))}))
            elif _DUP1 <= opcode < _SWAP1 and len(stack) > opcode - _DUP1:
                stack.append(stack[_DUP1 - opcode - 1])
            elif _SWAP1 <= opcode < _LOG0 and len(stack) > opcode - _SWAP1 + 1:
                stack[-1], stack[_SWAP1 - opcode - 2] = stack[_SWAP1 - opcode - 2], stack[-1]
            elif opcode not in _ARITIES or len(stack) < _ARITIES[opcode][0]:
                return
            else:
                popped = [stack.pop() for _ in range(_ARITIES[opcode][0])]
                if opcode in (_JUMP, _JUMPI):
                    self._branch(index, popped, stack)
                    return
                if opcode in _DELEGATING:
                    self._targets |= popped[1]
                if _ARITIES[opcode][1]:
                    stack.append(_result(opcode, popped))

    def _branch(self, index: int, operands: list[Origins], stack: list[Origins]) -> None:
        """Analyze the targets of the jump at `index`. If the condition is constant, skip the branch that cannot run.

        After `DUP1 ISZERO PUSH JUMPI` jumps, the top of the stack is known to be zero. Solidity's try/catch uses this pattern, and
        without that knowledge the analysis would confuse its success and failure paths, which have different stack heights.
        """
        condition = operands[1] if len(operands) > 1 else frozenset({1})
        is_constant = len(condition) == 1 and all(isinstance(one, int) for one in condition)
        if condition != _ZERO:
            before = [opcode for opcode, _ in self._instructions[max(0, index - 3) : index]]
            is_zero = len(operands) > 1 and before[:-1] == [_DUP1, _ISZERO] and PUSH1 <= before[-1] <= PUSH32
            self._jump(operands[0], [*stack[:-1], _ZERO] if is_zero else stack)
        if condition == _ZERO or not is_constant:
            self._enter(index + 1, stack)

    def _jump(self, destinations: Origins, stack: list[Origins]) -> None:
        for destination in destinations:
            if not isinstance(destination, int):
                self._targets |= _UNKNOWN  # The code behind this jump could delegate to anything.
            elif (index := self._entries.get(frozenset({destination}))) is not None:
                self._enter(index, stack)


def _limited(origins: Origins) -> Origins:
    return _UNKNOWN if len(origins) > ORIGINS_MAX or Origin.UNKNOWN in origins else origins


def _result(opcode: int, operands: list[Origins]) -> Origins:
    if opcode in (_ADDRESS, _CALLDATALOAD):
        return frozenset({Origin.SELF if opcode == _ADDRESS else Origin.INPUT})
    if opcode == _SLOAD:
        return _limited(frozenset(Slot(slot) if isinstance(slot, int) else Origin.UNKNOWN for slot in operands[0]))
    if opcode not in _FOLDED:
        return _UNKNOWN
    constants = [one for origins in operands if len(origins) == 1 for one in origins if isinstance(one, int)]
    if len(constants) == len(operands):
        return frozenset({_FOLDED[opcode](*constants) % _WORD})
    if not constants:
        return _UNKNOWN
    is_first = operands[0] == {constants[0]}
    constant = constants[0]
    other = operands[is_first]
    if opcode == _AND and constant == ADDRESS_MASK:
        return other
    if (opcode == _SHR and is_first) or (opcode == _DIV and not is_first and constant.bit_count() == 1):
        bits = constant if opcode == _SHR else constant.bit_length() - 1
        return _limited(frozenset(_shifted(one, bits) for one in other))
    return _UNKNOWN


def _shifted(origin: int | Slot | Origin, bits: int) -> Slot | Origin:
    if isinstance(origin, Slot):
        return Slot(origin.number, min(origin.shift + bits, 256))
    return Origin.INPUT if origin is Origin.INPUT else Origin.UNKNOWN
