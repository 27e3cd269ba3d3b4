"""What a translation knows of a frame's memory, and what it has not written there yet.

Contracts use memory as scratch space for hashes, logs and results. Where all of it is known, nothing has to be written.
"""

from __future__ import annotations

from shard.engine.fast.emitter import Operand

WORD_BYTES = 32
PENDING_WRITES_MAX = 16
"""Words that may wait to be written, as each way out has to write them all."""


def bytes_of(word: Operand) -> str:
    """The expression of a word's 32 bytes."""
    return repr(word.to_bytes(WORD_BYTES, "big")) if isinstance(word, int) else f'{word}.to_bytes(32, "big")'


def joined(words: tuple[Operand, ...]) -> str:
    """The expression of the bytes of several words."""
    return " + ".join(map(bytes_of, words)) or 'b""'


def growth_gas(before: int, after: int) -> int:
    """Gas for memory that grows from `before` to `after` words."""
    return 3 * (after - before) + after * after // 512 - before * before // 512


class KnownMemory:
    """Memory of one frame, as far as it is known at translation time."""

    def __init__(self, *, is_empty: bool) -> None:
        self.size: int | None = 0 if is_empty else None
        """Its size in bytes, if that is known exactly."""
        self.min_size = 0
        """A size that it has at least."""
        self._written_size = 0
        """If the exact size is known: the size of the real memory, which `writes` brings up to date."""
        self._words: dict[int, Operand] = {}
        """Words by their place."""
        self._pending: set[int] = set()
        """Places of words that are not written yet."""

    @property
    def pending_count(self) -> int:
        """How many words are not written yet."""
        return len(self._pending)

    def word(self, offset: int) -> Operand | None:
        """The word at `place`, if it is known."""
        return self._words.get(offset)

    def word_or_zero(self, offset: int) -> Operand | None:
        """As `word`; 0 if memory does not reach to `place` yet."""
        if self.size is not None and offset >= self.size:
            return 0
        return self._words.get(offset)

    def words(self, start: int, size: int) -> tuple[Operand, ...] | None:
        """All words of a range, if they are known; a range that ends within a word is not."""
        found = tuple(word for offset in range(start, start + size, WORD_BYTES) if (word := self._words.get(offset)) is not None)
        return found if len(found) * WORD_BYTES == size else None

    def can_defer(self, offset: int) -> bool:
        """Whether a word at `place` can wait, and overlaps no other one that does."""
        if offset in self._pending:
            return True
        return len(self._pending) < PENDING_WRITES_MAX and not self._overlaps_pending(offset, WORD_BYTES)

    def is_up_to_date(self, start: int, size: int) -> bool:
        """Whether the real memory holds what a range of it should."""
        is_there = self.size is None or start + size <= self._written_size
        return is_there and not self._overlaps_pending(start, size)

    def _overlaps_pending(self, start: int, size: int) -> bool:
        return any(start - WORD_BYTES < other < start + size for other in self._pending)

    def defer_write(self, offset: int, word: Operand) -> None:
        """Remembers a word that is to be written."""
        self._words = {other: known for other, known in self._words.items() if abs(offset - other) >= WORD_BYTES}
        self._words[offset] = word
        self._pending.add(offset)

    def read(self, offset: int, word: Operand) -> None:
        """Remembers a word that was read from memory."""
        self._words[offset] = word

    def writes(self) -> str:
        """The statements that bring the real memory up to date."""
        lines = []
        if self.size is not None and self.size > self._written_size:
            lines.append(f"m.extend(bytes({self.size - self._written_size}))")
        lines += [f"m[{offset}:{offset + WORD_BYTES}] = {bytes_of(self._words[offset])}" for offset in sorted(self._pending)]
        return "\n".join(lines)

    def written(self) -> None:
        """Notes that `writes` has been carried out."""
        self._pending.clear()
        if self.size is not None:
            self._written_size = self.size

    def forget_size(self) -> None:
        """Notes that memory, which is up to date, may grow in ways that are not known here."""
        if self.size is not None:
            self.min_size, self.size = self.size, None

    def forget_words(self) -> None:
        """Notes that anything may have been written to memory."""
        self._words.clear()
