"""Idle executor processes for the state downloads of a node that was away for long (docs/contributing/decisions/catching-up.md)."""

from __future__ import annotations

from collections.abc import Iterable

from node.executors.connection import Connection
from node.executors.process import Child


class Spares:
    """Forked executors without a database. Forking is possible only at startup, and a spawn takes long on a busy machine."""

    def __init__(self) -> None:
        self._children: list[Child] = []

    def __len__(self) -> int:
        return len(self._children)

    def add(self, children: Iterable[Child]) -> None:
        self._children += children

    def take(self) -> Child | None:
        """Remove and return a process, or None if none is left."""
        return self._children.pop() if self._children else None

    async def close(self) -> None:
        """Kill the remaining processes, and close their pipes."""
        while (child := self.take()) is not None:
            await Connection("a spare executor", child).close()
