"""What a translation knows of a frame's stack: items are local variables or known words until something has to find them there."""

from __future__ import annotations

from shard.engine.fast.emitter import Emitter, Operand


class KnownStack:
    """The stack of one frame against what it was when the translation was entered."""

    def __init__(self, text: Emitter) -> None:
        self._emitter = text
        self._above: list[Operand] = []
        """What lies above the items that are still as they were."""
        self._taken = 0
        """Items of the stack that `above` replaces."""
        self._seen: dict[int, str] = {}
        """Names of items of the stack as it was, by depth from 1."""
        self.height = 0
        """Against the entry's."""
        self.least = self.most = 0
        """The lowest height that was needed and the highest that was reached."""

    def _item(self, depth: int) -> str:
        """An item of the stack as it was."""
        name = self._seen.get(depth)
        if name is None:
            name = self._seen[depth] = self._emitter.assign(f"S[-{depth}]", "b")
        return name

    def _have(self, count: int) -> None:
        while len(self._above) < count:
            self._taken += 1
            self._above.insert(0, self._item(self._taken))

    def need(self, count: int) -> None:
        """Notes that the stack must hold so many items here."""
        self.least = min(self.least, self.height - count)

    def move(self, change: int) -> None:
        """Notes that a step has changed the height of the real stack, which is up to date."""
        self.height += change
        self.most = max(self.most, self.height)

    def pop(self) -> Operand:
        """Takes the top item."""
        self.need(1)
        self._have(1)
        self.height -= 1
        return self._above.pop()

    def push(self, operand: Operand) -> None:
        """Adds an item."""
        self._above.append(operand)
        self.move(1)

    def duplicate(self, depth: int) -> None:
        """DUP of the item at `depth`, from 1."""
        self.need(depth)
        above = self._above
        self.push(above[-depth] if depth <= len(above) else self._item(self._taken + depth - len(above)))

    def swap(self, depth: int) -> None:
        """SWAP of the top item with the one `depth` below it."""
        self.need(depth + 1)
        self._have(depth + 1)
        above = self._above
        above[-1], above[-1 - depth] = above[-1 - depth], above[-1]

    def writes(self) -> tuple[str, int]:
        """The statement that brings the real stack up to date, empty if it already is, and how much that adds to a translation's size."""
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
        """Notes that `writes` has been carried out."""
        self._above.clear()
        self._seen.clear()
        self._taken = 0
