"""The hashes of a shard's recent blocks. Comparing them with the chain finds the reorgs whose depth no event tells."""

from __future__ import annotations

from collections.abc import Awaitable, Callable

from node.rpc.limits import BLOCK_HASHES_REMEMBERED_MAX


class RecentHashes:
    """The newest block hashes that a stream has seen, by height. Some heights are missing, because a head can advance by many blocks."""

    def __init__(self) -> None:
        self._hashes: dict[int, bytes] = {}
        self._highest = 0
        """No height is above this one."""

    def get(self, height: int) -> bytes | None:
        return self._hashes.get(height)

    def add(self, height: int, block_hash: bytes) -> None:
        self._hashes[height] = block_hash
        self._highest = max(self._highest, height)
        if len(self._hashes) > BLOCK_HASHES_REMEMBERED_MAX:
            del self._hashes[next(iter(self._hashes))]

    def contradicts(self, height: int, block_hash: bytes) -> bool:
        """Return whether another block was seen at this height."""
        return self._hashes.get(height, block_hash) != block_hash

    def undo(self, height: int) -> None:
        """Delete the hashes above `height`."""
        # A test suite reverts a few blocks after each test, and that must not scan all hashes.
        candidates = range(height + 1, self._highest + 1) if self._highest - height < len(self._hashes) else list(self._hashes)
        for undone in candidates:
            if undone > height:
                self._hashes.pop(undone, None)
        self._highest = min(self._highest, height)

    async def common_height(self, newest: int, read_hash: Callable[[int], Awaitable[bytes | None]]) -> int | None:
        """Return the height at which the seen blocks up to `newest` branch off the chain of `read_hash`, or None if they do not."""
        common = None
        for height in sorted((each for each in self._hashes if each <= newest), reverse=True):
            seen = self.get(height)
            if await read_hash(height) == seen:
                return None if common is None else height
            common = height - 1
        return common
