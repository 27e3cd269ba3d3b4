"""The fixed price and the stack use of each instruction. All other prices are in `primitives.prices`."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from primitives.evm.opcodes import Op


class Instruction(NamedTuple):
    """An opcode's fixed price, and the number of stack items that it takes and leaves."""

    gas: int
    inputs: int
    outputs: int
    family: Op | None = None
    """The first opcode of a numbered family, such as DUP1 for DUP16. Its members share one implementation."""


def _each(instruction: Instruction, *opcodes: Op) -> dict[int, Instruction]:
    return dict.fromkeys(opcodes, instruction)


_ENVIRONMENT = Instruction(2, 0, 1)
PRAGUE_INSTRUCTIONS: Mapping[int, Instruction] = {
    **_each(Instruction(0, 0, 0), Op.STOP, Op.ACCOUNTS, Op.REPLAY),
    **_each(Instruction(3, 2, 1), Op.ADD, Op.SUB, Op.LT, Op.GT, Op.SLT, Op.SGT, Op.EQ),
    **_each(Instruction(3, 2, 1), Op.AND, Op.OR, Op.XOR, Op.BYTE, Op.SHL, Op.SHR, Op.SAR),
    **_each(Instruction(5, 2, 1), Op.MUL, Op.DIV, Op.SDIV, Op.MOD, Op.SMOD, Op.SIGNEXTEND),
    **_each(Instruction(8, 3, 1), Op.ADDMOD, Op.MULMOD),
    **_each(Instruction(3, 1, 1), Op.ISZERO, Op.NOT, Op.CALLDATALOAD, Op.MLOAD, Op.BLOBHASH),
    **_each(_ENVIRONMENT, Op.ADDRESS, Op.CALLER, Op.CALLVALUE, Op.CALLDATASIZE, Op.CODESIZE, Op.RETURNDATASIZE),
    **_each(_ENVIRONMENT, Op.PC, Op.MSIZE, Op.GAS, Op.ORIGIN, Op.GASPRICE),
    **_each(_ENVIRONMENT, Op.COINBASE, Op.TIMESTAMP, Op.NUMBER, Op.PREVRANDAO, Op.GASLIMIT, Op.CHAINID, Op.BASEFEE, Op.BLOBBASEFEE),
    **_each(Instruction(0, 1, 1), Op.BALANCE, Op.EXTCODESIZE, Op.EXTCODEHASH, Op.SLOAD),
    **_each(Instruction(3, 3, 0), Op.CALLDATACOPY, Op.CODECOPY, Op.RETURNDATACOPY, Op.MCOPY),
    **_each(Instruction(3, 2, 0), Op.MSTORE, Op.MSTORE8),
    **_each(Instruction(0, 2, 0), Op.SSTORE, Op.RETURN, Op.REVERT),
    **_each(Instruction(0, 7, 1), Op.CALL, Op.CALLCODE),
    **_each(Instruction(0, 6, 1), Op.DELEGATECALL, Op.STATICCALL),
    Op.EXP: Instruction(10, 2, 1),
    Op.KECCAK256: Instruction(30, 2, 1),
    Op.EXTCODECOPY: Instruction(0, 4, 0),
    Op.BLOCKHASH: Instruction(20, 1, 1),
    Op.SELFBALANCE: Instruction(5, 0, 1),
    Op.POP: Instruction(2, 1, 0),
    Op.JUMP: Instruction(8, 1, 0),
    Op.JUMPI: Instruction(10, 2, 0),
    Op.JUMPDEST: Instruction(1, 0, 0),
    Op.TLOAD: Instruction(100, 1, 1),
    Op.TSTORE: Instruction(100, 2, 0),
    Op.CREATE: Instruction(0, 3, 1),
    Op.CREATE2: Instruction(0, 4, 1),
    Op.SELFDESTRUCT: Instruction(5000, 1, 0),
    Op.PUSH0: Instruction(2, 0, 1),
    **{Op.PUSH0 + size: Instruction(3, 0, 1, Op.PUSH0) for size in range(1, 33)},
    **{Op.DUP1 + i: Instruction(3, i + 1, i + 2, Op.DUP1) for i in range(16)},
    **{Op.SWAP1 + i: Instruction(3, i + 2, i + 2, Op.SWAP1) for i in range(16)},
    **{Op.LOG0 + topics: Instruction(375, 2 + topics, 0, Op.LOG0) for topics in range(5)},
}
"""The instructions of the first fork, by opcode. Later ones belong to their fork's entry in `primitives.forks.FORKS`."""
