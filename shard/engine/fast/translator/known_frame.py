"""Translation to Python of all EVM instructions except jumps and halts. It tracks what is known about the call frame.

In the generated code, `C` is the call frame, `S` its stack, `m` its memory, `G` its gas meter and `g` its gas.
"""

from __future__ import annotations

from collections.abc import Callable

from eth.vm import opcode_values as op

from shard.engine.fast.entries import Facts
from shard.engine.fast.instructions import CONTEXT, CONTEXT_BITS, EXPRESSIONS, VARYING, WORD_MAX
from shard.engine.fast.step_table import STEPS, MemoryRange
from shard.engine.fast.translator.arithmetic import Arithmetic
from shard.engine.fast.translator.emitter import Emitter, Operand
from shard.engine.fast.translator.known_memory import MODELLED_BYTES_MAX, WORD_BYTES, KnownMemory, bytes_of, joined
from shard.engine.fast.translator.known_stack import KnownStack

SMALL_HASH_WORDS = 2
"""Maximum KECCAK256 input, in words, that translated code hashes without an interrupt check. A mapping lookup needs two words."""
KNOWN_SLOTS_MAX = 64
"""Maximum number of known storage values that the translator keeps when it translates an SSTORE."""


class KnownFrame:
    """Translates single EVM instructions to Python, and tracks what is known about the call frame's stack, memory and storage."""

    def __init__(self, padded: bytes, facts: Facts) -> None:
        """Create the translator's model of a call frame. `padded` is the contract's bytecode, followed by zero bytes."""
        self._padded = padded
        emitter = Emitter()
        self.emitter = emitter
        self.arithmetic = Arithmetic(emitter)
        self.stack = KnownStack(emitter, facts.stack)
        self.memory = KnownMemory(emitter)
        self.memory.assume(facts.memory_bytes, facts.free_pointer)
        self._stored: dict[Operand, Operand] = {}
        """Storage values that the translated code has already read or written, by slot. These slots are warm (EIP-2929)."""

    def translate(self, pc: int) -> int | None:
        """Translate the instruction at `pc` and return the next pc. Return None, emitting nothing, if it jumps, halts or is unknown."""
        opcode = self._padded[pc]
        stack = self.stack
        emitter = self.emitter
        if op.PUSH0 <= opcode <= op.PUSH32:
            data_end = pc + 1 + opcode - op.PUSH0
            emitter.charge(2 if opcode == op.PUSH0 else 3)
            stack.push(int.from_bytes(self._padded[pc + 1 : data_end]))
            return data_end
        if op.DUP1 <= opcode <= op.DUP16:
            emitter.charge(3)
            stack.duplicate(opcode - op.DUP1 + 1)
        elif op.SWAP1 <= opcode <= op.SWAP16:
            emitter.charge(3)
            stack.swap(opcode - op.SWAP1 + 1)
        elif opcode in EXPRESSIONS:
            emitter.charge(EXPRESSIONS[opcode].gas)
            stack.push(self.arithmetic.apply(opcode, [stack.pop() for _ in range(EXPRESSIONS[opcode].pops)]))
        elif opcode == op.POP:
            emitter.charge(2)
            stack.pop()
        elif opcode == op.JUMPDEST:
            emitter.charge(1)
        elif opcode == op.MLOAD:
            emitter.charge(3)
            stack.push(self.memory.load(stack.pop()))
        elif opcode == op.MSTORE:
            emitter.charge(3)
            self.memory.store(stack.pop(), stack.pop())
        elif opcode in STEPS:
            self._step(opcode)
        elif opcode in CONTEXT:
            self._read_context(opcode)
        elif opcode == op.PC:
            emitter.charge(2)
            stack.push(pc)
        elif opcode == op.MSIZE:
            emitter.charge(2)
            stack.push(emitter.assign("len(m)") if self.memory.size is None else self.memory.size)
        else:
            return None
        return pc + 1

    def _read_context(self, opcode: int) -> None:
        gas, text = CONTEXT[opcode]
        self.emitter.charge(gas)
        name = self.emitter.assign(text) if opcode in VARYING else self.emitter.value(text)
        self.arithmetic.set_bound(name, 2 ** CONTEXT_BITS.get(opcode, 256) - 1)
        self.stack.push(name)

    # -- steps

    def _step(self, opcode: int) -> None:
        """Translate a complex instruction, such as SLOAD. Emit specialized code if possible, or else a call of its helper function."""
        step = STEPS[opcode]
        self.emitter.charge(step.gas)
        operands = [self.stack.pop() for _ in range(step.pops)]
        shortcut = _SHORTCUTS.get(opcode)
        if shortcut is None or not shortcut(self, *operands):
            self._call_step(opcode, operands)

    def _call_step(self, opcode: int, operands: list[Operand]) -> None:
        """Emit a call of the helper function for `opcode`, and update what the translator knows about stack, memory and storage."""
        step = STEPS[opcode]
        emitter = self.emitter
        if step.reads or step.writes:
            self.memory.flush()
        if step.needs_exact_gas:
            emitter.settle()
        call = f"step_{opcode}({', '.join(map(str, ('C', emitter.take_gas_left(), *operands)))})"
        if step.pushes:
            name = emitter.name()
            emitter.do(f"g, {name} = {call}")
            self.stack.push(name)
        else:
            emitter.do(f"g = {call}")
        if step.reads:
            self.memory.note_access(*_range_of(step.reads, operands), is_write=False)
        if step.writes:
            self.memory.note_access(*_range_of(step.writes, operands), is_write=True)
        if step.may_change_storage:
            self._stored.clear()

    # -- shortcuts of steps: each returns False, emitting nothing, if it does not apply

    def _read_gas(self) -> bool:
        self.emitter.settle()
        self.stack.push(self.emitter.assign("g"))
        return True

    def _load_data(self, start: Operand) -> bool:
        end = start + WORD_BYTES if isinstance(start, int) else f"{start} + {WORD_BYTES}"
        self.stack.push(self.emitter.value(f"from_bytes({self.emitter.value('C.padded_data')}[{start}:{end}])"))
        return True

    def _exponentiate(self, base: Operand, exponent: Operand) -> bool:
        """Compute EXP at translation time if both operands are constants and the exponent is small. Return True if so."""
        if not isinstance(base, int) or not isinstance(exponent, int) or exponent > 255:
            return False
        self.emitter.charge(50 if exponent else 0)
        self.stack.push(pow(base, exponent, 2**256))
        return True

    def _hash(self, start: Operand, size: Operand) -> bool:
        """Translate a KECCAK256 whose input is one or two words that the translator tracks. Return False for any other input."""
        words = self.memory.words(start, size)
        if not words or len(words) > SMALL_HASH_WORDS:
            return False
        self.emitter.charge(6 * len(words))
        self.stack.push(self.emitter.value(f"hash_words({', '.join(map(str, words))})"))
        return True

    def _log(self, start: Operand, size: Operand, *topics: Operand) -> bool:
        """Translate a LOG instruction if the translator knows the memory words that it logs. Otherwise return False."""
        words = self.memory.words(start, size)
        if words is None:
            return False
        self.emitter.settle()
        self.emitter.do(f"g = log_data(C, g, {joined(words)}, ({''.join(f'{bytes_of(topic)}, ' for topic in topics)}))")
        return True

    def _copy_code(self, to: Operand, start: Operand, size: Operand) -> bool:
        """Translate a CODECOPY inline if it writes to a single memory word whose old value is known. Return whether it was translated."""
        if not isinstance(to, int) or not isinstance(size, int) or to >= MODELLED_BYTES_MAX or not 0 < size <= WORD_BYTES - to % WORD_BYTES:
            return False
        offset = to - to % WORD_BYTES
        old = self.memory.word_or_zero(offset)
        if old is None:
            return False
        self.emitter.charge(3)
        shift = 8 * (offset + WORD_BYTES - to - size)
        kept = WORD_MAX ^ ((1 << 8 * size) - 1 << shift)
        rest = f" | {old} & {kept}" if old else ""
        self.memory.store(offset, self.emitter.assign(f"from_bytes(padded[{start}:{start} + {size}]) << {shift}{rest}"))
        return True

    def _load(self, slot: Operand) -> bool:
        """Translate SLOAD. Skip the storage read if the slot's value is known from an earlier instruction."""
        if slot in self._stored:
            self.emitter.charge(100)
            self.stack.push(self._stored[slot])
        else:
            self._call_step(op.SLOAD, [slot])
            [self._stored[slot]] = self.stack.top(1)
        return True

    def _store(self, slot: Operand, word: Operand) -> bool:
        """Translate SSTORE, and remember the stored value."""
        self._call_step(op.SSTORE, [slot, word])
        # A variable may refer to the same slot as any other operand.
        kept = list(self._stored.items())[-KNOWN_SLOTS_MAX:] if isinstance(slot, int) else []
        self._stored = {other: old for other, old in kept if isinstance(other, int)}
        self._stored[slot] = word
        return True


def _range_of(indexes: MemoryRange, operands: list[Operand]) -> tuple[Operand, Operand]:
    """Return the start and the size of the memory range that an instruction accesses, taken from its operands."""
    start, size = indexes
    return operands[start], 1 if size is None else operands[size]


_SHORTCUTS: dict[int, Callable[..., bool]] = {
    op.GAS: KnownFrame._read_gas,
    op.CALLDATALOAD: KnownFrame._load_data,
    op.EXP: KnownFrame._exponentiate,
    op.SHA3: KnownFrame._hash,
    op.CODECOPY: KnownFrame._copy_code,
    op.SLOAD: KnownFrame._load,
    op.SSTORE: KnownFrame._store,
    **dict.fromkeys(range(op.LOG0, op.LOG4 + 1), KnownFrame._log),
}
