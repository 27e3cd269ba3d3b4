"""A database with a missing, incomplete or older file opens with all its data, or is refused and left as it is."""

import random
import shutil
from contextlib import closing

import pytest

from primitives.errors import StartupRefused, StorageFailed
from shard.database import LevelDatabase
from shard.database.files import SYNCED, find_damage, holds_database
from shard.database.level import WRITE_BUFFER_BYTES
from shard.database.record_file import RecordFile, read_record
from tests.damage import DATABASE_FILES, WAYS, damage, data_files

VALUES = {b"%02d" % number: random.Random(number).randbytes(500) for number in range(30)}


def write(folder, numbers):
    with closing(LevelDatabase(folder)) as database:
        for number in numbers:
            database.write_batch([(b"%02d" % number, VALUES[b"%02d" % number])], sync=True)


def contents(folder):
    with closing(LevelDatabase(folder)) as database:
        return dict(database.iterate(b"", b"\xff"))


@pytest.fixture(scope="module")
def history(tmp_path_factory):
    """Return a folder with the database `newest`, which has two tables and a log, and its copy `older`."""
    folder = tmp_path_factory.mktemp("history")
    write(folder / "newest", range(10))
    shutil.copytree(folder / "newest", folder / "older")
    write(folder / "newest", range(10, 20))
    write(folder / "newest", range(20, 30))
    return folder


@pytest.fixture
def folder(history, tmp_path):
    return shutil.copytree(history / "newest", tmp_path / "db")


@pytest.mark.parametrize("way", WAYS)
@pytest.mark.parametrize("pattern", DATABASE_FILES)
def test_damaged_file_costs_no_data(history, folder, pattern, way):
    damage(folder, pattern, way, history / "older")
    if pattern in (SYNCED, "LOCK", "LOG", "LOG.old"):
        assert contents(folder) == VALUES
    elif (pattern, way) == ("*.ldb", "changed"):
        with pytest.raises(StorageFailed, match="is damaged"):
            contents(folder)
    else:
        before = data_files(folder)
        with pytest.raises(StartupRefused, match="is damaged"):
            LevelDatabase(folder)
        assert data_files(folder) == before


@pytest.mark.parametrize("pattern", ["CURRENT", "MANIFEST-*", "*.log", "*.ldb"])
def test_missing_file_is_noticed_in_a_folder_of_an_earlier_release(history, folder, pattern):
    (folder / SYNCED).unlink()
    damage(folder, pattern, "missing", history / "older")
    assert "missing" in find_damage(folder)


@pytest.mark.parametrize("is_torn", [False, True])
def test_files_that_a_copy_has_added_are_ignored_and_kept(folder, is_torn):
    (log,) = folder.glob("*.log")
    foreign = [folder / name for name in (f"._{log.name}", f"{log.stem} (copy).log", "rsync.log", "._000005.ldb")]
    for path in foreign:
        path.write_bytes(b"not from LevelDB")
    if is_torn:
        log.write_bytes(log.read_bytes() + b"\0\0\0\0\1\0\1x")
    assert contents(folder) == VALUES
    assert {path.read_bytes() for path in foreign} == {b"not from LevelDB"}


def test_manifest_cut_anywhere_is_refused(folder):
    (manifest,) = folder.glob("MANIFEST-*")
    data = manifest.read_bytes()
    for length in range(len(data)):
        manifest.write_bytes(data[:length])
        assert find_damage(folder), length


def test_older_copy_pasted_over_a_database_is_refused(history, folder):
    shutil.copytree(history / "older", folder, dirs_exist_ok=True)
    assert "different times are mixed" in find_damage(folder)


def test_writing_the_named_line_into_current_repairs_the_database(folder):
    (folder / "CURRENT").unlink()
    (folder / "CURRENT").write_text(find_damage(folder).rpartition("the line ")[2] + "\n")
    assert contents(folder) == VALUES


@pytest.mark.parametrize(
    "files",
    [
        {},
        {"LOCK": b"", "LOG": b"text", "MANIFEST-000001": b"\1\2"},
        {"MANIFEST-000001": b"", "CURRENT": b"MANIFEST-000001\n"},
        {"MANIFEST-000001": b"", "CURRENT": b"MANIFEST-000001\n", "000003.log": b"", "MANIFEST-000002": b"\1"},
    ],
)
def test_interrupted_creation_is_no_damage(tmp_path, files):
    for name, content in files.items():
        (tmp_path / name).write_bytes(content)
    assert not holds_database(tmp_path)
    write(tmp_path, range(30))
    assert contents(tmp_path) == VALUES


@pytest.mark.parametrize("is_compacting", [False, True])
def test_loss_is_noticed_after_the_log_was_replaced(folder, monkeypatch, is_compacting):
    with closing(LevelDatabase(folder)) as database:
        database.write_batch([(b"large", bytes(WRITE_BUFFER_BYTES + 1))], sync=True)
        if is_compacting:
            monkeypatch.setattr(database, "_compacted", lambda: None)
            database.reclaim()
            database.await_reclaim()
        database.write_batch([(b"last", b"1")], sync=True)
    assert find_damage(folder) is None
    max(folder.glob("*.log")).write_bytes(b"")
    assert "were synced" in find_damage(folder)


@pytest.mark.parametrize("writes_again", [False, True])
def test_log_deleted_from_an_open_database_costs_no_data(folder, writes_again):
    with closing(LevelDatabase(folder)) as database:
        database.write_batch([(b"before", b"1")], sync=True)
        damage(folder, "*.log", "missing", folder)
        for _ in range(2 * writes_again):
            database.write_batch([(b"after", b"2")], sync=True)
    assert contents(folder) == VALUES | {b"before": b"1"} | ({b"after": b"2"} if writes_again else {})


def test_damaged_record_is_ignored(tmp_path):
    path = tmp_path / "record"
    with closing(RecordFile(path, b"salt")) as record:
        record.write(3, 4)
    data = path.read_bytes()
    assert (read_record(path, b"salt"), read_record(path, b"other")) == ((3, 4), None)
    for place in range(len(data)):
        for damaged in (data[:place], data[:place] + bytes([data[place] ^ 1]) + data[place + 1 :]):
            path.write_bytes(damaged)
            assert read_record(path, b"salt") is None
