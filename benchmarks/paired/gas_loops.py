"""The loops of `benchmarks.paired.cost_per_gas`: at least one for each instruction and each precompile of a fork.

An instruction that no table here names gets large numbers as operands. A precompile needs an input in `benchmarks.offline.slow_programs`.
"""

from __future__ import annotations

import functools
from typing import NamedTuple

from benchmarks.offline.slow_programs import FAMILIES, Program, calling, push
from primitives.evm.instructions import Instruction
from primitives.evm.opcodes import Op
from primitives.forks import Fork

LOOP_BYTES = 2000
"""Size to which the body of a loop is repeated, so that counting the passes costs little."""
_STOPPING, _RETURNING, _REVERTING, _DESTROYING, _NOBODY = (int.from_bytes(bytes([byte]) * 20) for byte in range(0xA1, 0xA6))
_LARGE = (3**161, 5**80, 7**50)
_NEW = bytes([Op.GAS])
"""An operand that differs each time."""
_SELF = bytes([Op.ADDRESS])
_SYSTEM_OPCODES = (Op.ACCOUNTS, Op.REPLAY)


class Loop(NamedTuple):
    """Code that is measured by repeating it. It leaves the stack as it was, and finds `data` at the start of memory."""

    name: str
    body: bytes
    data: bytes = b""

    @property
    def code(self) -> bytes:
        """A contract that runs as many passes as the first word of its call data says, and returns the gas that they used."""
        # DUPN and its like need a deep stack.
        start = _op(Op.CALLDATACOPY, 0, 32, len(self.data)) + push(0) * 32 + _NEW + _op(Op.CALLDATALOAD, 0)
        copies = 1 if self.data else LOOP_BYTES // len(self.body)
        count_down = push(1) + bytes([Op.SWAP1, Op.SUB, Op.DUP1]) + _op(Op.JUMPI, len(start))
        end = bytes([Op.POP, Op.GAS, Op.SWAP1, Op.SUB]) + _op(Op.MSTORE, 0) + _op(Op.RETURN, 0, 32)
        return start + bytes([Op.JUMPDEST]) + self.body * copies + count_down + end


def _op(opcode: int, *operands: int | bytes) -> bytes:
    """Return code that runs `opcode` on `operands`. Each is a number, or code that leaves a word on the stack."""
    return b"".join(each if isinstance(each, bytes) else push(each) for each in reversed(operands)) + bytes([opcode])


def _call(to: int | bytes, opcode: Op = Op.CALL, *, value: int = 0, size: int = 0, reverts: bool = False) -> bytes:
    """Return code that makes a call. An unexpected result fails the whole loop, by a jump to no destination."""
    values = (value,) if opcode in (Op.CALL, Op.CALLCODE) else ()
    succeeded = _op(opcode, _NEW, to, *values, 0, size, 0, 0)
    return _op(Op.JUMPI, 0, succeeded if reverts else _op(Op.ISZERO, succeeded))


HELPERS = {
    _STOPPING: _op(Op.STOP),
    _RETURNING: _op(Op.RETURN, 0, 8192),
    _REVERTING: _op(Op.REVERT, 0, 0),
    _DESTROYING: _op(Op.SELFDESTRUCT, _op(Op.CALLER)),
}
"""The code of the contracts that the loops call, by address."""
_PAST_THE_JUMP = _op(Op.ADD, 5, _op(Op.PC))
_OPERANDS: dict[int, dict[str, tuple[int | bytes, ...]]] = {
    **{opcode: {"": (13, _LARGE[0])} for opcode in (Op.BYTE, Op.SHL, Op.SHR, Op.SAR, Op.SIGNEXTEND)},
    **{opcode: {"": (0, 1)[:count]} for opcode, count in ((Op.MLOAD, 1), (Op.CALLDATALOAD, 1), (Op.MSTORE, 2), (Op.MSTORE8, 2))},
    **{opcode: {"of 32 bytes": (0, 32, 32), "of 1 KiB": (0, 32, 1024)} for opcode in (Op.CALLDATACOPY, Op.CODECOPY, Op.MCOPY)},
    **{opcode: {"warm": (_SELF,), "cold": (_NEW,)} for opcode in (Op.BALANCE, Op.EXTCODESIZE, Op.EXTCODEHASH, Op.SLOAD)},
    **{opcode: {"of one slot": (0, _NEW), "of new slots": (_NEW, 1)} for opcode in (Op.SSTORE, Op.TSTORE)},
    Op.DIV: {"": _LARGE[:2], "by 64 bits": (_LARGE[0], 10**19)},
    Op.EXP: {"of 1 byte": (_LARGE[0], 255), "of 32 bytes": (_LARGE[1], _LARGE[0])},
    Op.KECCAK256: {"of 32 bytes": (0, 32), "of 64 KiB": (0, 65_536)},
    Op.EXTCODECOPY: {"": (_SELF, 0, 0, 32)},
    Op.RETURNDATACOPY: {"": (0, 0, 0)},
    Op.BLOCKHASH: {"": (0,)},
    Op.LOG0: {"": (0, 32)},
    Op.CREATE: {"": (0, 0, 0)},
    Op.CREATE2: {"": (0, 0, 0, _NEW), "of 48 KiB": (0, 0, 49_152, _NEW)},
}
"""The operands of each loop of an instruction, by the end of the loop's name."""
_BODIES: dict[int, dict[str, bytes]] = {
    **{opcode: {"": _call(_STOPPING, opcode)} for opcode in (Op.CALLCODE, Op.DELEGATECALL, Op.STATICCALL)},
    Op.CALL: {
        "of a warm account without code": _call(_NOBODY),
        "of a cold account without code": _call(_NEW),
        "with value": _call(_NOBODY, value=1),
    },
    Op.STOP: {"in a CALL": _call(_STOPPING)},
    Op.RETURN: {"of 8 KiB in a CALL": _call(_RETURNING)},
    Op.REVERT: {"in a CALL": _call(_REVERTING, reverts=True)},
    Op.SELFDESTRUCT: {"in a CALL": _call(_DESTROYING)},
    Op.JUMP: {"": _op(Op.JUMP, _PAST_THE_JUMP) + _op(Op.JUMPDEST)},
    Op.JUMPI: {"": _op(Op.JUMPI, _PAST_THE_JUMP, 1) + _op(Op.JUMPDEST)},
    Op.DUPN: {"": bytes([Op.DUPN, 0x80, Op.POP])},
    Op.SWAPN: {"": bytes([Op.SWAPN, 0x80]) * 2},
    Op.EXCHANGE: {"": bytes([Op.EXCHANGE, 0x8E]) * 2},
}
"""The same for instructions that need more than operands."""


def _instruction_loops(opcode: Op, instruction: Instruction) -> list[Loop]:
    operands = _OPERANDS.get(opcode, {"": (_LARGE * instruction.inputs)[: instruction.inputs]})
    pops = bytes([Op.POP]) * instruction.outputs
    bodies = _BODIES.get(opcode) or {ending: _op(opcode, *each) + pops for ending, each in operands.items()}
    return [Loop(f"{opcode.name} {ending}".strip(), body) for ending, body in bodies.items()]


@functools.cache
def _precompile_programs() -> list[Program]:
    short = [calling(f"{name} of 32 bytes", address, bytes(32)) for address, name in ((2, "sha256"), (3, "ripemd160"), (4, "identity"))]
    blake2 = [calling(f"blake2 of {rounds:,} rounds", 9, rounds.to_bytes(4) + bytes(209)) for rounds in (12, 2**20 + 1)]
    return [program for family in FAMILIES.values() for program in family() if program.precompile] + short + blake2


def loops_of(fork: Fork) -> list[Loop]:
    """Return the loops for a fork. A numbered family of instructions, such as DUP1 to DUP16, has one for its first member."""
    loops = []
    for opcode, instruction in sorted(fork.instructions.items()):
        if instruction.family in (None, opcode) and opcode not in _SYSTEM_OPCODES:
            loops += _instruction_loops(Op(opcode), instruction)
    for address, spec in fork.precompiles.items():
        programs = [each for each in _precompile_programs() if each.precompile == spec.address and each.fork.precompiles[address] == spec]
        assert programs, f"the precompile {spec.name} of {fork.title} has no input: add one to benchmarks/offline/slow_programs.py"
        loops += [Loop(each.name, _call(spec.address, Op.STATICCALL, size=len(each.data)), each.data) for each in programs]
    return loops
