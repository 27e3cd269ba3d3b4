"""Looks at a log that LevelDB has left: a torn end is normal after a crash, anything else that cannot be read is damage.

LevelDB drops some unreadable records without a word, even when it is told to check everything: a wrong length in the last 32 KiB looks
to it like a write that was cut short. `LevelDatabase` ends every batch with an empty one, so a batch that reached the disk whole has
a readable record behind it.

A log is a row of blocks of 32 KiB. A record is a checksum (4 bytes), a length (2), a type (1) and as many bytes as the length says. It
never crosses the end of a block, and fewer than 7 bytes there stay unused.

Anybody can have call data written that looks like records. So nothing within a record is taken for one, and each byte is put through a
checksum a few times at most.
"""

from __future__ import annotations

import re

BLOCK_BYTES = 32 * 1024
HEADER_BYTES = 7
TYPES = range(1, 5)
"""A whole record, or the first, a middle or the last part of one."""
_SHORT_RECORD = re.compile(rb"(?s)(?=.{4}[\x00-\x0c]\x00[\x01-\x04])")
"""Where a record of an empty batch may start, which has 12 bytes, or a part of one. One is behind every batch."""


def _table() -> tuple[int, ...]:
    values = []
    for value in range(256):
        for _ in range(8):
            value = value >> 1 ^ (0x82F63B78 if value & 1 else 0)
        values.append(value)
    return tuple(values)


_TABLE = _table()


def masked_crc32c(data: bytes) -> int:
    """The checksum LevelDB keeps: CRC-32C, rotated and shifted by a constant."""
    crc = 0xFFFFFFFF
    for byte in data:
        crc = crc >> 8 ^ _TABLE[(crc ^ byte) & 0xFF]
    return _masked(crc)


def _masked(crc: int) -> int:
    crc ^= 0xFFFFFFFF
    return ((crc >> 15 | crc << 17) + 0xA282EAD8) & 0xFFFFFFFF


def valid_length(log: bytes) -> int | None:
    """Bytes up to the end of the last readable record; None if something unreadable is followed by a readable record.

    Checksums are computed only where the log may be torn. Those of the records before are left to LevelDB.
    """
    starts, length = _records(log)
    while starts and not _is_readable(log, starts[-1]):
        length = starts.pop()
    behind = _end(log, length)
    if behind is not None and _has_wrong_length(log, length):
        return None
    later = _SHORT_RECORD.finditer(log, length + 1 if behind is None else behind)
    return None if any(_is_readable(log, found.start()) for found in later) else length


def _has_wrong_length(log: bytes, start: int) -> bool:
    """Whether the checksum of an unreadable record is right for another length, at which the next record starts."""
    expected, crc = int.from_bytes(log[start : start + 4], "little"), 0xFFFFFFFF
    for end, byte in enumerate(log[start + 6 : start - start % BLOCK_BYTES + BLOCK_BYTES], start + 7):
        crc = crc >> 8 ^ _TABLE[(crc ^ byte) & 0xFF]
        if _masked(crc) == expected and _is_readable(log, end):
            return True
    return False


def _records(log: bytes) -> tuple[list[int], int]:
    """Where records start, going by their lengths, and where the first place is that can hold none."""
    starts, start = [], 0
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
    """Where a record ends by its length, which may be behind the end of the log; None if no record can start there."""
    header = log[start : start + HEADER_BYTES]
    if len(header) < HEADER_BYTES or header[6] not in TYPES:
        return None
    end = start + HEADER_BYTES + int.from_bytes(header[4:6], "little")
    return end if end <= start - start % BLOCK_BYTES + BLOCK_BYTES else None


def _is_readable(log: bytes, start: int) -> bool:
    end = _end(log, start)
    return end is not None and end <= len(log) and masked_crc32c(log[start + 6 : end]) == int.from_bytes(log[start : start + 4], "little")
