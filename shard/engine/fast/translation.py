"""Translation of EVM code to a Python function, from one pc along the path that is usually taken.

A translation follows jumps as long as their targets have run often enough. At every exit it writes back stack, memory and gas, and returns
the next pc. In between, stack items are local variables, memory is written only when something may read it, and gas is charged for many
instructions at once (docs/decisions/0016-the-fast-engine.md).
"""

from __future__ import annotations

from typing import Any

from shard.engine.fast.emitter import Emitter, Operand
from shard.engine.fast.instructions import CONTEXT, EXPRESSIONS, VARYING, WORD_MAX, negated, value_of
from shard.engine.fast.interpreter import END, interpret
from shard.engine.fast.known_memory import WORD_BYTES, KnownMemory, bytes_of, growth_gas, joined
from shard.engine.fast.known_stack import KnownStack
from shard.engine.fast.profile import Profiled
from shard.engine.fast.steps import STEP_NAMES

TRANSLATION_SIZE_MAX = 2048
"""Size limit of one Python function translated from EVM code. Size is the number of instructions plus stack and memory writes."""
KNOWN_BYTES_MAX = 256
"""Maximum size of return or log data that translated code builds directly from local variables, bypassing EVM memory."""
SMALL_HASH_BYTES = 64
"""Maximum KECCAK256 input that translated code hashes without checking for an interrupt. It covers a mapping lookup's key and slot."""
VISITS_MAX = 2
"""Number of times that the translator may follow the same jump destination in one function. This limits loop unrolling."""
_STACK_MAX = 1024
_JUMPDEST = 0x5B
_FOLDED = {opcode: compile(value_of(e, a="a", b="b", c="c"), "<fold>", "eval") for opcode, e in EXPRESSIONS.items()}
_LIBRARY = {
    0x1E: (1, 1), 0x31: (1, 1), 0x3B: (1, 1), 0x3C: (4, 0), 0x3F: (1, 1), 0x40: (1, 1), 0x49: (1, 1), 0x4A: (0, 1), 0x53: (2, 0),
    0xF0: (3, 1), 0xF1: (7, 1), 0xF2: (7, 1), 0xF4: (6, 1), 0xF5: (4, 1), 0xFA: (6, 1),
}  # fmt: skip
"""Opcodes delegated to py-evm, each with the number of words that it pops and pushes."""


def translate(program: Profiled, pc: int, warm: int) -> tuple[Any, int]:
    """Translate the code from `pc`, following paths that ran at least `warm` times. Return the function and its size."""
    source = _Translator(program, pc, warm)
    source.run()
    names = dict(STEP_NAMES, interpret=interpret, code=program.code, marks=program.marks, padded=program.padded)
    exec(compile(source.text(), f"<evm {pc}>", "exec"), names)
    return names["run"], source.size


class _Translator:
    """Translates one path through a contract's code into Python source."""

    def __init__(self, program: Profiled, pc: int, warm: int) -> None:
        self._program, self._entry, self._warm = program, pc, warm
        self.size = 0
        self._pc = self._stretch = pc
        """`_pc` is the next instruction to translate. `_stretch` is the pc at which the current jump-free run of code starts."""
        self._visits: dict[int, int] = {}
        self._emitter = Emitter()
        self._tests: dict[str, str] = {}
        """Maps each generated variable that holds a comparison's result (1 or 0) to the Python source of that comparison."""
        self._stack = KnownStack(self._emitter)
        self._pop, self._push = self._stack.pop, self._stack.push
        # Only a new frame, whose memory is empty, reaches pc 0, unless the code can jump there.
        self._memory = KnownMemory(is_empty=pc == 0 and program.padded[0] != _JUMPDEST)
        self._stored: dict[Operand, Operand] = {}
        """Storage values that the translated code has already read or written, by slot. These slots are warm (EIP-2929)."""
        self._is_over = False
        self._is_loop = False
        """True if the translated code can jump back to its start with an unchanged stack height. It then becomes a Python loop."""

    # -- deferred writes

    def _writes(self) -> str:
        """Return the Python statements that update the real stack and memory."""
        stack, size = self._stack.writes()
        self.size += size + self._memory.pending_count
        return "\n".join(line for line in (stack, self._memory.writes()) if line)

    def _write_stack(self) -> None:
        writes, size = self._stack.writes()
        self.size += size
        if writes:
            self._emitter.do(writes)
        self._stack.written()

    def _write_memory(self) -> None:
        writes = self._memory.writes()
        if writes:
            self._emitter.do(writes)
            self._memory.written()

    def _charge(self, gas: int) -> None:
        """Charge an instruction's static gas. Call this before the instruction pops its operands."""
        if not self._emitter.is_charging:
            fallback = f"{self._writes()}\nreturn interpret(C, padded, marks, {self._pc - 1})[0]"
            self._emitter.begin(fallback.lstrip())
        self._emitter.charge(gas)

    def _leave(self, to: object) -> None:
        self._emitter.settle()
        self._emitter.leave("" if to == END else self._writes(), self._exit_statement(to))
        self._is_over = True

    def _leave_if(self, condition: object, to: object) -> None:
        self._emitter.leave_if(condition, self._writes(), self._exit_statement(to))

    def _exit_statement(self, to: object) -> str:
        """Return the Python statement that continues execution at pc `to`."""
        if to == self._entry and not self._stack.height:
            self._is_loop = True
            return "continue"
        return f"return {to}"

    # -- instructions

    def run(self) -> None:
        """Translate instructions until the code halts, reaches a rarely executed branch or hits the size limit."""
        padded, end = self._program.padded, len(self._program.code)
        while not self._is_over:
            pc = self._pc
            if self.size >= TRANSLATION_SIZE_MAX or (padded[pc] == _JUMPDEST and not self._may_pass(pc)):
                self._leave(pc)
                return
            opcode = padded[pc]
            self.size += 1
            self._pc = pc + 1
            if pc >= end:
                self._leave(END)
            else:
                self._translate_opcode(opcode)

    def _may_pass(self, pc: int) -> bool:
        """Count a visit to a jump destination, and return whether the translation may continue through it."""
        visits = self._visits[pc] = self._visits.get(pc, 0) + 1
        return visits <= VISITS_MAX

    def _translate_opcode(self, opcode: int) -> None:
        if 0x5F <= opcode <= 0x7F:
            self._push_code(opcode - 0x5F)
        elif 0x80 <= opcode <= 0x8F:
            self._charge(3)
            self._stack.duplicate(opcode - 0x7F)
        elif 0x90 <= opcode <= 0x9F:
            self._charge(3)
            self._stack.swap(opcode - 0x8F)
        elif opcode in EXPRESSIONS:
            self._express(opcode)
        elif opcode in CONTEXT:
            gas, text = CONTEXT[opcode]
            self._charge(gas)
            self._push(self._emitter.assign(text) if opcode in VARYING else self._emitter.value(text))
        elif opcode in _OWN:
            _OWN[opcode](self)
        elif 0xA0 <= opcode <= 0xA4:
            self._log(opcode - 0xA0)
        elif opcode in _LIBRARY:
            self._library(opcode)
        else:
            # This opcode fails or halts the frame, so the interpreter handles it.
            self._leave_to_interpreter()

    def _leave_to_interpreter(self) -> None:
        self._emitter.settle()
        self._write_memory()
        self._write_stack()
        self._emitter.do(f"G.gas_remaining = g\nreturn interpret(C, padded, marks, {self._pc - 1})[0]")
        self._is_over = True

    def _push_code(self, count: int) -> None:
        self._charge(3 if count else 2)
        start = self._pc
        self._push(int.from_bytes(self._program.padded[start : start + count].ljust(count, b"\0"), "big"))
        self._pc += count

    def _express(self, opcode: int) -> None:
        expression = EXPRESSIONS[opcode]
        self._charge(expression.gas)
        operands = dict(zip("abc", [self._pop() for _ in range(expression.pops)], strict=False))
        if all(isinstance(operand, int) for operand in operands.values()):
            self._push(eval(_FOLDED[opcode], STEP_NAMES, operands))
            return
        test = ""
        if expression.is_test:
            test = expression.text.format(**operands)
            if opcode == 0x15 and operands["a"] in self._tests:
                test = negated(self._tests[str(operands["a"])])
        name = self._emitter.value(f"1 if {test} else 0" if test else value_of(expression, **operands))
        if test:
            self._tests[name] = test
        self._push(name)

    def _drop(self) -> None:
        self._charge(2)
        self._pop()

    def _destination(self) -> None:
        self._charge(1)

    def _counter(self) -> None:
        self._charge(2)
        self._push(self._pc - 1)

    def _memory_size(self) -> None:
        self._charge(2)
        if self._memory.size is not None:
            self._push(self._memory.size)
        else:
            self._push(self._emitter.assign("len(m)"))

    def _gas_left(self) -> None:
        self._charge(2)
        self._emitter.settle()
        self._push(self._emitter.assign("g"))

    # -- memory

    def _reach(self, start: int, size: int) -> None:
        """Charge for and record the memory growth needed to cover `size` bytes at `start`."""
        memory = self._memory
        end = (start + size + WORD_BYTES - 1) // WORD_BYTES * WORD_BYTES
        if memory.size is None:
            if end > memory.min_size:
                self._emitter.do_with_gas(f"if len(m) < {end}: g = grow(C, g, {end})")
                memory.min_size = end
        elif end > memory.size:
            self._emitter.charge(growth_gas(memory.size // WORD_BYTES, end // WORD_BYTES))
            memory.size = end

    def _flush_memory(self, *, is_changed: bool) -> None:
        """Emit the deferred memory writes, and forget the memory's size. With `is_changed`, forget its contents too."""
        self._write_memory()
        self._memory.forget_size()
        if is_changed:
            self._memory.forget_words()

    def _load_word(self) -> None:
        self._charge(3)
        start = self._pop()
        if not isinstance(start, int):
            self._flush_memory(is_changed=False)
            name = self._emitter.name()
            self._emitter.do_with_gas(f"g, {name} = mload(C, g, {start})")
            self._push(name)
            return
        word = self._memory.word(start)
        if word is None:
            self._reach(start, WORD_BYTES)
            if not self._memory.is_up_to_date(start, WORD_BYTES):
                self._write_memory()
            word = self._emitter.assign(f"int.from_bytes(m[{start}:{start + WORD_BYTES}])")
            self._memory.read(start, word)
        self._push(word)

    def _store_word(self) -> None:
        self._charge(3)
        start, word = self._pop(), self._pop()
        if not isinstance(start, int):
            self._flush_memory(is_changed=True)
            self._emitter.do_with_gas(f"if len(m) < {start} + 32: g = grow(C, g, {start} + 32)")
            self._emitter.do(f"m[{start}:{start} + 32] = {bytes_of(word)}")
        elif self._memory.word(start) != word:
            self._set_word(start, word)

    def _set_word(self, start: int, word: Operand) -> None:
        self._reach(start, WORD_BYTES)
        if not self._memory.can_defer(start):
            self._write_memory()
        self._memory.defer_write(start, word)

    def _range(self) -> tuple[Operand, Operand, tuple[Operand, ...] | None]:
        """Pop a memory range from the stack. Return its start, its size, and its words if all are known."""
        start, size = self._pop(), self._pop()
        if not isinstance(start, int) or not isinstance(size, int) or size > KNOWN_BYTES_MAX:
            return start, size, None
        if size:
            self._reach(start, size)
        return start, size, self._memory.words(start, size)

    def _call_data_word(self) -> None:
        self._charge(3)
        start = self._pop()
        end = start + WORD_BYTES if isinstance(start, int) else f"{start} + {WORD_BYTES}"
        self._push(self._emitter.value(f"int.from_bytes({self._emitter.value('C.padded_data')}[{start}:{end}])"))

    def _hash(self) -> None:
        self._charge(30)
        start, size, words = self._range()
        if isinstance(start, int) and isinstance(size, int) and 0 < size <= SMALL_HASH_BYTES:
            self._emitter.charge(6 * ((size + WORD_BYTES - 1) // WORD_BYTES))
            if words is not None:
                self._push(self._emitter.value(f"hash_words({', '.join(map(str, words))})"))
            else:
                if not self._memory.is_up_to_date(start, size):
                    self._write_memory()
                self._push(self._emitter.assign(f"hash_bytes(bytes(m[{start}:{start + size}]))"))
            return
        self._flush_memory(is_changed=False)
        name = self._emitter.name()
        self._emitter.do_with_gas(f"g, {name} = hash_memory(C, g, {start}, {size})")
        self._push(name)

    def _log(self, count: int) -> None:
        self._charge(375 + 375 * count)
        start, size, words = self._range()
        topics = "".join(f"{bytes_of(self._pop())}, " for _ in range(count))
        if words is not None:
            self._emitter.charge(8 * WORD_BYTES * len(words))
            self._emitter.settle()
            self._emitter.do(f"log_data(C, {joined(words)}, ({topics}))")
            return
        self._emitter.settle()
        self._flush_memory(is_changed=False)
        self._emitter.do(f"g = log(C, g, {start}, {size}, ({topics}))")

    def _copy_code(self) -> None:
        """Translate CODECOPY. Copying a few bytes into one memory word has a shortcut, because compilers' jump tables do that."""
        self._charge(3)
        to, start, size = self._pop(), self._pop(), self._pop()
        if isinstance(to, int) and isinstance(size, int) and 0 < size <= WORD_BYTES - to % WORD_BYTES:
            offset = to - to % WORD_BYTES
            old = self._memory.word_or_zero(offset)
            if old is not None:
                self._emitter.charge(3)
                shift = 8 * (offset + WORD_BYTES - to - size)
                kept = WORD_MAX ^ ((1 << 8 * size) - 1 << shift)
                rest = f" | {old} & {kept}" if old else ""
                self._set_word(offset, self._emitter.assign(f"int.from_bytes(padded[{start}:{start} + {size}]) << {shift}{rest}"))
                return
        self._copy_from("C.msg.code", to, start, size)

    def _copy_data(self) -> None:
        self._charge(3)
        self._copy_from("C.msg.data", self._pop(), self._pop(), self._pop())

    def _copy_from(self, source: str, to: Operand, start: Operand, size: Operand) -> None:
        self._flush_memory(is_changed=True)
        self._emitter.do_with_gas(f"g = copy(C, g, {source}, {to}, {start}, {size})")

    def _copy_with(self, step: str) -> None:
        self._charge(3)
        self._emitter.settle()
        to, start, size = self._pop(), self._pop(), self._pop()
        self._flush_memory(is_changed=True)
        self._emitter.do(f"g = {step}(C, g, {to}, {start}, {size})")

    # -- storage

    def _exponentiate(self) -> None:
        self._charge(10)
        base, exponent, name = self._pop(), self._pop(), self._emitter.name()
        self._emitter.do_with_gas(f"g, {name} = exponentiate(C, g, {base}, {exponent})")
        self._push(name)

    def _load(self) -> None:
        self._charge(0)
        slot = self._pop()
        word = self._stored.get(slot)
        if word is None:
            word = self._stored[slot] = self._emitter.name()
            self._emitter.do_with_gas(f"g, {word} = sload(C, g, {slot})")
        else:
            self._emitter.charge(100)
        self._push(word)

    def _store(self) -> None:
        self._emitter.settle()
        slot, word = self._pop(), self._pop()
        known = self._stored.get(slot)
        if known is None:
            self._emitter.do(f"g = sstore(C, g, {slot}, {word})")
        else:
            self._emitter.do(f"g = sstore_warm(C, g, {slot}, {known}, {word})")
        # Two different operands may refer to the same slot.
        self._stored = {other: old for other, old in self._stored.items() if isinstance(other, int) and isinstance(slot, int)}
        self._stored[slot] = word

    def _load_transient(self) -> None:
        self._charge(100)
        self._push(self._emitter.assign(f"tload(C, {self._pop()})"))

    def _store_transient(self) -> None:
        self._charge(100)
        self._emitter.settle()
        slot, word = self._pop(), self._pop()
        self._emitter.do(f"tstore(C, {slot}, {word})")

    # -- calls and halting

    def _stop(self) -> None:
        self._leave(END)

    def _return(self) -> None:
        self._charge(0)
        start, size, words = self._range()
        self._emitter.settle()
        if words is not None:
            self._emitter.do(f"C._output = {joined(words)}\nG.gas_remaining = g\nreturn {END}")
        else:
            self._write_memory()
            self._emitter.do(f"G.gas_remaining = finish(C, g, {start}, {size})\nreturn {END}")
        self._is_over = True

    def _revert(self) -> None:
        self._emitter.settle()
        start, size = self._pop(), self._pop()
        self._write_memory()
        self._emitter.do(f"revert(C, g, {start}, {size})")
        self._is_over = True

    def _library(self, opcode: int) -> None:
        pops, pushes = _LIBRARY[opcode]
        self._emitter.settle()
        self._stack.need(pops)
        self._write_stack()
        self._stack.move(pushes - pops)
        self._flush_memory(is_changed=True)
        self._stored.clear()
        self._emitter.do(f"g = by_library(C, g, {opcode})\nm = C._memory._bytes")

    # -- jumps

    def _is_destination(self, to: int) -> bool:
        marks = self._program.marks
        return to < len(marks) and marks[to] == _JUMPDEST

    def _is_warm(self, pc: int) -> bool:
        return self._program.runs.get(pc, 0) >= self._warm

    def _jump(self) -> None:
        self._charge(8)
        to = self._pop()
        if isinstance(to, int) and self._is_destination(to):
            self._follow_jump(to)
            return
        usual = self._program.successors.get(self._stretch)
        if isinstance(to, int) or usual is None or not self._is_destination(usual) or not self._is_warm(usual):
            self._leave(f"jump(code, marks, {to})")
            return
        self._leave_if(f"{to} != {usual}", f"jump(code, marks, {to})")
        self._pc = self._stretch = usual

    def _follow_jump(self, to: int) -> None:
        """Continue translating at jump destination `to` if it has run often enough. Otherwise emit an exit from the translated code."""
        if self._is_warm(to):
            self._pc = self._stretch = to
        else:
            self._leave(to)

    def _jump_if(self) -> None:
        self._charge(10)
        to, test = self._pop(), self._pop()
        after = self._stretch = self._pc
        target: object = to if isinstance(to, int) and self._is_destination(to) else f"jump(code, marks, {to})"
        if isinstance(test, int):
            if test and isinstance(target, int):
                self._follow_jump(target)
            elif test:
                self._leave(target)
            return
        condition = self._tests.get(test, test)
        runs = self._program.runs
        if isinstance(target, int) and runs.get(target, 0) > runs.get(after, 0) and self._is_warm(target):
            self._leave_if(negated(str(condition)), after)
            self._pc = self._stretch = target
            return
        self._leave_if(condition, target)
        if not self._is_warm(after):
            self._leave(after)

    # -- text

    def text(self) -> str:
        """Return the Python source of the translated function."""
        lines = ["def run(C, S, G):", " g = G.gas_remaining", " m = C._memory._bytes"]
        lines.append(f" if not {-self._stack.least} <= len(S) <= {_STACK_MAX - self._stack.most}:")
        lines.append(f"  return interpret(C, padded, marks, {self._entry})[0]")
        pad = " "
        if self._is_loop:
            # Bound the iterations, so that the meter is called at least once per `TRANSLATION_SIZE_MAX` instructions.
            lines.append(f" for _ in range({max(1, TRANSLATION_SIZE_MAX // self.size)}):")
            pad = "  "
        lines.extend(pad + line.replace("\n", "\n" + pad) for line in self._emitter.without_dead_lines())
        if self._is_loop:
            lines.append(f" G.gas_remaining = g\n return {self._entry}")
        return "\n".join(lines) + "\n"


_OWN: dict[int, Any] = {
    0x00: _Translator._stop, 0x0A: _Translator._exponentiate, 0x20: _Translator._hash, 0x35: _Translator._call_data_word,
    0x37: _Translator._copy_data, 0x39: _Translator._copy_code, 0x3E: lambda source: source._copy_with("copy_returned"),
    0x50: _Translator._drop, 0x51: _Translator._load_word, 0x52: _Translator._store_word, 0x54: _Translator._load,
    0x55: _Translator._store, 0x56: _Translator._jump, 0x57: _Translator._jump_if, 0x58: _Translator._counter,
    0x59: _Translator._memory_size, 0x5A: _Translator._gas_left, 0x5B: _Translator._destination, 0x5C: _Translator._load_transient,
    0x5D: _Translator._store_transient, 0x5E: lambda source: source._copy_with("copy_memory"), 0xF3: _Translator._return,
    0xFD: _Translator._revert,
}  # fmt: skip
"""Maps each opcode that needs special handling to the `_Translator` method that translates it."""
