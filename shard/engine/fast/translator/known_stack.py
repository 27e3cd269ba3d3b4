"""Translation-time model of a frame's stack. Items stay in local variables or constants until the translated code exits."""

from __future__ import annotations

from shard.engine.fast.translator.emitter import Emitter, Operand

TRACKED_DEPTH_MAX = 96
"""Number of stack items, from the top, that the translator searches for constants such as return addresses."""
ADDRESSES = range(32, 2**16)
"""Range of values that may be return addresses or memory pointers. Smaller numbers are mostly counters and flags, which vary too much."""


class KnownStack:
    """Tracks the contents of the EVM stack during translation, so that the generated code can avoid real pushes and pops."""

    def __init__(self, emitter: Emitter, constants: tuple[tuple[int, int], ...]) -> None:
        """Create a model of the EVM stack. `constants` lists the items whose values are known, as (depth, value)."""
        self._emitter = emitter
        self._above: list[Operand] = []
        """Top items of the EVM stack, held as constants or local variables and not yet written to the frame's real stack."""
        self._taken = 0
        """Number of items popped in this model that are still on the frame's run-time stack, because their removal is deferred."""
        self._seen: dict[int, Operand] = dict(constants)
        """Maps a depth in the EVM stack (1 is the top) to the constant or variable that holds this item in the generated Python code."""
        self._constants = constants
        self.least = 0
        """Lowest stack height that the translated code reaches, relative to its start. It is checked once, on entry."""
        self.most = 0
        """Highest stack height that the translated code reaches, relative to its start. It is checked once, on entry."""

    @property
    def height(self) -> int:
        """Net change of the EVM stack's height since the start of the translated code."""
        return len(self._above) - self._taken

    def _item(self, depth: int) -> Operand:
        """Return the constant or variable that stands for the stack item at `depth`. On first use, emit code that loads the item."""
        item = self._seen.get(depth)
        if item is None:
            item = self._emitter.assign(f"S[-{depth}]", "b")
            self._seen[depth] = item
            self.least = min(self.least, -depth)
        return item

    def _have(self, count: int) -> None:
        while len(self._above) < count:
            self._taken += 1
            self._above.insert(0, self._item(self._taken))

    def pop(self) -> Operand:
        if not self._above:
            self._have(1)
        return self._above.pop()

    def push(self, operand: Operand) -> None:
        self._above.append(operand)
        if (height := len(self._above) - self._taken) > self.most:
            self.most = height

    def top(self, count: int) -> list[Operand]:
        """Return the top `count` items without removing them, the deepest first."""
        self._have(count)
        return self._above[len(self._above) - count :]

    def duplicate(self, depth: int) -> None:
        """Push a copy of the item at `depth`, where 1 is the top (DUP)."""
        above = self._above
        self.push(above[-depth] if depth <= len(above) else self._item(self._taken + depth - len(above)))

    def swap(self, depth: int) -> None:
        """Exchange the top item with the one `depth` places below it (SWAP)."""
        self._have(depth + 1)
        above = self._above
        above[-1], above[-1 - depth] = above[-1 - depth], above[-1]

    def addresses(self) -> tuple[tuple[int, int], ...]:
        """Return (stack depth, value) for each constant near the top of the stack that could be a code or memory address."""
        top = self._above[: -TRACKED_DEPTH_MAX - 1 : -1]
        height = self.height
        changed = [(depth, item) for depth, item in enumerate(top, 1) if type(item) is int and item in ADDRESSES]
        untouched = [(depth + height, item) for depth, item in self._constants if self._taken < depth <= TRACKED_DEPTH_MAX - height]
        return (*changed, *untouched)

    def writes(self) -> list[str]:
        """Return the Python statements that apply the deferred pushes and pops to the frame's stack."""
        same = 0
        while same < min(len(self._above), self._taken) and self._above[same] == self._seen[self._taken - same]:
            same += 1
        above = self._above[same:]
        taken = self._taken - same
        items = f"({', '.join(map(str, above))},)"
        if taken:
            return [f"S[-{taken}:] = {items}" if above else f"del S[-{taken}:]"]
        return [f"S += {items}"] if above else []
