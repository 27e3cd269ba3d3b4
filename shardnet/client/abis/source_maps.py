"""Maps the instructions of a contract's deployed code to the statements of its source."""

from __future__ import annotations

from bisect import bisect_right
from collections import Counter, defaultdict
from typing import NamedTuple

from shardnet.client.abis.contracts import Contract
from shardnet.client.abis.statements import Statement, mentioned, split_statements

Files = dict[int, tuple[str, bytes]]
"""The name and content of each usable source, by the compiler's index."""
MSTORE = 0x52
JUMP = 0x56
JUMPI = 0x57
JUMPDEST = 0x5B
_POP = 0x50
_PUSH0 = 0x5F
_PUSH32 = 0x7F
_SWAP16 = 0x9F
_ENDINGS = (0x00, JUMP, 0xF3, 0xFD, 0xFE, 0xFF)
"""The opcodes after which the next instruction never runs."""


class Instruction(NamedTuple):
    """An instruction of deployed code, with the source that the compiler gives for it."""

    pc: int
    opcode: int
    jump: str
    """"i" for a jump into a function, "o" for a jump out of one, and otherwise "-"."""
    statement: Statement | None
    """None for generated code, and for instructions that only arrange the stack: the optimizer moves those between statements."""
    offset: int
    is_generated: bool

    @property
    def role(self) -> tuple[int, bool]:
        """The opcode, and whether it belongs to the start of its statement. Equal statements have instructions with equal roles."""
        return self.opcode, self.statement is not None and self.offset == self.statement.offset


class SourceMap:
    """The instructions of a contract and the statements of its sources."""

    def __init__(self, contract: Contract, entries: str, files: Files) -> None:
        """Decode a source map in solc's compressed format."""
        self._contract = contract
        self._files = {index: list(split_statements(*file)) for index, file in files.items()}
        self.instructions: dict[int, Instruction] = {}
        self._ways_in: Counter[int] = Counter()
        self._roles: dict[Statement | None, set[tuple[int, bool]]] = defaultdict(set)
        code = contract.runtime_code
        pc = 0
        fields = ["0", "0", "-1", "-"]
        for entry in entries.split(";"):
            if pc >= len(code):
                break
            # An entry starts with OFFSET:LENGTH:FILE:JUMP. An empty or missing field repeats that of the entry before.
            fields = [new or old for old, new in zip(fields, [*entry.split(":"), "", "", ""], strict=False)]
            opcode = code[pc]
            is_work = opcode not in (_POP, JUMPDEST) and not _PUSH0 <= opcode <= _SWAP16
            statement = self._statement_at(int(fields[2]), int(fields[0]))
            instruction = Instruction(pc, opcode, fields[3], statement if is_work else None, int(fields[0]), statement is None)
            self.instructions[pc] = instruction
            self._roles[instruction.statement].add(instruction.role)
            size = opcode - _PUSH0 if _PUSH0 < opcode <= _PUSH32 else 0
            self._ways_in[int.from_bytes(code[pc + 1 : pc + 1 + size], "big")] += 1
            pc += 1 + size
            if opcode not in _ENDINGS:
                self._ways_in[pc] += 1

    def _statement_at(self, file: int, offset: int) -> Statement | None:
        statements = self._files.get(file, [])
        index = bisect_right(statements, offset, key=lambda each: each.offset) - 1
        if index < 0 or offset >= statements[index].offset + len(statements[index].text):
            return None
        # Via IR, generated code has the location of the whole contract.
        return statements[index] if statements[index].function else None

    def is_junction(self, instruction: Instruction) -> bool:
        """Return whether several places in the code may lead to an instruction."""
        return instruction.opcode == JUMPDEST and self._ways_in[instruction.pc] > 1

    def reachable(self, selector: bytes) -> list[Statement]:
        """Return the statements that a call with this function selector may run."""
        statements = [statement for file in self._files.values() for statement in file]
        bases: dict[str, set[str]] = defaultdict(set)
        for each in statements:
            if each.keyword in ("abstract", "contract"):
                bases[each.contract].update(each.words)
        contracts = mentioned(["", self._contract.name, *(each.contract for each in self._roles if each)], bases)
        statements = [each for each in statements if each.contract in contracts]
        calls: dict[str, set[str]] = defaultdict(set)
        for each in statements:
            if each.function or "as" in each.words:  # An operator or an import runs a function under another name.
                calls[each.function].update(each.words)
        names = [entry["name"] for entry in self._contract.entries.get(("function", selector), [])]
        if not names and any(entry["type"] in ("fallback", "receive") for entry in self._contract.abi):
            names = ["fallback", "receive", "function"]
        # A library's ABI lacks the functions that take storage.
        functions = mentioned(["", *(names or calls)], calls)
        return [each for each in statements if each.function and each.function in functions]

    def owners(self, instruction: Instruction, reachable: list[Statement]) -> list[Statement]:
        """Return the reachable statements for which an instruction may run.

        The optimizer keeps one copy of equal code, and the source map has the location of only that copy. So an instruction may also
        stand for any similar statement that lacks such an instruction.
        """
        own = instruction.statement
        similar = [each for each in reachable if own is not None and each.shape == own.shape]
        return [each for each in similar if each is own or instruction.role not in self._roles.get(each, ())]
