"""Model of an EVM frame's memory while its code is translated to Python, with deferred writes.

Contracts use memory as scratch space for hashes, logs and return data. If the translator knows every word of such a range, the generated
code uses the words directly and need not write them to memory first.
"""

from __future__ import annotations

from shard.engine.fast.emitter import Operand

WORD_BYTES = 32
PENDING_WRITES_MAX = 16
"""Maximum number of EVM memory writes that the translator defers. It keeps the generated code small, as every exit repeats them."""


def bytes_of(word: Operand) -> str:
    """Return Python source for the 32 big-endian bytes of a word."""
    return repr(word.to_bytes(WORD_BYTES, "big")) if isinstance(word, int) else f'{word}.to_bytes(32, "big")'


def joined(words: tuple[Operand, ...]) -> str:
    """Return Python source for the concatenated bytes of several words."""
    return " + ".join(map(bytes_of, words)) or 'b""'


def growth_gas(before: int, after: int) -> int:
    """Return the gas cost of growing memory from `before` to `after` words."""
    return 3 * (after - before) + after * after // 512 - before * before // 512


class KnownMemory:
    """The size and contents of a frame's memory, as far as they are known at translation time."""

    def __init__(self, *, is_empty: bool) -> None:
        self.size: int | None = 0 if is_empty else None
        """Exact size of the EVM memory in bytes, or None if the translator does not know it."""
        self.min_size = 0
        """Number of bytes that the EVM memory is known to have at least."""
        self._written_size = 0
        """Number of bytes that the generated code has allocated for EVM memory so far. It lags `size` while growth is deferred."""
        self._words: dict[int, Operand] = {}
        """Memory words whose values the translator knows, by byte offset."""
        self._pending: set[int] = set()
        """Byte offsets of the deferred writes to EVM memory.

        A write is deferred when the translator has recorded the word in `_words` but has not yet emitted the code that stores it.
        """

    @property
    def pending_count(self) -> int:
        return len(self._pending)

    def word(self, offset: int) -> Operand | None:
        """Return the word at `offset`, or None if it is unknown."""
        return self._words.get(offset)

    def word_or_zero(self, offset: int) -> Operand | None:
        """Return the word at `offset`: 0 if it lies beyond the end of memory, None if it is unknown."""
        if self.size is not None and offset >= self.size:
            return 0
        return self._words.get(offset)

    def words(self, start: int, size: int) -> tuple[Operand, ...] | None:
        """Return the words of a memory range, or None if one is unknown or the size is no multiple of 32."""
        found = tuple(word for offset in range(start, start + size, WORD_BYTES) if (word := self._words.get(offset)) is not None)
        return found if len(found) * WORD_BYTES == size else None

    def can_defer(self, offset: int) -> bool:
        """Return whether a memory write can be deferred: there is room for it, and it does not partly overlap another deferred write."""
        if offset in self._pending:
            return True
        return len(self._pending) < PENDING_WRITES_MAX and not self._overlaps_pending(offset, WORD_BYTES)

    def is_up_to_date(self, start: int, size: int) -> bool:
        """Return whether a range can be read from the real memory, with no deferred write or growth affecting it."""
        is_there = self.size is None or start + size <= self._written_size
        return is_there and not self._overlaps_pending(start, size)

    def _overlaps_pending(self, start: int, size: int) -> bool:
        return any(start - WORD_BYTES < other < start + size for other in self._pending)

    def defer_write(self, offset: int, word: Operand) -> None:
        """Record a write of `word` at `offset` without emitting code for it yet."""
        self._words = {other: known for other, known in self._words.items() if abs(offset - other) >= WORD_BYTES}
        self._words[offset] = word
        self._pending.add(offset)

    def read(self, offset: int, word: Operand) -> None:
        """Remember a word that was read from memory at `offset`."""
        self._words[offset] = word

    def writes(self) -> str:
        """Return the Python statements that apply the deferred growth and writes to the real memory."""
        lines = []
        if self.size is not None and self.size > self._written_size:
            lines.append(f"m.extend(bytes({self.size - self._written_size}))")
        lines += [f"m[{offset}:{offset + WORD_BYTES}] = {bytes_of(self._words[offset])}" for offset in sorted(self._pending)]
        return "\n".join(lines)

    def written(self) -> None:
        """Record that the code for all deferred memory writes has been emitted, so none is pending."""
        self._pending.clear()
        if self.size is not None:
            self._written_size = self.size

    def forget_size(self) -> None:
        """Forget the exact memory size, because the next instruction may grow memory. Deferred writes must be emitted first."""
        if self.size is not None:
            self.min_size, self.size = self.size, None

    def forget_words(self) -> None:
        """Discard all known words, before a step that may write anywhere in memory."""
        self._words.clear()
