"""Collects the Python source that EVM code is translated to. It names local variables and merges gas charges."""

from __future__ import annotations

import re
from typing import NamedTuple

Operand = int | str
"""An EVM word in generated Python code: either a constant, or the name of the local variable that holds it."""
_NAME = re.compile(r"\b[vb]\d+\b")
_GAS_CHECK = "if g < 0: raise OutOfGas"


class Checkpoint(NamedTuple):
    """The state of the code generator (`Emitter`), saved before it generates the body of an `if` statement."""

    line_count: int
    owed_gas: int
    values: dict[str, str]


class Emitter:
    """Collects the Python lines that EVM code is translated to, and merges their gas charges.

    The generated code keeps the frame's gas in the variable `g`. Instructions without side effects run first and are paid for later, in one
    subtraction. That is safe, because a frame that runs out of gas loses all its results.
    """

    def __init__(self) -> None:
        self._lines: list[tuple[str | None, str]] = []
        """Emitted Python lines, as (assigned variable or None, line). An assignment is dropped if its variable is never read."""
        self._names = 0
        self._values: dict[str, str] = {}
        """Maps each Python expression already computed to the variable that holds its result, so that it is not computed twice."""
        self.characters = 0
        """Length of the source emitted so far."""
        self.owed_gas = 0
        """Gas that the instructions translated so far have used, but that the generated code has not yet subtracted from its counter."""

    # -- lines

    def name(self, kind: str = "v") -> str:
        """Return the name of a new local variable."""
        self._names += 1
        return f"{kind}{self._names}"

    def do(self, line: str) -> None:
        """Emit a line with side effects, which dead-code removal always keeps."""
        self._lines.append((None, line))
        self.characters += len(line)

    def do_if(self, condition: str, statements: list[str]) -> None:
        """Emit statements that run only if `condition` holds."""
        self.do("\n ".join((f"if {condition}:", *statements)))

    def assign(self, expression: str, kind: str = "v") -> str:
        """Assign a side-effect-free expression to a fresh variable and return its name."""
        name = self.name(kind)
        self._lines.append((name, f"{name} = {expression}"))
        self.characters += len(expression)
        return name

    def value(self, expression: str) -> str:
        """Return the name of a variable that caches the expression. Use this only for values that are constant within an EVM call."""
        name = self._values.get(expression)
        if name is None:
            name = self.assign(expression)
            self._values[expression] = name
        return name

    # -- gas

    def charge(self, gas: int) -> None:
        """Record a gas cost. The generated code subtracts the accumulated costs later, in one step."""
        self.owed_gas += gas

    def gas_left(self) -> str:
        """Return a Python expression for the gas left, after deducting costs not yet charged. A negative value means out of gas."""
        return f"g - {self.owed_gas}" if self.owed_gas else "g"

    def take_gas_left(self) -> str:
        """Return an expression for the gas left after the costs not yet deducted. The caller must emit code that updates `g` from it."""
        left = self.gas_left()
        self.owed_gas = 0
        return left

    def payment(self) -> list[str]:
        """Return the Python statements that subtract the accumulated gas costs from the gas counter, and raise if it turns negative."""
        return [f"g -= {self.owed_gas}", _GAS_CHECK] if self.owed_gas else []

    def settle(self) -> None:
        """Emit code that subtracts the accumulated gas costs from the frame's gas counter, and raises if the gas has run out."""
        self.do("\n".join(self.payment()))
        self.owed_gas = 0

    # -- branches

    def begin_branch(self) -> Checkpoint:
        """Start the body of a generated `if` statement. Return a checkpoint to pass to `end_branch`."""
        checkpoint = Checkpoint(len(self._lines), self.owed_gas, self._values)
        self._values = dict(self._values)
        self.owed_gas = 0
        return checkpoint

    def end_branch(self, checkpoint: Checkpoint, condition: str, results: list[tuple[str, Operand, Operand]]) -> None:
        """Wrap the code emitted since `checkpoint` in an `if condition:` block.

        `results` lists the variables that the block sets, as (name, value if the block runs, value otherwise).
        """
        body = [line for _, line in self._lines[checkpoint.line_count :]]
        del self._lines[checkpoint.line_count :]
        self._lines += [(name, f"{name} = {skipped}") for name, _, skipped in results]
        self.do_if(condition, [*self.payment(), *body, *(f"{name} = {taken}" for name, taken, _ in results)])
        self.owed_gas = checkpoint.owed_gas
        self._values = checkpoint.values

    # -- result

    def without_dead_lines(self) -> list[str]:
        """Return the emitted lines without assignments to variables that are never read."""
        live: set[str] = set()
        kept: list[str] = []
        for name, line in reversed(self._lines):
            if not line or (name is not None and name not in live):
                continue
            kept.append(line)
            live.update(_NAME.findall(line))
        return kept[::-1]
