"""Damaged database files are refused or reported, never misread. A log that a crash truncated still opens."""

import os
import random
import shutil

import pytest

from primitives.errors import StartupRefused, StorageFailed
from shard.database import LevelDatabase
from shard.database import log as log_format
from shard.database.files import SYNCED
from shard.database.log import BLOCK_BYTES, HEADER_BYTES, masked_crc32c, valid_length

COUNT = 90


@pytest.fixture
def written(tmp_path):
    """Return (folder, log file, log length after each batch) of a database that was not closed."""
    database = LevelDatabase(tmp_path / "db")
    (log,) = (tmp_path / "db").glob("*.log")
    lengths = []
    for number in range(COUNT):
        database.write_batch([(b"%02d" % number, random.Random(number).randbytes(20_000 if number == COUNT // 2 else 1_000))], sync=True)
        lengths.append(log.stat().st_size)
    shutil.copytree(tmp_path / "db", tmp_path / "copy")
    database.close()
    return tmp_path / "copy", tmp_path / "copy" / log.name, lengths


def reopened(folder, log, data):
    """Reopen the database with `data` as its log, and return the remaining keys."""
    again = folder.with_name("again")
    shutil.copytree(folder, again)
    (again / log.name).write_bytes(data)
    (again / SYNCED).unlink()  # as in a folder of an earlier release
    try:
        database = LevelDatabase(again)
        keys = [key for key, _ in database.iterate(b"", b"\xff")]
        database.close()
        return keys
    finally:
        shutil.rmtree(again)


@pytest.mark.parametrize("tail", [b"", bytes(5000), b"\xa5" * 5000], ids=["cut", "zeros", "garbage"])
def test_truncated_log_opens_with_all_complete_batches(written, tail):
    folder, log, lengths = written
    data = log.read_bytes()
    for end in (0, 3, 40, 32_761, 32_768, 32_770, 50_000, 65_536, len(data) - 20, len(data) - 19, len(data) - 3, *lengths[40:50]):
        kept = sum(length <= end + 19 for length in lengths)  # the empty batch behind the last one may be lost
        assert reopened(folder, log, data[:end] + tail) == [b"%02d" % number for number in range(kept)], end


def test_log_with_a_flipped_bit_is_refused_at_startup(written):
    folder, log, lengths = written
    data = log.read_bytes()
    last = lengths[-2]
    places = [*range(last, last + 12), lengths[-1] - 20, *(random.Random(1).randrange(lengths[-1] - 19) for _ in range(20))]
    for place in places:
        for bit in (0, 7):
            damaged = bytearray(data)
            damaged[place] ^= 1 << bit
            with pytest.raises(StartupRefused, match=r"is damaged \(.*\): move it aside"):
                reopened(folder, log, damaged)


def test_log_with_zeroed_records_is_refused_at_startup(written):
    folder, log, lengths = written
    data = log.read_bytes()
    with pytest.raises(StartupRefused, match="is damaged"):
        reopened(folder, log, data[: lengths[-9]] + bytes(lengths[-5] - lengths[-9]) + data[lengths[-5] :])


def test_intact_log_of_several_32_kib_blocks_is_valid_over_its_full_length(written):
    _, log, _ = written
    assert valid_length(log.read_bytes()) == log.stat().st_size > 3 * 32 * 1024


def record(data):
    return masked_crc32c(b"\1" + data).to_bytes(4, "little") + len(data).to_bytes(2, "little") + b"\1" + data


class LimitedTable:
    """A checksum table that fails the test once too many bytes have been checksummed."""

    def __init__(self, table, bytes_max):
        self.table = table
        self.bytes_left = bytes_max

    def __getitem__(self, index):
        self.bytes_left -= 1
        assert self.bytes_left >= 0, "the checksum work must be linear in the length of the log"
        return self.table[index]


@pytest.mark.parametrize(
    "data", [b"\x00\x3f\x01", b"\x0c\x00\x01", record(bytes(12))], ids=["headers of long records", "headers of short ones", "records"]
)
@pytest.mark.parametrize("tail", [b"", bytes(7_000)], ids=["cut", "zeros"])
def test_payload_of_a_torn_record_is_not_parsed_as_records(data, tail, monkeypatch):
    before, length = record(b"whole"), BLOCK_BYTES - 2 * HEADER_BYTES - len(b"whole")
    torn = b"\5" * 4 + length.to_bytes(2, "little") + b"\2" + (data * BLOCK_BYTES)[: length - 6_000]
    monkeypatch.setattr(log_format, "_TABLE", LimitedTable(log_format._TABLE, 4 * BLOCK_BYTES))
    assert valid_length(before + torn + tail) == len(before)


def test_flipped_bit_in_a_table_raises_instead_of_returning_a_wrong_value(tmp_path):
    database = LevelDatabase(tmp_path / "db")
    values = {b"%04d" % number: random.Random(number).randbytes(200) for number in range(2000)}
    database.write_batch(values.items(), sync=True)
    database.close()
    LevelDatabase(tmp_path / "db").close()  # the log becomes a table
    (table,) = (tmp_path / "db").glob("*.ldb")
    place = table.read_bytes().index(values[b"1000"])
    with table.open("r+b") as file:
        file.seek(place)
        byte = file.read(1)[0]
        file.seek(place)
        file.write(bytes([byte ^ 1]))
    database = LevelDatabase(tmp_path / "db")
    assert database.get(b"0000") == values[b"0000"]
    with pytest.raises(StorageFailed, match="is damaged"):
        database.get(b"1000")
    with pytest.raises(StorageFailed, match="is damaged"):
        list(database.iterate(b"0", b"2"))
    database.close()
    os.truncate(table, table.stat().st_size - 1)
    with pytest.raises(StartupRefused, match="is damaged"):
        LevelDatabase(tmp_path / "db")
