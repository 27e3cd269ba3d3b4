"""Random contracts in the style of a compiler's output, with variables, branches, loops, subroutines and a free-memory pointer.

Their values come from call data, so each call takes another path.
"""

import collections
import random

from eth.vm import opcode_values as op

from tests.shard.engine.fast.random_programs import ARITHMETIC, BY_PLACE, POPS, WORDS, Writer
from tests.shard.engine.fast.twins import Twins
from tests.shard.engine.support import Shard

CONTRACTS = tuple(bytes([0xC1 + i]) * 20 for i in range(3))
OTHERS = ((4).to_bytes(20), (0x100).to_bytes(20), b"\xee" * 20)
VARIABLES, SUBROUTINES = 4, 2
PURE = tuple(opcode for opcode in ARITHMETIC if opcode not in (op.EXP, 0x1E))
MASKS = (1, 3, 0x7F, 0xFF, 0xF0, 2**24 - 1, 2**128 - 1, 2**160 - 1, 2**255 - 1, 2**255)


class StructuredWriter(Writer):
    """Writes one contract. Its variables lie on the stack, and `above` is always the number of items on top of them."""

    def emit(self, *opcodes: int) -> None:
        self.code += bytes(opcodes)

    def forward(self) -> int:
        """Push a jump destination that is not known yet. Return the argument for `land`."""
        self.push(0, 2)
        return len(self.code) - 2

    def land(self, *sources: int) -> None:
        for at in sources:
            self.code[at : at + 2] = len(self.code).to_bytes(2)
        self.emit(op.JUMPDEST)

    def expression(self, above: int, depth: int = 2, *, is_pure: bool = False) -> None:
        """Push one word. A pure expression uses nothing but the stack."""
        chance, kind = self.chance, self.chance.random()
        if not depth or kind < 0.15:
            self.emit(op.DUP1 + above + chance.randrange(VARIABLES)) if chance.random() < 0.7 else self.push(chance.choice(WORDS))
        elif kind < 0.3:
            self.expression(above, depth - 1, is_pure=is_pure)
            self.push(chance.choice(MASKS))
            self.emit(op.AND)
        elif kind < 0.8 or is_pure:
            opcode = chance.choice(PURE if is_pure or chance.random() < 0.9 else ARITHMETIC)
            for count in range(POPS[opcode]):
                if count and opcode in BY_PLACE and chance.random() < 0.8:
                    self.push(chance.choice((0, 1, 2, 8, 15, 30, 31, 96, 255, 256)))
                else:
                    self.expression(above + count, depth - 1, is_pure=is_pure)
            self.emit(opcode)
        elif kind < 0.88:
            self.pointer(above)
            self.emit(op.MLOAD)
        elif kind < 0.92:
            self.few(above, 3)
            self.emit(chance.choice((op.SLOAD, op.SLOAD, op.TLOAD)))
        elif kind < 0.95:
            self.memory_range(above)
            self.emit(op.SHA3)
        elif kind < 0.96:
            self.place()
            self.emit(op.EXTCODESIZE)
        else:
            self.emit(chance.choice((op.GAS, op.MSIZE, op.RETURNDATASIZE, op.CALLER, op.CALLDATASIZE, op.PC)))

    def few(self, above: int, mask: int) -> None:
        """Push a number of at most `mask`, which is constant or depends on a variable."""
        if self.chance.random() < 0.6:
            self.push(self.chance.choice((mask, self.chance.randint(0, mask))) & mask)
        else:
            self.emit(op.DUP1 + above + self.chance.randrange(VARIABLES))
            self.push(mask)
            self.emit(op.AND)

    def pointer(self, above: int) -> None:
        """Push a memory offset in the scratch space or near the free-memory pointer."""
        if self.chance.random() < 0.25:
            self.push(self.chance.choice((0, 32)))
            return
        self.few(above, self.chance.choice((0x20, 0x60, 0x60, 0x27)))
        self.emit(op.PUSH1, 0x40, op.MLOAD, op.ADD)

    def memory_range(self, above: int) -> None:
        """Push a size and then an offset. The range leaves the free-memory pointer alone."""
        self.few(above, self.chance.choice((0x20, 0x60, 0x24)))
        self.few(above + 1, 0x60)
        self.emit(op.PUSH1, 0x40, op.MLOAD, op.ADD)

    def assign(self, above: int) -> None:
        """Pop the top item into a variable."""
        self.emit(op.SWAP1 + above + self.chance.randrange(VARIABLES), op.POP)

    def block(self, above: int, depth: int, length: int) -> None:
        for _ in range(self.chance.randint(1, length)):
            self.control(above, depth - 1) if depth and self.chance.random() < 0.4 else self.statement(above)

    def control(self, above: int, depth: int) -> None:
        """Write a short pure branch, a longer branch, a loop or a call of a subroutine."""
        chance, kind = self.chance, self.chance.random()
        if kind < 0.6:
            self.expression(above) if chance.random() < 0.5 else self.few(above, 1)
            end = self.forward()
            self.emit(op.JUMPI)
            if kind < 0.3:
                self.expression(above, is_pure=True)
                self.assign(above)
            elif kind < 0.33:
                self.memory_range(above)
                self.emit(op.REVERT)
            else:
                self.block(above, depth, 3)
            self.land(end)
        elif kind < 0.75:
            self.few(above, 7)
            head = len(self.code)
            self.emit(op.JUMPDEST, op.DUP1, op.ISZERO)
            end = self.forward()
            self.emit(op.JUMPI)
            self.block(above + 1, depth, 3)
            self.emit(op.PUSH1, 1, op.SWAP1, op.SUB, op.PUSH2, *head.to_bytes(2), op.JUMP)
            self.land(end)
            self.emit(op.POP)
        elif not above and self.labels:
            back = self.forward()
            self.push(chance.choice(self.labels), 2)
            self.emit(op.JUMP)
            self.land(back)

    def overwrite(self, above: int) -> None:
        """Store a word, overwrite all or part of it, and copy the result elsewhere."""
        chance, offset = self.chance, self.chance.choice((0, 0x80, 0xA0))
        self.expression(above)
        self.emit(op.NOT, op.PUSH1, offset, op.MSTORE)
        if chance.random() < 0.5:
            self.emit(op.PUSH1, 31, op.PUSH1, offset, op.SHA3, op.POP)
        opcode = chance.choice((op.MSTORE, op.MSTORE, op.MSTORE8, op.CALLDATACOPY, op.CODECOPY, op.MCOPY))
        self.push(chance.choice((0, 0, 7) if opcode in (op.MSTORE, op.MSTORE8) else (1, 2, 32)))
        if opcode not in (op.MSTORE, op.MSTORE8):
            self.few(above + 1, 0x21)
        self.push(max(0, offset + chance.choice((-31, -1, 0, 0, 0, 1, 31))))
        self.emit(opcode, op.PUSH1, offset, op.MLOAD, op.MSIZE, op.MSTORE)

    def statement(self, above: int) -> None:
        chance, kind = self.chance, self.chance.random()
        if kind < 0.1:
            self.overwrite(above)
        elif kind < 0.4:
            self.expression(above, 3)
            self.assign(above)
        elif kind < 0.6:
            self.expression(above)
            self.pointer(above + 1)
            self.emit(chance.choice((op.MSTORE, op.MSTORE, op.MSTORE, op.MSTORE8)))
        elif kind < 0.7:
            self.few(above, chance.choice((0x20, 0x60, 0x24)))
            self.emit(op.PUSH1, 0x40, op.MLOAD, op.ADD, op.PUSH1, 0x40, op.MSTORE)
        elif kind < 0.77:
            self.expression(above)
            self.few(above + 1, 3)
            self.emit(chance.choice((op.SSTORE, op.SSTORE, op.TSTORE)))
        elif kind < 0.85:
            self.memory_range(above)
            self.few(above + 2, 0x21)
            self.emit(op.SWAP1, chance.choice((op.CALLDATACOPY, op.CODECOPY, op.MCOPY) * 3 + (op.RETURNDATACOPY,)))
        elif kind < 0.9:
            self.expression(above)
            self.memory_range(above + 1)
            self.emit(op.LOG1)
        else:
            opcode = chance.choice((op.CALL, op.STATICCALL, op.DELEGATECALL))
            self.memory_range(above)
            self.memory_range(above + 2)
            if opcode == op.CALL:
                self.push(0)
            self.place()
            self.gas()
            self.emit(opcode)
            self.assign(above)

    def write(self) -> bytes:
        """Return code that runs random statements, and then returns its variables, its gas and all its memory."""
        self.emit(op.PUSH1, 0x80, op.PUSH1, 0x40, op.MSTORE)
        for index in range(VARIABLES):
            self.emit(op.PUSH1, 32 * index, op.CALLDATALOAD)
        main = self.forward()
        self.emit(op.JUMP)
        for _ in range(SUBROUTINES):
            self.label()
            self.block(1, 1, 4)
            self.emit(op.JUMP)
        self.land(main)
        for _ in range(3):
            self.block(0, 2, 6)
        self.emit(op.GAS, *(op.MSIZE, op.MSTORE) * (VARIABLES + 1), op.MSIZE, op.PUSH0, op.RETURN)
        return bytes(self.code)


def compare_structured(seed: int, calls: int = 20) -> collections.Counter[str]:
    """Compare the engines on calls of three random contracts, each of which may call the later ones. Return the outcomes."""
    chance = random.Random(seed)
    codes = {place: StructuredWriter(chance, CONTRACTS[index + 1 :] * 2 + OTHERS).write() for index, place in enumerate(CONTRACTS)}
    twins, words = Twins(chance, Shard(codes, rules_version=3)), [0] * VARIABLES
    for _ in range(calls):
        for index in chance.sample(range(VARIABLES), chance.randint(0, VARIABLES)):
            words[index] = chance.choice((chance.choice(WORDS), chance.getrandbits(chance.choice((3, 8, 24, 256)))))
        twins.compare(0, chance.choice(CONTRACTS[:2]), b"".join(word.to_bytes(32) for word in words))
    return twins.finish()
