"""Collects the Python source that EVM code is translated to. It names local variables and merges gas charges."""

from __future__ import annotations

import re

Operand = int | str
"""An EVM word in generated Python code: either a constant, or the name of the local variable that holds it."""
_NAME = re.compile(r"\b[vb]\d+\b")
_GAS_LEFT = "<gas left of the segment>"


class Emitter:
    """Collects the Python lines that EVM code is translated to, and merges their gas charges.

    The generated code prepays the gas for a group of instructions, and refunds the unused part if a jump leaves the group early. A frame
    with too little gas for the whole group might still have enough to reach such a jump. So it continues in the interpreter.
    """

    def __init__(self) -> None:
        self._lines: list[tuple[str | None, str]] = []
        """Emitted Python lines, as (assigned variable or None, line). An assignment is dropped if its variable is never read."""
        self._names = 0
        self._values: dict[object, str] = {}
        self._start: int | None = None
        """Index of the line that will prepay gas for the current group of instructions. None if no group is open."""
        self._fallback = ""
        self._gas = 0
        self._exits: list[tuple[int, int]] = []
        """Jumps that leave the current group of prepaid instructions early and need a gas refund, as (line index, gas used so far)."""
        self._is_dynamic = False

    # -- lines

    def name(self, kind: str = "v") -> str:
        self._names += 1
        return f"{kind}{self._names}"

    def do(self, line: str) -> None:
        """Emit a line with side effects, which dead-code removal always keeps."""
        self._lines.append((None, line))

    def assign(self, expression: str, kind: str = "v") -> str:
        """Assign a side-effect-free expression to a fresh variable and return its name."""
        name = self.name(kind)
        self._lines.append((name, f"{name} = {expression}"))
        return name

    def value(self, expression: str, key: object = None) -> str:
        """Return the name of a generated variable that holds `expression`. The expression must be constant during the call frame.

        It is computed only once: calls with the same `key` share one variable. The default key is the expression's text.
        """
        key = key or expression
        name = self._values.get(key)
        if name is None:
            name = self._values[key] = self.assign(expression)
        return name

    # -- gas

    @property
    def is_charging(self) -> bool:
        """True while the gas costs of instructions are being summed into one charge, from `begin` until `settle`."""
        return self._start is not None

    def begin(self, fallback: str) -> None:
        """Start a group of instructions whose gas is prepaid in one charge. `fallback` is the Python code to run if gas is short."""
        self._start, self._fallback = len(self._lines), fallback
        self.do("")
        self._gas, self._exits, self._is_dynamic = 0, [], False

    def charge(self, gas: int) -> None:
        """Add `gas` to the amount charged at once for the current group of instructions."""
        self._gas += gas

    def do_with_gas(self, line: str) -> None:
        """Emit a line that charges a variable amount of gas at run time. Prepaying of fixed gas costs then stops at the next branch."""
        self.do(line)
        self._is_dynamic = True

    def leave(self, writes: str, exit_statement: str, left: str = "", condition: object = "") -> None:
        """Emit code that leaves the translated function: it saves the gas left, runs the statements `writes`, then `exit_statement`."""
        gas = "g" if exit_statement == "continue" else "G.gas_remaining"
        body = "\n".join(line for line in (f"{gas} = g{left}", writes, exit_statement) if line)
        self.do(f"if {condition}:\n " + body.replace("\n", "\n ") if condition else body)

    def leave_if(self, condition: object, writes: str, exit_statement: str) -> None:
        """Emit an exit from translated code, taken if `condition` holds. It refunds any gas prepaid for later instructions."""
        if self._is_dynamic:
            self.settle()
        left = ""
        if self.is_charging:
            left = _GAS_LEFT
            self._exits.append((len(self._lines), self._gas))
        self.leave(writes, exit_statement, left, condition)

    def settle(self) -> None:
        """End the current group of instructions, and emit the one line that charges the gas for all of them."""
        if self._start is None:
            return
        for line, used in self._exits:
            self._lines[line] = (None, self._lines[line][1].replace(_GAS_LEFT, f" + {self._gas - used}" if self._gas > used else ""))
        if self._gas:
            lacking = "raise OutOfGas('out of gas')"
            if self._exits:
                lacking = f"G.gas_remaining = g + {self._gas}\n{self._fallback}".replace("\n", "\n ")
            self._lines[self._start] = (None, f"g -= {self._gas}\nif g < 0:\n {lacking}")
        self._start = None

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
