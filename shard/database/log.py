"""Checks a LevelDB write-ahead log for corruption. A half-written last record is normal after a crash, and is allowed.

LevelDB can mistake a corrupt record near the end of the log for a half-written one, and silently drop it. To tell the two apart,
`LevelDatabase` writes an empty batch after every real one. An unreadable record is then known to be corrupt if a readable one follows it.

A log is a sequence of 32 KiB blocks. A record has a checksum (4 bytes), a length (2), a type (1) and the payload.
Records never cross a block boundary. If fewer than 7 bytes remain in a block, they are padding.

Payloads contain users' call data, which can imitate log records. So a payload is never parsed as records.
Each byte is checksummed only a few times, so crafted data cannot make validation slow.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

BLOCK_BYTES = 32 * 1024
HEADER_BYTES = 7
TYPES = range(1, 5)
"""Valid type codes of a LevelDB log record: a full record, or the first, middle or last fragment of one."""
_FIRST_TYPES = (1, 2)
_LAST_TYPES = (1, 4)
_SHORT_RECORD = re.compile(rb"(?s)(?=.{4}[\x00-\x0c]\x00[\x01-\x04])")
"""Regex for the header of a LevelDB log record with at most 12 bytes of payload. An empty write batch produces such a record."""


def _table() -> tuple[int, ...]:
    values = []
    for value in range(256):
        for _ in range(8):
            value = value >> 1 ^ (0x82F63B78 if value & 1 else 0)
        values.append(value)
    return tuple(values)


_TABLE = _table()


def masked_crc32c(data: bytes) -> int:
    """Return the checksum that LevelDB stores: CRC-32C, rotated and offset by a constant."""
    crc = 0xFFFFFFFF
    for byte in data:
        crc = crc >> 8 ^ _TABLE[(crc ^ byte) & 0xFF]
    return _masked(crc)


def _masked(crc: int) -> int:
    crc ^= 0xFFFFFFFF
    return ((crc >> 15 | crc << 17) + 0xA282EAD8) & 0xFFFFFFFF


def valid_length(log: bytes) -> int | None:
    """Return the length of a LevelDB log, excluding any half-written records at its end.

    Return None if a valid record follows a damaged one. Only the end of the log is checked, because LevelDB checks the rest.
    """
    starts, length = _records(log)
    while starts and not _is_readable(log, starts[-1]):
        length = starts.pop()
    behind = _end(log, length)
    if behind is not None and _has_wrong_length(log, length):
        return None
    later = _SHORT_RECORD.finditer(log, length + 1 if behind is None else behind)
    return None if any(_is_readable(log, found.start()) for found in later) else length


def entries(log: bytes) -> Iterator[bytes]:
    """Yield the complete entries of a log, each joined from the payloads of its records. Checksums are not verified."""
    parts: list[bytes] = []
    for start in _records(log)[0]:
        kind = log[start + 6]
        if kind in _FIRST_TYPES:
            parts = []
        parts.append(log[start + HEADER_BYTES : _end(log, start)])
        if kind in _LAST_TYPES:
            yield b"".join(parts)


def _has_wrong_length(log: bytes, start: int) -> bool:
    """Return whether a log record is intact except for its length field."""
    expected = int.from_bytes(log[start : start + 4], "little")
    crc = 0xFFFFFFFF
    for end, byte in enumerate(log[start + 6 : start - start % BLOCK_BYTES + BLOCK_BYTES], start + 7):
        crc = crc >> 8 ^ _TABLE[(crc ^ byte) & 0xFF]
        if _masked(crc) == expected and _is_readable(log, end):
            return True
    return False


def _records(log: bytes) -> tuple[list[int], int]:
    """Return the offset of each record in the log, and the offset at which parsing stopped."""
    starts = []
    start = 0
    while start < len(log):
        room = BLOCK_BYTES - start % BLOCK_BYTES
        if room < HEADER_BYTES:
            start += room
            continue
        end = _end(log, start)
        if end is None or end > len(log):
            break
        starts.append(start)
        start = end
    return starts, min(start, len(log))


def _end(log: bytes, start: int) -> int | None:
    """Return the end offset of the record at `start`, which may lie past the end of the log, or None if its header is invalid."""
    header = log[start : start + HEADER_BYTES]
    if len(header) < HEADER_BYTES or header[6] not in TYPES:
        return None
    end = start + HEADER_BYTES + int.from_bytes(header[4:6], "little")
    return end if end <= start - start % BLOCK_BYTES + BLOCK_BYTES else None


def _is_readable(log: bytes, start: int) -> bool:
    end = _end(log, start)
    return end is not None and end <= len(log) and masked_crc32c(log[start + 6 : end]) == int.from_bytes(log[start : start + 4], "little")
