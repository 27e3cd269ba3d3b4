"""Collects the IR of one function in basic blocks, and tracks which code is reachable and which variables it has assigned."""

from collections.abc import Callable
from dataclasses import dataclass, field

from shard.engine.native.compiler.errors import SubsetError
from shard.engine.native.compiler.values import Computed, Constant, Value, as_computed, common_kind, ir_type


@dataclass
class Block:
    """A basic block. It is formatted as the target of a jump."""

    label: str
    instructions: list[str] = field(default_factory=list)
    is_reachable: bool = False
    assigned: set[str] = field(default_factory=set)
    """Variables that are assigned on every path to the block's current end."""

    def __str__(self) -> str:
        return f"label %{self.label}"


class Builder:
    """The body of a function under translation.

    Code is translated in the order of the source. So all jumps to a block are known before it is filled, except those that repeat a loop.
    These cannot unassign a variable.
    """

    def __init__(self) -> None:
        self._blocks: list[Block] = []
        self._slots: list[str] = []
        self._register_count = 0
        self.block = self.new_block()
        """The block that receives instructions."""
        self.block.is_reachable = True

    def new_block(self) -> Block:
        self._blocks.append(Block(f"b{len(self._blocks)}"))
        return self._blocks[-1]

    def new_slot(self, kind: type) -> str:
        """Reserve stack space for a variable, and return the pointer to it. LLVM later moves variables to registers."""
        pointer = f"%s{len(self._slots)}"
        self._slots.append(f"{pointer} = alloca {ir_type(kind)}")
        return pointer

    def perform(self, instruction: str) -> None:
        """Append an instruction that has no result."""
        self.block.instructions.append(instruction)

    def define(self, instruction: str) -> str:
        """Append an instruction, and return the register with its result."""
        self._register_count += 1
        register = f"%v{self._register_count}"
        self.perform(f"{register} = {instruction}")
        return register

    def compute(self, kind: type, instruction: str) -> Computed:
        """Append an instruction, and return its result as a value."""
        return Computed(kind, self.define(instruction))

    def intrinsic(self, name: str, *arguments: Computed) -> Computed:
        """Call a function of LLVM whose result has the kind of its first argument, and return that result."""
        kind = arguments[0].kind
        return self.compute(kind, f"call {ir_type(kind)} @llvm.{name}.{ir_type(kind)}({', '.join(map(str, arguments))})")

    def expect(self, kind: type, value: Value) -> Computed:
        """Return a value that must have the given kind. Python converts nothing on assignment, so only a `bool` may stand for an `int`."""
        if value.kind is bool and kind is int:
            return as_computed(Constant(int(value.value))) if isinstance(value, Constant) else self.compute(int, f"zext {value} to i64")
        if value.kind is not kind:
            raise SubsetError(f"expected {kind.__name__} but found {value.kind.__name__}: convert the value or change the declared type")
        return as_computed(value)

    def terminate(self, instruction: str, *successors: Block) -> None:
        """End the current block, if it is reachable. Code is then unreachable until another block is made current."""
        if self.block.is_reachable:
            self.perform(instruction)
            for successor in successors:
                successor.assigned = self.block.assigned & successor.assigned if successor.is_reachable else set(self.block.assigned)
                successor.is_reachable = True
        self.block = Block("unreachable")

    def jump(self, target: Block) -> None:
        self.terminate(f"br {target}", target)

    def branch(self, condition: Value, if_true: Block, if_false: Block) -> None:
        """Jump to one of two blocks, depending on a `bool`. A constant condition does not make the other block reachable."""
        if isinstance(condition, Constant):
            self.jump(if_true if condition.value else if_false)
        else:
            self.terminate(f"br {condition}, {if_true}, {if_false}", if_true, if_false)

    def choose(self, condition: Value, if_true: Callable[[], Value], if_false: Callable[[], Value]) -> Value:
        """Return one of two values, depending on a `bool`. Only the code of the chosen value runs."""
        if isinstance(condition, Constant):
            return if_true() if condition.value else if_false()
        starts = (self.new_block(), self.new_block())
        self.branch(condition, *starts)
        values = []
        ends = []
        for start, translate in zip(starts, (if_true, if_false), strict=True):
            self.block = start
            values.append(translate())
            ends.append(self.block)
        kind = common_kind(*values)
        after = self.new_block()
        incoming = []
        for end, value in zip(ends, values, strict=True):
            self.block = end
            incoming.append(f"[{self.expect(kind, value).operand}, %{end.label}]")
            self.jump(after)
        self.block = after
        return self.compute(kind, f"phi {ir_type(kind)} {', '.join(incoming)}")

    def text(self) -> str:
        """Return the IR of the finished body."""
        lines = [*self._slots, f"br {self._blocks[0]}"]
        for block in self._blocks:
            if block.is_reachable:
                lines += [f"{block.label}:", *block.instructions]
        return "\n".join(lines)
