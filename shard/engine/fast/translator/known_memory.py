"""Model of an EVM frame's memory while its code is translated to Python, with deferred writes.

Contracts use memory as scratch space for hashes, logs and return data. If the translator knows every word of such a range, the generated
code uses the words directly and need not write them to memory first.
"""

from __future__ import annotations

from shard.engine.fast.entries import FREE_POINTER_OFFSET
from shard.engine.fast.translator.emitter import Emitter, Operand

WORD_BYTES = 32
MODELLED_BYTES_MAX = 2**16
"""The translator tracks EVM memory only below this offset. Translated code may allocate this many bytes before it charges their gas."""
PENDING_WRITES_MAX = 16
"""Maximum number of EVM memory writes that the translator defers."""
KNOWN_RANGE_BYTES_MAX = 256
"""Maximum size of return or log data that translated code builds directly from local variables, bypassing EVM memory."""


def bytes_of(word: Operand) -> str:
    """Return Python source for the 32 big-endian bytes of a word."""
    return repr(word.to_bytes(WORD_BYTES)) if isinstance(word, int) else f"{word}.to_bytes(32)"


def joined(words: tuple[Operand, ...]) -> str:
    """Return Python source for the concatenated bytes of several words."""
    return " + ".join(map(bytes_of, words)) or 'b""'


def _total_gas(size: int) -> int:
    """Return the gas cost of growing an empty memory to `size` bytes, a multiple of 32."""
    words = size // WORD_BYTES
    return 3 * words + words * words // 512


def _rounded_up(size: int) -> int:
    return (size + WORD_BYTES - 1) // WORD_BYTES * WORD_BYTES


class KnownMemory:
    """The size and contents of a frame's memory, as far as they are known at translation time. It emits the code that accesses memory."""

    def __init__(self, emitter: Emitter) -> None:
        self._emitter = emitter
        self.size: int | None = None
        """Exact size of the EVM memory in bytes, or None if the translator does not know it."""
        self._allocated = 0
        """Lower bound on the bytes actually allocated for the frame's memory. It is less than `size` while an expansion is deferred."""
        self._words: dict[int, Operand] = {}
        """Memory words whose values the translator knows, by byte offset."""
        self._pending: set[int] = set()
        """Byte offsets of the MSTOREs that have been translated but not yet emitted. Their values are in `_words`."""
        self._checked_offsets: set[Operand] = set()
        """Variable or very large offsets for which a memory expansion check has already been emitted. They need no second check."""

    @property
    def pending_count(self) -> int:
        return len(self._pending)

    @property
    def free_pointer(self) -> int | None:
        """Value of Solidity's free-memory pointer, or None unless the translator knows it to be a small constant."""
        word = self._words.get(FREE_POINTER_OFFSET)
        return word if isinstance(word, int) and word < MODELLED_BYTES_MAX else None

    def assume(self, size: int | None, free_pointer: int | None) -> None:
        """Tell the translator the memory size and Solidity's free-memory pointer (None if unknown). Call `flush` first."""
        if free_pointer is not None:
            self._words[FREE_POINTER_OFFSET] = free_pointer
            self._allocated = max(self._allocated, FREE_POINTER_OFFSET + WORD_BYTES)
        if size is not None:
            self.size = size
            self._allocated = size

    # -- reading the model

    def word_or_zero(self, offset: int) -> Operand | None:
        """Return the word at `offset`: 0 if it lies beyond the end of memory, None if it is unknown."""
        if self.size is not None and offset >= self.size:
            return 0
        return self._words.get(offset)

    def words(self, start: Operand, size: Operand) -> tuple[Operand, ...] | None:
        """Return the words of a short memory range, or None if one is unknown or the size is no multiple of 32."""
        if not isinstance(start, int) or not isinstance(size, int) or size > KNOWN_RANGE_BYTES_MAX:
            return None
        found = tuple(word for offset in range(start, start + size, WORD_BYTES) if (word := self._words.get(offset)) is not None)
        return found if len(found) * WORD_BYTES == size and not size % WORD_BYTES else None

    # -- instructions

    def load(self, offset: Operand) -> Operand:
        """Translate MLOAD, and return the loaded word."""
        if not isinstance(offset, int) or offset >= MODELLED_BYTES_MAX:
            return self._emitter.assign(f"from_bytes({self._unmodelled_word(offset, is_write=False)})")
        word = self._words.get(offset)
        if word is None:
            self._grow(offset + WORD_BYTES)
            if offset + WORD_BYTES > self._allocated or self._overlaps_pending(offset):
                self.flush()
            word = self._emitter.assign(f"from_bytes(m[{offset}:{offset + WORD_BYTES}])")
            self._words[offset] = word
        return word

    def store(self, offset: Operand, word: Operand) -> None:
        """Translate MSTORE. A write to a small constant offset is deferred."""
        if not isinstance(offset, int) or offset >= MODELLED_BYTES_MAX:
            self._emitter.do(f"{self._unmodelled_word(offset, is_write=True)} = {bytes_of(word)}")
        elif self._words.get(offset) != word:
            self._grow(offset + WORD_BYTES)
            if offset not in self._pending and (len(self._pending) >= PENDING_WRITES_MAX or self._overlaps_pending(offset)):
                self.flush()
            self._forget(offset, WORD_BYTES)
            self._words[offset] = word
            self._pending.add(offset)

    def note_access(self, start: Operand, size: Operand, *, is_write: bool) -> None:
        """Update the model after an instruction such as CALLDATACOPY has read or written a memory range, possibly expanding the memory."""
        if size == 0:
            return
        if isinstance(start, int) and isinstance(size, int) and start + size <= MODELLED_BYTES_MAX:
            self._allocated = max(self._allocated, _rounded_up(start + size))
            if self.size is not None:
                self.size = self._allocated
            if is_write:
                self._forget(start, size)
        else:
            self.size = None
            if is_write:
                self._words.clear()

    def _unmodelled_word(self, offset: Operand, *, is_write: bool) -> str:
        """Emit code that applies deferred writes and grows memory to cover the word at `offset`. Return that word's slice expression."""
        self.flush()
        end = self._emitter.value(f"{offset} + {WORD_BYTES}")
        if offset not in self._checked_offsets:
            self._checked_offsets.add(offset)
            self._emitter.do(f"if len(m) < {end}: g = grow(m, g, {end})")
            self.size = None
        if is_write:
            self._words.clear()
        return f"m[{offset}:{end}]"

    def _grow(self, end: int) -> None:
        """Emit code that charges gas for growing memory to `end` bytes. The allocation itself may be deferred."""
        end = _rounded_up(end)
        if self.size is None:
            if end > self._allocated:
                self._emitter.do(f"if len(m) < {end}: g = grow(m, g, {end})")
                self._allocated = end
        elif end > self.size:
            self._emitter.charge(_total_gas(end) - _total_gas(self.size))
            self.size = end

    def _overlaps_pending(self, offset: int) -> bool:
        return any(abs(other - offset) < WORD_BYTES for other in self._pending)

    def _forget(self, start: int, size: int) -> None:
        """Forget the known values of all memory words that overlap the `size` bytes at `start`."""
        low = start - WORD_BYTES
        high = start + size
        for offset in [offset for offset in self._words if low < offset < high]:
            del self._words[offset]

    # -- deferred writes

    def writes(self) -> list[str]:
        """Return Python statements that bring the call frame's memory up to date, by applying postponed growth and writes."""
        lines = [f"m += bytes({self.size - self._allocated})"] if self.size is not None and self.size > self._allocated else []
        for offset in sorted(self._pending):
            # Newly allocated memory is zero already.
            if self._words[offset] != 0 or offset < self._allocated:
                lines.append(f"m[{offset}:{offset + WORD_BYTES}] = {bytes_of(self._words[offset])}")
        return lines

    def flush(self) -> None:
        """Emit the code for the deferred memory expansion and writes, so that the frame's memory is up to date."""
        self._emitter.do("\n".join(self.writes()))
        self._pending.clear()
        if self.size is not None:
            self._allocated = self.size
