"""The text of a translation in the making: lines, names for words, and gas that is charged for many instructions at once."""

from __future__ import annotations

import re

Operand = int | str
"""A word that is known, or the name of a local variable."""
_NAME = re.compile(r"\b[vb]\d+\b")
_GAS_LEFT = "<gas left of the segment>"


class Emitter:
    """Lines of Python, and what they hold.

    Gas is charged by segments. A segment is paid where it begins, and a way out of it gets back what it did not use. If there is too little
    gas for the whole segment, the interpreter takes over at its beginning, because the frame may leave it early.
    """

    def __init__(self) -> None:
        self._lines: list[tuple[str | None, str]] = []
        """Name that is set, if the line does nothing else, and the line."""
        self._names = 0
        self._values: dict[object, str] = {}
        self._start: int | None = None
        """Line where the current segment begins."""
        self._fallback = ""
        self._gas = 0
        self._exits: list[tuple[int, int]] = []
        """Lines that leave the current segment, and the gas used up to there."""
        self._is_dynamic = False

    # -- lines

    def name(self, kind: str = "v") -> str:
        """A new name."""
        self._names += 1
        return f"{kind}{self._names}"

    def do(self, line: str) -> None:
        """Adds a line that has an effect."""
        self._lines.append((None, line))

    def assign(self, expression: str, kind: str = "v") -> str:
        """A new name for the value of an expression without effects."""
        name = self.name(kind)
        self._lines.append((name, f"{name} = {expression}"))
        return name

    def value(self, expression: str, key: object = None) -> str:
        """As `assign`, for an expression whose value cannot change while the frame runs: it is computed once.

        `key` tells equal values apart from others where the expression does not.
        """
        key = key or expression
        name = self._values.get(key)
        if name is None:
            name = self._values[key] = self.assign(expression)
        return name

    # -- gas

    @property
    def is_charging(self) -> bool:
        """Whether a segment has begun."""
        return self._start is not None

    def begin(self, fallback: str) -> None:
        """Begins a segment. `fallback` is what hands over to the interpreter here."""
        self._start, self._fallback = len(self._lines), fallback
        self.do("")
        self._gas, self._exits, self._is_dynamic = 0, [], False

    def charge(self, gas: int) -> None:
        """Adds gas to the current segment."""
        self._gas += gas

    def do_with_gas(self, line: str) -> None:
        """Adds a line that takes gas by itself. The segment may still go on, but not beyond the next way out."""
        self.do(line)
        self._is_dynamic = True

    def leave(self, writes: str, exit_statement: str, left: str = "", condition: object = "") -> None:
        """Adds a way out, before which `writes` brings stack and memory up to date. `way` is `return`, or `continue` in a loop."""
        gas = "g" if exit_statement == "continue" else "G.gas_remaining"
        body = "\n".join(line for line in (f"{gas} = g{left}", writes, exit_statement) if line)
        self.do(f"if {condition}:\n " + body.replace("\n", "\n ") if condition else body)

    def leave_if(self, condition: object, writes: str, exit_statement: str) -> None:
        """As `leave`, on a condition. The current segment may go on behind it."""
        if self._is_dynamic:
            self.settle()
        left = ""
        if self.is_charging:
            left = _GAS_LEFT
            self._exits.append((len(self._lines), self._gas))
        self.leave(writes, exit_statement, left, condition)

    def settle(self) -> None:
        """Ends the current segment: from here on `g` is the exact gas."""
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
        """The lines, but for words that nothing uses."""
        live: set[str] = set()
        kept: list[str] = []
        for name, line in reversed(self._lines):
            if not line or (name is not None and name not in live):
                continue
            kept.append(line)
            live.update(_NAME.findall(line))
        return kept[::-1]
