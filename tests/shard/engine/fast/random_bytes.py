"""Random bytes as code. Uniform bytes fail within a few instructions, so most programs are helped to get further."""

import random

from primitives.evm.opcodes import Op
from primitives.forks import FORKS
from tests.shard.engine.fast.operands import limbed_word
from tests.shard.engine.fast.random_programs import WORDS, deep_immediate

_INSTRUCTIONS = FORKS[-1].instructions
_ENDINGS = (Op.STOP, Op.RETURN, Op.REVERT, Op.SELFDESTRUCT, Op.ACCOUNTS, Op.REPLAY)
_CONTINUING = [opcode for opcode in _INSTRUCTIONS if opcode not in _ENDINGS]
_WEIGHTS = [1 if Op.PUSH1 <= opcode < Op.LOG0 else 5 for opcode in _CONTINUING]
_WRITES = (Op.SSTORE, Op.TSTORE, Op.LOG0, Op.CREATE, Op.CREATE2, Op.SELFDESTRUCT, Op.CALL)
_LARGE_OFFSETS = (2**31 - 32, 2**31 - 1, 2**31, 2**32, 2**63 - 1, 2**63, 2**64, 2**64 + 32, 2**256 - 32)
_TAKE_OFFSETS = frozenset(
    (Op.KECCAK256, Op.CALLDATALOAD, Op.CALLDATACOPY, Op.CODECOPY, Op.EXTCODECOPY, Op.RETURNDATACOPY, Op.BLOCKHASH, *range(0x51, 0x56),
     Op.TLOAD, Op.TSTORE, Op.MCOPY, *range(0xA0, 0xA5), *range(0xF0, 0xFB))
)  # fmt: skip
_ADDRESS_OPERAND = {
    **dict.fromkeys((Op.BALANCE, Op.EXTCODESIZE, Op.EXTCODECOPY, Op.EXTCODEHASH), 0),
    **dict.fromkeys((Op.CALL, Op.CALLCODE, Op.DELEGATECALL, Op.STATICCALL), 1),
}


def push(value: int | bytes) -> bytes:
    """Return the shortest instruction that pushes a number or an address."""
    data = value if isinstance(value, bytes) else value.to_bytes((value.bit_length() + 7) // 8)
    return bytes([Op.PUSH0 + len(data)]) + data


def random_code(chance: random.Random, places: tuple[bytes, ...]) -> bytes:
    """Return uniform bytes or random instructions, with or without pushes before them, or random instructions with likely operands."""
    kind = chance.random()
    if kind < 0.1:
        return chance.randbytes(chance.randrange(1, 100))
    if kind < 0.2:
        # The stack is too short or too full.
        return push(0) * chance.choice((0, 0, 0, 0, 1, 2, 3, 1022)) + bytes(chance.choices([*_CONTINUING, *_WRITES * 25], k=5))
    code = b"".join(push(_small(chance) if chance.random() < 0.8 else _word(chance, places)) for _ in range(24))
    if kind < 0.27:
        return code + chance.randbytes(chance.randrange(1, 100))
    if kind < 0.4:
        return code + bytes(chance.choices(_CONTINUING, _WEIGHTS, k=chance.randrange(1, 60)))
    return _with_operands(chance, places, bytearray(code))


def _small(chance: random.Random) -> int:
    return chance.choice(_LARGE_OFFSETS) if chance.random() < 0.02 else chance.choice((0, 0, 0, 1, 2, 31, 32, 33, chance.randrange(300)))


def _word(chance: random.Random, places: tuple[bytes, ...]) -> int:
    return chance.choice((chance.choice(WORDS), limbed_word(chance), chance.randrange(260), int.from_bytes(chance.choice(places))))


def _with_operands(chance: random.Random, places: tuple[bytes, ...], code: bytearray) -> bytes:
    jumps, destinations = [], []
    for opcode in chance.choices(_CONTINUING, _WEIGHTS, k=chance.randrange(1, 50)):
        if opcode in (Op.JUMP, Op.JUMPI):
            jumps.append(len(code) + 1)
            code += push(bytes(2))
        elif opcode == Op.JUMPDEST:
            destinations.append(len(code))
        elif not Op.DUP1 <= opcode < Op.LOG0:
            code += _operands(chance, places, opcode)
        code.append(opcode)
        if Op.PUSH1 <= opcode <= Op.PUSH32:
            code += bytes(chance.choice((Op.JUMPDEST, chance.randrange(256))) for _ in range(opcode - Op.PUSH0))
        elif opcode in (Op.DUPN, Op.SWAPN, Op.EXCHANGE):
            code.append(deep_immediate(chance, opcode))
        elif _INSTRUCTIONS[opcode].outputs and chance.random() < 0.5:
            code += bytes((Op.DUP1, Op.MSIZE, Op.MSTORE))
    destinations.append(len(code))
    code += bytes((Op.JUMPDEST, Op.GAS, *(Op.MSIZE, Op.MSTORE) * 12, Op.MSIZE, Op.PUSH0, chance.choice((Op.RETURN, Op.RETURN, Op.REVERT))))
    for at in jumps:
        ahead = [destination for destination in destinations if destination > at]
        anywhere = [i for i, byte in enumerate(code) if byte == Op.JUMPDEST] + [len(code)]
        code[at : at + 2] = (ahead[0] if chance.random() < 0.9 else chance.choice(anywhere)).to_bytes(2)
    if chance.random() < 0.1:
        code[chance.randrange(len(code))] = chance.randrange(256)
    return bytes(code)


def _operands(chance: random.Random, places: tuple[bytes, ...], opcode: int) -> bytes:
    operands = [_small(chance) if opcode in _TAKE_OFFSETS else _word(chance, places) for _ in range(_INSTRUCTIONS[opcode].inputs)]
    if opcode in _ADDRESS_OPERAND:
        # An address is only the lowest 20 bytes of its word.
        operands[_ADDRESS_OPERAND[opcode]] = int.from_bytes(chance.choice(places)) + chance.choice((0, 0, 2**160, 2**255))
        if _ADDRESS_OPERAND[opcode]:
            operands[0] = chance.choice((0, 700, 30_000, 2**64, 2**256 - 1))
    if opcode == Op.RETURNDATACOPY and chance.random() < 0.7:
        return bytes((Op.RETURNDATASIZE, Op.PUSH0)) + push(operands[0])
    return b"".join(map(push, reversed(operands)))
