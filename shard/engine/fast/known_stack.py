"""Translation-time model of a frame's stack. Items stay in local variables or constants until the real stack is needed."""

from __future__ import annotations

from shard.engine.fast.emitter import Emitter, Operand


class KnownStack:
    """The translator's model of the EVM stack. It tracks how the stack has changed since the start of the translated code."""

    def __init__(self, text: Emitter) -> None:
        self._emitter = text
        self._above: list[Operand] = []
        """Top items of the EVM stack, held as constants or local variables and not yet written to the frame's real stack."""
        self._taken = 0
        """Number of items that the translated code has consumed from the real EVM stack, but has not yet removed from it."""
        self._seen: dict[int, str] = {}
        """Names of the local variables that already hold items of the real EVM stack, by depth (1 is the top)."""
        self.height = 0
        """Net change of the EVM stack's height since the start of the translated code."""
        self.least = self.most = 0
        """Lowest and highest stack height that the translated code needs, relative to its start. They allow one bounds check on entry."""

    def _item(self, depth: int) -> str:
        """Return a local variable that holds the real stack's item at `depth`, loading it on first use."""
        name = self._seen.get(depth)
        if name is None:
            name = self._seen[depth] = self._emitter.assign(f"S[-{depth}]", "b")
        return name

    def _have(self, count: int) -> None:
        while len(self._above) < count:
            self._taken += 1
            self._above.insert(0, self._item(self._taken))

    def need(self, count: int) -> None:
        """Record that the stack must hold at least `count` items at this point."""
        self.least = min(self.least, self.height - count)

    def move(self, change: int) -> None:
        """Adjust the stack height by `change`, and track the highest height reached."""
        self.height += change
        self.most = max(self.most, self.height)

    def pop(self) -> Operand:
        self.need(1)
        self._have(1)
        self.height -= 1
        return self._above.pop()

    def push(self, operand: Operand) -> None:
        self._above.append(operand)
        self.move(1)

    def duplicate(self, depth: int) -> None:
        """Push a copy of the item at `depth`, where 1 is the top (DUP)."""
        self.need(depth)
        above = self._above
        self.push(above[-depth] if depth <= len(above) else self._item(self._taken + depth - len(above)))

    def swap(self, depth: int) -> None:
        """Exchange the top item with the one `depth` places below it (SWAP)."""
        self.need(depth + 1)
        self._have(depth + 1)
        above = self._above
        above[-1], above[-1 - depth] = above[-1 - depth], above[-1]

    def writes(self) -> tuple[str, int]:
        """Return the Python statement that updates the real EVM stack (or ""), and how much it adds to the translation's size."""
        same = 0
        while same < min(len(self._above), self._taken) and self._above[same] == self._seen.get(self._taken - same):
            same += 1
        above, taken = self._above[same:], self._taken - same
        size = len(above) + (same >> 3)
        items = "".join(f"{operand}, " for operand in above)
        if taken:
            return f"S[-{taken}:] = ({items})" if above else f"del S[-{taken}:]", size
        if not above:
            return "", size
        return f"S.append({above[0]})" if len(above) == 1 else f"S.extend(({items}))", size

    def written(self) -> None:
        """Reset the model after emitting the code that writes all pending items to the real EVM stack."""
        self._above.clear()
        self._seen.clear()
        self._taken = 0
