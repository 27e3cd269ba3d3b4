"""Emitter of a translation's Python source: lines, local variable names and batched gas charges."""

from __future__ import annotations

import re

Operand = int | str
"""An EVM word at translation time: a constant, or the name of a local variable."""
_NAME = re.compile(r"\b[vb]\d+\b")
_GAS_LEFT = "<gas left of the segment>"


class Emitter:
    """Collects the Python lines that EVM code is translated to, and batches their gas charges.

    A gas segment is a sequence of instructions whose gas is charged at once, at its start. An early exit refunds the unused part. A frame
    with too little gas for the whole segment might still reach such an exit, so the interpreter takes over in that case.
    """

    def __init__(self) -> None:
        self._lines: list[tuple[str | None, str]] = []
        """Emitted Python lines as (variable, line). The variable is set only for pure assignments, which are dropped if it is unused."""
        self._names = 0
        self._values: dict[object, str] = {}
        self._start: int | None = None
        """Index of the line that charges the current gas segment. None outside a segment."""
        self._fallback = ""
        self._gas = 0
        self._exits: list[tuple[int, int]] = []
        """Early exits of the current gas segment: (line index, gas used up to that line)."""
        self._is_dynamic = False

    # -- lines

    def name(self, kind: str = "v") -> str:
        """Return a fresh local variable name."""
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
        """Return the name of a variable that holds `expression`, whose value must not change during the frame. It is computed only once.

        Calls with the same `key` share one variable. The default key is the expression's text.
        """
        key = key or expression
        name = self._values.get(key)
        if name is None:
            name = self._values[key] = self.assign(expression)
        return name

    # -- gas

    @property
    def is_charging(self) -> bool:
        """True while a gas segment is open."""
        return self._start is not None

    def begin(self, fallback: str) -> None:
        """Start a group of instructions whose gas is charged at once. If gas is short, the code `fallback` switches to the interpreter."""
        self._start, self._fallback = len(self._lines), fallback
        self.do("")
        self._gas, self._exits, self._is_dynamic = 0, [], False

    def charge(self, gas: int) -> None:
        """Add `gas` to the amount charged at once for the current group of instructions."""
        self._gas += gas

    def do_with_gas(self, line: str) -> None:
        """Emit a line that charges its own dynamic gas. The current batch of static gas charges then cannot extend past the next exit."""
        self.do(line)
        self._is_dynamic = True

    def leave(self, writes: str, exit_statement: str, left: str = "", condition: object = "") -> None:
        """Emit an exit from translated code: save the gas, update stack and memory with `writes`, then run `exit_statement`."""
        gas = "g" if exit_statement == "continue" else "G.gas_remaining"
        body = "\n".join(line for line in (f"{gas} = g{left}", writes, exit_statement) if line)
        self.do(f"if {condition}:\n " + body.replace("\n", "\n ") if condition else body)

    def leave_if(self, condition: object, writes: str, exit_statement: str) -> None:
        """Emit an exit that is taken if `condition` holds. The current gas segment may continue after it."""
        if self._is_dynamic:
            self.settle()
        left = ""
        if self.is_charging:
            left = _GAS_LEFT
            self._exits.append((len(self._lines), self._gas))
        self.leave(writes, exit_statement, left, condition)

    def settle(self) -> None:
        """End the current batch of gas charges, so that the generated code's variable `g` holds the exact gas left from here on."""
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
